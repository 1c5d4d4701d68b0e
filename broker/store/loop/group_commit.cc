#include "broker/store/loop/group_commit.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace tern::replica {
namespace {

// In a cluster the commit tick waits for what other nodes have sent at their request tick.
PacingOptions ShiftCommitTick(PacingOptions options, bool is_clustered) {
  if (is_clustered) options.phase_ns += options.interval_ns / 4;
  return options;
}

template <typename Clock>
std::uint64_t ReadClockNs() {
  return static_cast<std::uint64_t>(
      std::chrono::nanoseconds(Clock::now().time_since_epoch()).count());
}

}  // namespace

PacingOptions AlignToWallClock(std::uint64_t interval_ns) {
  if (interval_ns == 0) return {};
  const std::uint64_t until_tick_ns =
      interval_ns - ReadClockNs<std::chrono::system_clock>() % interval_ns;
  return {interval_ns, ReadClockNs<std::chrono::steady_clock>() + until_tick_ns};
}

GroupCommit::GroupCommit(net::Loop& loop, const PacingOptions& options, bool is_clustered)
    : loop_(loop),
      options_(options),
      is_clustered_(is_clustered),
      ticker_(options),
      pacer_(ShiftCommitTick(options, is_clustered)) {}

void GroupCommit::Post(std::unique_ptr<net::Task> batch, Delayable delayable, bool is_brief) {
  auto take = [this, owned = std::move(batch), delayable]() mutable {
    TakeBatch(std::move(owned), delayable);
  };
  auto task = std::make_unique<net::CallTask<decltype(take)>>(std::move(take));
  if (delayable.total() != 0 && is_ticking_.load(std::memory_order_relaxed)) {
    loop_.PostQuietly(std::move(task));
    // The last tick may have passed meanwhile; see EndTurn().
    if (!is_ticking_.load(std::memory_order_relaxed)) loop_.PostCall([] {});
  } else if (is_brief) {
    loop_.PostBrief(std::move(task));
  } else {
    loop_.Post(std::move(task));
  }
}

void GroupCommit::TakeBatch(std::unique_ptr<net::Task> batch, Delayable delayable) {
  held_.push_back(std::move(batch));
  held_publishes_.Add(static_cast<std::int64_t>(delayable.publishes));
  held_acknowledgements_.Add(static_cast<std::int64_t>(delayable.acknowledgements));
  const bool waits = delayable.total() != 0 && ticker_.Admit(delayable.publishes, loop_.now_ns());
  if (!waits || std::cmp_greater_equal(held_publishes_.Value(), kHeldPublishesMax) ||
      std::cmp_greater_equal(held_acknowledgements_.Value(), kHeldAcknowledgementsMax)) {
    ReleaseHeld();
  }
}

void GroupCommit::ReleaseHeld() {
  for (const auto& batch : held_) batch->Run();
  held_.clear();
  held_publishes_.Set(0);
  held_acknowledgements_.Set(0);
}

void GroupCommit::BeginTurn() {
  has_ticked_ = ticker_.TakeTick(loop_.now_ns());
  if (has_ticked_) ReleaseHeld();
}

bool GroupCommit::EndTurn() {
  // A single node has nobody else to wait for.
  const bool commits = pacer_.ticker().TakeTick(
      has_ticked_ && !is_clustered_ ? loop_.now_ns() + options_.interval_ns : loop_.now_ns());
  ticker_.MaybeScheduleTick(loop_.now_ns());
  const bool is_ticking = ticker_.due_ns() != BatchTicker::kNever;
  if (is_ticking != is_ticking_.load(std::memory_order_relaxed)) {
    is_ticking_.store(is_ticking, std::memory_order_relaxed);
    // A quiet post either precedes this one and runs with it, or follows it and sees the flag.
    if (!is_ticking) loop_.PostCall([] {});
  }
  const std::uint64_t due_ns = std::min(ticker_.due_ns(), pacer_.ticker().due_ns());
  if (std::exchange(alarm_ns_, due_ns) != due_ns && due_ns != BatchTicker::kNever) {
    loop_.SetAlarm(due_ns);
  }
  return commits;
}

}  // namespace tern::replica
