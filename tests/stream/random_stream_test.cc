// A node's stream to a shard whose leader changes, over connections that break: from one seed, and
// against the one promise that counts. Each record is applied once and in order, and what was
// answered is applied. Switch one repair off and the checker has to notice (ATTACKS.md, 15).
#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <random>

#include "cluster/stream/receiver.h"
#include "cluster/stream/sender.h"
#include "tests/base/text.h"

namespace tern::stream {
namespace {

constexpr StreamId kRandomStream{1};
constexpr std::uint64_t kRecords = 200;

enum class Planted : std::uint8_t {
  kNothing,
  kInboxSurvivesOffice,  // what a leader has not looked at yet is taken by its next term
  kAnswersTooEarly,      // what is taken is answered before it is committed
  kMarkTooEarly,  // a leader begins before it has applied its log, and apply looks at no mark
};

struct Logged {
  Writer writer;
  Number number;
};

// One replica group, seen from outside: a log that only grows, and at most one leader, whose
// proposals are committed in order or lost from some point on when it loses office.
class Shard {
 public:
  Shard(std::mt19937_64& random, Planted planted) : random_(random), planted_(planted) {}

  [[nodiscard]] Term term() const { return term_; }
  std::deque<Frame>& inbox() { return inbox_; }
  std::deque<Frame>& outbox() { return outbox_; }
  [[nodiscard]] const std::vector<std::uint64_t>& applied() const { return applied_; }

  void Break() {
    outbox_.clear();
    inbox_.clear();
    if (receiver_) receiver_->Close();
  }

  // The leader looks at its inbox.
  void Work() {
    if (!receiver_ || inbox_.empty()) return;
    const Frame frame = inbox_.front();
    inbox_.pop_front();
    if (const auto* open = std::get_if<Open>(&frame)) {
      const auto answer = receiver_->Receive(*open);
      if (const auto* opened = std::get_if<Opened>(&answer)) {
        outbox_.emplace_back(*opened);
      } else {
        outbox_.emplace_back(std::get<Refused>(answer));
      }
    } else if (const auto* record = std::get_if<Record>(&frame)) {
      Take(*record);
    }
  }

  // The first proposal is committed and applied.
  void Commit() {
    if (proposed_.empty()) return;
    const Logged entry = proposed_.front();
    proposed_.pop_front();
    if (mark_.Advance(entry.writer, entry.number) || planted_ == Planted::kMarkTooEarly) {
      applied_.push_back(entry.number.raw());
    }
    if (receiver_) {
      receiver_->Applied(entry.number);
      Answer();
    }
  }

  // Another term: by the same node, which finds its inbox as it left it, or by another one.
  void Elect(bool same_node) {
    proposed_.resize(proposed_.empty() ? 0 : random_() % (proposed_.size() + 1));
    // What the new leader finds in the log is committed with its first entry.
    const std::optional<Receiver> old = receiver_;
    std::optional<Refused> resigned;
    if (receiver_) resigned = receiver_->Resign();
    receiver_.reset();
    const Mark early = mark_;
    while (!proposed_.empty()) Commit();
    ++term_;
    receiver_.emplace(kRandomStream, term_, planted_ == Planted::kMarkTooEarly ? early : mark_,
                      Receiver::Memory::kSome);
    if (!same_node) {
      inbox_.clear();
      outbox_.clear();
    } else if (resigned) {
      outbox_.emplace_back(*resigned);
    }
    if (same_node && planted_ == Planted::kInboxSurvivesOffice && old && old->open()) {
      // As if it were open still: it takes the next record for the next one.
      const auto* next = inbox_.empty() ? nullptr : std::get_if<Record>(&inbox_.front());
      if (next != nullptr) {
        static_cast<void>(
            receiver_->Receive(Open{kRandomStream, 0, Writer{1, 0}, term_, next->number}));
      }
    }
  }

 private:
  void Take(const Record& record) {
    const auto verdict = receiver_->Receive(record, 0);
    EXPECT_NE(verdict, Receiver::Verdict::kBroken);
    if (verdict == Receiver::Verdict::kTake) {
      proposed_.push_back({receiver_->mark().writer, record.number});
      if (planted_ == Planted::kAnswersTooEarly) receiver_->Applied(record.number);
    }
    Answer();
  }
  void Answer() {
    if (const auto answer = receiver_->TakeAnswer()) outbox_.emplace_back(*answer);
  }

