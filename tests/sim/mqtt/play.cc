#include "tests/sim/mqtt/play.h"

#include <algorithm>
#include <cstdio>
#include <utility>

namespace tern::sim::mqtt {
namespace {

constexpr std::uint64_t kDrainSteps = 400'000;  // at most
constexpr Micros kDrainTime = 300 * kSecond;    // likewise
constexpr Micros kShortDrainTime = 30 * kSecond;

}  // namespace

Event& Play::Tell(Kind kind, const std::string& who, const std::string& words) {
  Event event;
  event.at = now_;
  event.kind = kind;
  event.client = who;
  event.filter = words;
  return story.Tell(std::move(event));
}

void Play::Drain(Micros quiet) {
  draining_ = true;
  last_news = now_;
  const Micros end = now_ + kDrainTime;
  Micros look_at = now_;
  for (std::uint64_t step = 0; step < kDrainSteps && now_ < end; ++step) {
    is_emptying_queue_ = now_ > end - kDrainTime + kShortDrainTime && now_ - last_news <= kSecond;
    Step();
    // Nothing is left to do but to wait: time may fly.
    if ((step % 64 != 0 && now_ < look_at) || !AllIdle()) continue;
    if (now_ - last_news > quiet) {
      is_emptying_queue_ = false;
      Tell(Kind::kDrained, "run");
      return Show();
    }
    // A client that only receives looks idle.
    if (!is_emptying_queue_) now_ += 50 * kMillisecond;
    look_at = now_ + 30 * kMillisecond;
  }
  std::string waiting = "the broker never came to rest:";
  for (const auto& client : clients_) {
    if (!client->Idle()) waiting += " " + client->Waiting();
  }
  Tell(Kind::kFault, "run", waiting);
}

bool Play::AllIdle() const {
  return std::all_of(clients_.begin(), clients_.end(),
                     [](const auto& client) { return client->Idle(); });
}

void Play::Show() {
  for (; trace_ && shown_ < story.size(); ++shown_) {
    std::printf("[%zu] %s\n", shown_, story[shown_].Text().c_str());
  }
}

void Play::Count(Tallies& tallies) const {
  ++tallies.runs;
  tallies.steps += steps_;
  tallies.crashes += crashes_;
  tallies.events += story.size();
  for (const Event& event : story.events()) {
    if (event.kind == Kind::kSend) ++tallies.sent;
    if (event.kind == Kind::kRead) ++tallies.reads;
    if (event.kind == Kind::kRecord) ++tallies.records;
    if (event.kind == Kind::kOverheard) ++tallies.takeovers;
    if (event.kind != Kind::kGot) continue;
    ++tallies.got;
    if (event.filter.starts_with("w/")) ++tallies.wills;
  }
}

void Print(const Tallies& tallies) {
  const auto line = [](const char* what, std::uint64_t value) {
    std::printf("  %-28s %12llu\n", what, static_cast<unsigned long long>(value));
  };
  line("steps", tallies.steps);
  line("crashes", tallies.crashes);
  line("messages sent", tallies.sent);
  line("messages given to clients", tallies.got);
  line("  of them wills", tallies.wills);
  line("heard by replaced clients", tallies.takeovers);
  line("retained values read", tallies.reads);
  line("pages of queued messages", tallies.pages);
  line("records and jobs delivered", tallies.records);
  if (tallies.records == 0) return;
  line("publishes refused", tallies.retention.refused);
  line("records kept for open jobs", tallies.retention.kept);
  line("jobs lost to drop_oldest", tallies.retention.lost);
  line("jobs purged", tallies.retention.purged);
  line("records deleted by age", tallies.retention.aged);
  line("dead letters retried", tallies.retention.retried);
  line("dead letters deleted", tallies.retention.removed);
  line("records after a clock fell", tallies.retention.behind_clock);
}

}  // namespace tern::sim::mqtt
