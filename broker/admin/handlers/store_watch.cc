#include "broker/admin/handlers/store_watch.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "storage/base/log.h"

namespace tern::admin {
namespace {

double ReadSteadySeconds() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

std::string DescribeShardLeader(const replica::ShardReplica& shard) {
  if (shard.is_local()) return "which it leads itself";
  const std::string leader = shard.GetRemoteLeader();
  return leader.empty() ? "which has no serving leader" : "led by node " + leader;
}

}  // namespace

void StoreWatch::Poll() {
  const std::vector<NodeFacts::Wait> waits = ListWaits();
  const bool is_stuck = !waits.empty() && waits.front().is_stuck();
  if (is_stuck && !is_stuck_) {
    log::Warn("store requests are stuck", {{"waiting_for", waits.front().target}});
  } else if (is_stuck_ && !is_stuck) {
    log::Info("store requests are no longer stuck");
  }
  is_stuck_ = is_stuck;
  const std::scoped_lock lock(mutex_);
  for (const auto& each : store_.all()) {
    Probe& probe = probes_[each->loop().id()];
    if (probe.posted_s) continue;
    probe.posted_s = ReadSteadySeconds();
    each->loop().PostCall([this, &loop = *each] { RunProbe(loop); });
  }
}

void StoreWatch::RunProbe(replica::ShardLoop& loop) {
  const double now_s = ReadSteadySeconds();
  replica::Store& store = loop.store();
  std::vector<NodeFacts::Wait> waits;
  for (const std::uint32_t number : store.view().ListOwn()) {
    const replica::ShardReplica& shard = store.shard(number);
    const replica::ShardProxy& proxy = shard.proxy();
    const double age_s =
        shard_ages_[number].Update(proxy.oldest_number(), proxy.next_number(), now_s);
    if (age_s == 0) continue;
    waits.push_back({age_s, shard.GetRemoteLeader(),
                     "shard " + std::to_string(number) + ", " + DescribeShardLeader(shard)});
  }
  if (store.range().is_first()) AddPeerWaits(store, now_s, waits);
  const std::scoped_lock lock(mutex_);
  probes_[loop.loop().id()] = {std::nullopt, std::move(waits)};
}

void StoreWatch::AddPeerWaits(replica::Store& store, double now_s,
                              std::vector<NodeFacts::Wait>& waits) {
  std::map<std::uint64_t, RequestAge> before = std::exchange(peer_ages_, {});
  for (const auto& [number, node] : store.node().nodes.all()) {
    const replica::PeerStream* const stream = store.routes().FindStream(number);
    if (stream == nullptr || !node.is_up) continue;
    RequestAge& age = peer_ages_[stream->epoch()] = std::move(before[stream->epoch()]);
    const double age_s = age.Update(stream->answered() + 1, stream->last() + 1, now_s);
    if (age_s == 0) continue;
    waits.push_back({age_s, node.name, "node " + node.name + " to acknowledge routes or messages"});
  }
}

std::vector<NodeFacts::Wait> StoreWatch::ListWaits() const {
  std::vector<NodeFacts::Wait> waits;
  const std::scoped_lock lock(mutex_);
  for (const auto& each : store_.all()) {
    const Probe& probe = probes_[each->loop().id()];
    const double silent_s = probe.posted_s ? ReadSteadySeconds() - *probe.posted_s : 0;
    for (const NodeFacts::Wait& wait : probe.waits) waits.emplace_back(wait).age_s += silent_s;
    if (!probe.posted_s) continue;
    const life::ShardRange& range = each->view().range();
    waits.push_back({silent_s, "",
                     "its own thread of shards " + std::to_string(range.first) + " to " +
                         std::to_string(range.end - 1) +
                         (store_.shards() > range.period ? ", and those split from them" : ""),
                     /*is_for_own_thread=*/true});
  }
  std::ranges::stable_sort(waits, std::greater(), &NodeFacts::Wait::age_s);
  return waits;
}

void StoreWatch::RegisterMetrics(Metrics& metrics) const {
  metrics.AddGauge("ternmq_store_oldest_request_seconds",
                   "Age of this node's oldest request that a shard, a shard thread or another node "
                   "has not answered, sampled every second.",
                   {}, [this] {
                     const std::vector<NodeFacts::Wait> waits = ListWaits();
                     return waits.empty() ? 0.0 : waits.front().age_s;
                   });
}

}  // namespace tern::admin
