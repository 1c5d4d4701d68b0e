#include "broker/node/readiness.h"

#include <chrono>
#include <utility>

#include "broker/admin/calls/ask_shards.h"
#include "storage/base/log.h"

namespace tern::node {
namespace {

// Far more than a busy machine delays a thread or a sync.
constexpr auto kUnreadyAfter = std::chrono::seconds(10);
// Only a wake-up tells an idle loop from a hung one.
constexpr auto kWakeIdleLoopAfter = std::chrono::seconds(3);
// A few requests may wait for reasons of their own, such as a slow takeover.
constexpr std::int64_t kStalledRequestsMin = 8;

std::uint64_t CountConnects(std::span<const std::unique_ptr<session::Sessions>> all) {
  std::uint64_t count = 0;
  for (const auto& sessions : all) count += sessions->counters().connect_accepted.Value();
  return count;
}

}  // namespace

ReadinessCheck::ReadinessCheck(const Sources& sources) : sources_(sources) {
  for (const auto& each : sources.store.all()) threads_.push_back({&each->loop()});
  for (const auto& each : sources.sessions) threads_.push_back({&each->reactor()});
  for (const auto& each : sources.handshakers) threads_.push_back({each.get()});
  threads_.push_back({&sources.acceptor});
}

std::string ReadinessCheck::Check() {
  const std::scoped_lock lock(mutex_);
  const Time now = StallTimer::Clock::now();
  for (const std::string& reason :
       {CheckThreads(now), CheckJournal(now), CheckStore(now), CheckListeners(now)}) {
    if (reason.empty()) continue;
    if (std::exchange(reason_, reason) != reason)
      log::Warn("this node is not ready", {{"reason", reason}});
    return reason;
  }
  if (!reason_.empty()) log::Info("readiness problem resolved", {{"reason", reason_}});
  reason_.clear();
  return {};
}

// One hung reactor is enough: it soon has the fewest connections, and so gets every new one.
std::string ReadinessCheck::CheckThreads(Time now) {
  std::string reason;
  for (Thread& thread : threads_) {
    const auto silence = thread.timer.Sample(now, true, thread.loop->loop_counters().turns.Value());
    const bool was_woken = std::exchange(thread.is_woken, silence >= kWakeIdleLoopAfter);
    if (thread.is_woken && !was_woken) thread.loop->PostCall([] {});
    if (silence >= kUnreadyAfter && reason.empty()) {
      reason =
          "thread " + thread.loop->name() + " does not respond; restart the node if this lasts";
    }
  }
  return reason;
}

std::string ReadinessCheck::CheckJournal(Time now) {
  if (sources_.journal == nullptr) return {};
  std::int64_t unapplied = 0;
  for (std::uint32_t shard = 0; shard < sources_.store.shards(); ++shard) {
    unapplied +=
        admin::GetShardGroups(sources_.store.OfShard(shard)).gauges(shard).unapplied.Value();
  }
  const std::uint64_t writes = sources_.journal->counters().frames.Value();
  if (journal_timer_.Sample(now, unapplied > 0, writes) < kUnreadyAfter) return {};
  return "the journal completes no write; check the disk of the data directory";
}

// A single stuck shard affects all nodes alike, and must not keep out the clients of the others.
std::string ReadinessCheck::CheckStore(Time now) {
  const std::int64_t before = std::exchange(unanswered_, sources_.store.CountUnanswered());
  bool is_waiting = unanswered_ >= std::max(before, kStalledRequestsMin);
  for (std::uint32_t shard = 0; shard < sources_.store.shards() && is_waiting; ++shard) {
    is_waiting =
        sources_.store.OfShard(shard).store().shard(shard).proxy().unanswered().Value() > 0;
  }
  std::uint64_t responses = CountConnects(sources_.sessions);
  for (const auto& sessions : sources_.sessions) {
    const HistogramSnapshot acknowledged = sessions->counters().publish_ack_durable.Snapshot();
    for (const std::uint64_t count : acknowledged.counts) responses += count;
  }
  if (store_timer_.Sample(now, is_waiting, responses) < kUnreadyAfter) return {};
  return "no shard answers this node's requests; see ternctl health";
}

std::string ReadinessCheck::CheckListeners(Time now) {
  std::string reasons;
  bool are_closed = sources_.acceptor.listeners() > 0;
  for (std::size_t i = 0; i < sources_.acceptor.listeners() && are_closed; ++i) {
    const std::string reason = ExplainClosedListener(i);
    are_closed = !reason.empty();
    reasons.append("listener ").append(sources_.acceptor.bind(i)).append(reason).append("; ");
  }
  if (listener_timer_.Sample(now, are_closed, CountConnects(sources_.sessions)) < kUnreadyAfter)
    return {};
  // Without the word "drained", deploy/proxy/haproxy.cfg would close the existing connections.
  return reasons + "like a drained node, this one accepts no new clients";
}

std::string ReadinessCheck::ExplainClosedListener(std::size_t listener) const {
  const net::ListenerState& state = sources_.acceptor.listener_state(listener);
  const std::uint32_t limit = state.options().max_connections;
  if (limit != 0 && state.open() >= limit) return " has reached max_connections";
  if (sources_.listeners.RejectsAllCertificates(listener))
    return " has an unusable or expired tls.crl or tls.client_ca";
  return HasRoomForClients(sources_.files) ? "" : " has reached the limit on open files";
}

}  // namespace tern::node