  std::mt19937_64& random_;
  const Planted planted_;
  Term term_{0};
  std::optional<Receiver> receiver_;
  Mark mark_;  // of the state machine
  std::deque<Logged> proposed_;
  std::vector<std::uint64_t> applied_;
  std::deque<Frame> inbox_;
  std::deque<Frame> outbox_;
};

// Runs one seed; says what went wrong, or nothing.
std::string RunSeed(std::uint64_t seed, Planted planted) {
  std::mt19937_64 random(seed);
  Shard shard(random, planted);
  shard.Elect(false);
  Sender sender(kRandomStream, Writer{1, 0}, SenderLimits{16, 1000});
  std::uint64_t pushed = 0;
  std::size_t checked = 0;
  bool connected = false;
  const std::uint64_t trouble = 2 + random() % 12;
  for (int step = 0; step < 200'000; ++step) {
    if (sender.Answered() == Number(kRecords)) break;
    // What a receiver applied out of order shows at once, and answered before applied, too.
    const auto& applied = shard.applied();
    for (; checked < applied.size(); ++checked) {
      if (applied[checked] != checked + 1) {
        return "applied " + std::to_string(applied[checked]) + " out of order";
      }
    }
    if (sender.Answered().raw() > applied.size()) return "answered and not applied";
    if (random() % 100 < trouble && step < 100'000) {
      const std::uint64_t what = random() % 3;
      if (what == 0) {
        shard.Break();
        sender.Disconnected();
        connected = false;
      } else {
        shard.Elect(what == 1);
        if (what == 2) {
          sender.Disconnected();
          connected = false;
        }
      }
    }
    switch (random() % 6) {
      case 0:
        if (pushed < kRecords && sender.Push(Text("x"))) ++pushed;
        break;
      case 1:
        if (!connected || sender.state() == Sender::State::kIdle) {
          // The directory may still name the term before.
          const bool stale = random() % 4 == 0 && shard.term() > Term(1);
          sender.Connected(stale ? Term(shard.term().raw() - 1) : shard.term());
          connected = true;
        }
        break;
      case 2:
        if (const auto frame = sender.Next()) {
          shard.inbox().push_back(*frame);
          sender.Sent();
        }
        break;
      case 3:
        shard.Work();
        break;
      case 4:
        shard.Commit();
        break;
      default:
        if (!shard.outbox().empty()) {
          const Frame frame = shard.outbox().front();
          shard.outbox().pop_front();
          bool fine = true;
          if (const auto* opened = std::get_if<Opened>(&frame)) fine = sender.Receive(*opened);
          if (const auto* refused = std::get_if<Refused>(&frame)) fine = sender.Receive(*refused);
          if (const auto* answer = std::get_if<Applied>(&frame)) fine = sender.Receive(*answer);
          if (!fine) return "the sender was told what cannot be";
        }
    }
    if (sender.state() == Sender::State::kDead || sender.state() == Sender::State::kGap) {
      return "the stream is dead";
    }
  }
  if (sender.Answered() != Number(kRecords)) return "no progress";
  if (shard.applied().size() != kRecords) return "answered and not applied";
  return {};
}

TEST(RandomStream, EachRecordIsAppliedOnceAndInOrder) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const std::string wrong = RunSeed(seed, Planted::kNothing);
    ASSERT_TRUE(wrong.empty()) << "seed " << seed << ": " << wrong;
  }
}

class PlantedFault : public testing::TestWithParam<Planted> {};

TEST_P(PlantedFault, IsNoticed) {
  int noticed = 0;
  for (std::uint64_t seed = 1; seed <= 50; ++seed)
    noticed += RunSeed(seed, GetParam()).empty() ? 0 : 1;
  EXPECT_GE(noticed, 5);
}

INSTANTIATE_TEST_SUITE_P(Faults, PlantedFault,
                         testing::Values(Planted::kInboxSurvivesOffice, Planted::kAnswersTooEarly,
                                         Planted::kMarkTooEarly));

}  // namespace
}  // namespace tern::stream
