// DeliveryQueue against its slow, obvious version under random operations of a client that comes,
// acknowledges in any order, breaks off anywhere and comes back.

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "tests/routing/random_topics.h"
#include "tests/store/contract/slow_queue.h"

namespace tern::replica {
namespace {

session::MessageRef Message(const std::string& payload) {
  mqtt::MessageView view;
  view.topic = "t";
  view.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
  return session::MessageRef(view);
}

class Pair {
 public:
  Pair(std::uint64_t seed, const QueueLimits& limits, std::uint32_t window)
      : random_(seed), limits_(limits), window_(window) {}

  void Step() {
    now_ms_ += Below(20);
    switch (Below(connected_ ? 12 : 8)) {
      case 0:
      case 1:
      case 2:
      case 3:
        return Push();
      case 4:
        return Compare(real_.Expire(now_ms_), slow_.Expire(now_ms_));
      case 5:
      case 6:
        if (!connected_) real_.Rewind();
        connected_ = true;
        return Feed();
      case 7:
        return BreakOff();
      default:
        return Answer();
    }
  }

  void Check() {
    ASSERT_EQ(real_.size(), slow_.items.size());
    ASSERT_EQ(real_.unsent(), slow_.unsent());
    ASSERT_EQ(real_.unsent_bytes(), slow_.unsent_bytes());
    for (std::size_t i = 0; i < slow_.items.size(); ++i) {
      const QueueEntry& entry = real_.entries()[i];
      const SlowQueue::Item& item = slow_.items[i];
      ASSERT_EQ(entry.sequence, item.sequence);
      ASSERT_EQ(entry.state == QueueEntry::State::kQueued, !item.sent);
      ASSERT_EQ(entry.state == QueueEntry::State::kReceived, item.received);
      if (item.received) continue;
      const auto payload = entry.message->view().payload;
      ASSERT_EQ(std::string(payload.begin(), payload.end()), item.payload);
    }
  }

 private:
  std::uint32_t Below(std::uint32_t n) { return static_cast<std::uint32_t>(random_() % n); }

  template <typename T>
  static void Compare(T real, T slow) {
    ASSERT_EQ(real, slow);
  }

  void Push() {
    const std::string payload = std::to_string(++pushed_) + std::string(Below(200), 'x');
    QueueEntry entry;
    entry.message = Message(payload);
    entry.qos = Below(2) == 0 ? mqtt::QoS::k1 : mqtt::QoS::k2;
    if (Below(3) == 0) entry.expires_at_ms = now_ms_ + 1 + Below(200);
    const auto slow = slow_.Push(payload, entry.message->cost(), entry.expires_at_ms, limits_);
    const auto real = real_.Push(std::move(entry), limits_);
    ASSERT_EQ(real.queued, slow.queued);
    ASSERT_EQ(real.dropped, slow.dropped);
    if (connected_ && Below(2) == 0) Feed();
  }

  void Feed() {
    for (;;) {
      std::uint64_t expired_real = 0;
      std::uint64_t expired_slow = 0;
      const auto real = real_.Next(now_ms_, window_, expired_real);
      const auto slow = slow_.Next(now_ms_, window_, expired_slow);
      ASSERT_EQ(expired_real, expired_slow);
      ASSERT_EQ(real.has_value(), slow.has_value());
      if (!real) return;
      ASSERT_EQ(real->entry->sequence, slow->sequence);
      ASSERT_EQ(real->release, slow->release);
      ASSERT_EQ(real->duplicate, slow->duplicate);
      // The reactor writes in order and may be behind when the connection breaks.
      fed_.push_back(slow->sequence);
    }
  }

  void Answer() {
    const std::uint64_t sequence = fed_.empty() ? Below(100) : fed_[Below(Size(fed_))];
    if (Below(3) == 0) {
      const bool known = slow_.Receive(sequence);
      if (known) received_up_to_ = std::max(received_up_to_, sequence);
      return Compare(real_.Receive(sequence), known);
    }
    Compare(real_.Finish(sequence), slow_.Finish(sequence));
  }

  void BreakOff() {
    if (!connected_) return;
    connected_ = false;
    // Nothing, part or all of what was fed had been written.
    const std::uint64_t written = fed_.empty() || Below(4) == 0 ? 0 : fed_[Below(Size(fed_))];
    const std::uint64_t sent_up_to = std::max(written, received_up_to_);
    real_.EndConnection(sent_up_to);
    slow_.EndConnection(sent_up_to);
    fed_.clear();
    received_up_to_ = 0;
  }

  static std::uint32_t Size(const std::vector<std::uint64_t>& list) {
    return static_cast<std::uint32_t>(list.size());
  }

  std::mt19937_64 random_;
  const QueueLimits limits_;
  const std::uint32_t window_;
  DeliveryQueue real_;
  SlowQueue slow_;
  std::vector<std::uint64_t> fed_;  // on this connection
  std::uint64_t received_up_to_ = 0;
  std::int64_t now_ms_ = 1000;
  std::uint64_t pushed_ = 0;
  bool connected_ = false;
};

void CompareAtRandom(config::QueueFull when_full) {
  const std::uint64_t seed = routing::TestSeed();
  for (std::uint64_t round = 0; round < 60; ++round) {
    SCOPED_TRACE("seed " + std::to_string(seed) + " round " + std::to_string(round));
    const auto window = static_cast<std::uint32_t>(1 + round % 9);
    Pair pair(seed + round,
              {static_cast<std::uint32_t>(1 + round % 13), 500 + 150 * round, when_full}, window);
    for (int step = 0; step < 400; ++step) {
      pair.Step();
      pair.Check();
      if (testing::Test::HasFatalFailure()) return;
    }
  }
}

TEST(DeliveryQueueModel, AgreesWithASlowQueueThatRejectsTheNewest) {
  CompareAtRandom(config::QueueFull::kRejectNewest);
}

TEST(DeliveryQueueModel, AgreesWithASlowQueueThatDropsTheOldest) {
  CompareAtRandom(config::QueueFull::kDropOldest);
}

}  // namespace
}  // namespace tern::replica
