#include "broker/admin/handlers/split_calls.h"

#include <algorithm>
#include <filesystem>
#include <string>
#include <thread>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/handlers/split_check.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

// What a split adds to a replica's memory, measured and with a margin. Half of the shard is in
// memory twice, and the moved rows pass through a checkpoint, an import and their deletion.
constexpr std::uint64_t kSplitMemoryBytes = std::uint64_t{12} << 20U;
constexpr std::uint64_t kSessionMemoryBytes = 1024;
constexpr std::uint64_t kSubscriptionMemoryBytes = 256;
constexpr std::uint64_t kFilterCopies = 3;
constexpr std::uint64_t kQueuedMemoryBytes = 112;
// What stays after each shard's split: the new shard, and the parent's half-empty containers.
constexpr std::uint64_t kNewShardMemoryBytes = std::uint64_t{320} << 10U;
constexpr std::uint64_t kLastingMemoryDivisor = 16;

struct ShardSize {
  std::uint64_t sessions = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t stream_bytes = 0;
};

ShardSize MeasureShard(replica::ShardLoop& loop, std::uint32_t number) {
  const replica::Shard& shard = loop.view().shard(number);
  const replica::ShardTotals& totals = shard.totals();
  ShardSize size{totals.sessions, totals.sessions * kSessionMemoryBytes +
                                      totals.filter_bytes * kFilterCopies +
                                      totals.subscriptions * kSubscriptionMemoryBytes +
                                      totals.queued * kQueuedMemoryBytes};
  for (const auto& [key, log] : shard.streams().logs()) size.stream_bytes += log.GetBytes();
  return size;
}

class NodeSplitter {
 public:
  NodeSplitter(NodeCalls& node, const config::Settings& settings,
               const admission::MemoryWatch& memory)
      : node_(node), settings_(settings), memory_(memory) {}

  Outcome operator()(const v1::SplitShardsRequest& request,
                     v1::SplitShardsResponse& response) const {
    replica::ShardLoops& store = node_.store();
    if (store.shared().format.load() < life::kSplitsShards) {
      return {Kind::kConflict,
              "a split needs cluster format 13; upgrade all nodes, and remove cluster.formats"};
    }
    if (request.confirm()) {
      store.first().loop().PostCall([&first = store.first(), child = request.shards()] {
        first.store().shard_environment().membership.ReportSplit(child, /*finishes=*/false);
      });
    }
    v1::SplitNode& row = *response.add_nodes();
    row.set_node(node_.name());
    row.set_shards(store.shards());
    row.set_target_shards(store.target_shards());
    row.set_configured_shards(settings_.cluster.shards);
    return Estimate(row);
  }

 private:
  // The shards split one at a time, so the largest decides the peak. On disk, the rows that have
  // moved stay until RocksDB has compacted them, which may be after the last split.
  Outcome Estimate(v1::SplitNode& row) const {
    const auto sizes = AskPerShard(node_.store(), &MeasureShard);
    if (!sizes) return TooSlow();
    std::uint64_t table_bytes = node_.store().first().hosting().host()->tables().GetFileBytes();
    std::uint64_t largest_bytes = 0;
    std::uint64_t lasting_bytes = 0;
    for (const ShardSize& size : *sizes) {
      table_bytes -= std::min(table_bytes, size.stream_bytes);
      row.set_largest_shard(
          std::max(row.largest_shard(), static_cast<std::uint32_t>(size.sessions)));
      largest_bytes = std::max(largest_bytes, size.memory_bytes);
      lasting_bytes += kNewShardMemoryBytes + size.memory_bytes / kLastingMemoryDivisor;
    }
    row.set_disk_needed_bytes(table_bytes / 2);
    // A node that is above the limit already needs that excess too.
    const std::int64_t spare = memory_.GetSpareBytes();
    row.set_memory_needed_bytes(kSplitMemoryBytes + largest_bytes + lasting_bytes +
                                std::max<std::int64_t>(-spare, 0));
    row.set_memory_spare_bytes(std::max<std::int64_t>(spare, 0));
    std::error_code error;
    const std::uint64_t free = std::filesystem::space(settings_.node.data_dir, error).available;
    if (error) {
      return {Kind::kUnavailable,
              "node " + node_.name() + " cannot read its free disk space: " + error.message()};
    }
    const std::uint64_t reserve = settings_.storage.free_bytes_min;
    if (!node_.disk().full() && free > reserve) row.set_disk_spare_bytes(free - reserve);
    return {};
  }

  NodeCalls& node_;
  const config::Settings& settings_;
  const admission::MemoryWatch& memory_;
};

// The request to the directory's leader may be lost, so it is repeated until this node sees it.
Outcome BeginSplit(const Cluster& cluster, v1::SplitShardsResponse& response) {
  v1::SplitShardsRequest begin;
  begin.set_confirm(true);
  begin.set_shards(response.shards());
  const auto deadline = ScanClock::now() + Cluster::kLeaderTimeout;
  for (; ScanClock::now() < deadline; std::this_thread::sleep_for(Cluster::kRetryPause)) {
    v1::SplitShardsResponse own;
    Outcome outcome = cluster.CallNode(cluster.self(), rpc::SplitShards, begin, own);
    if (!outcome.done()) return outcome;
    response.set_started(own.nodes(0).target_shards() > response.shards());
    if (response.started()) return {};
  }
  return {
      Kind::kTimeout,
      "the split has not begun yet: a replica of shard 0 is moving, or the cluster directory has "
      "no leader. Check ternctl cluster shards, and repeat the command"};
}

Outcome SplitShards(const Cluster& cluster, const v1::SplitShardsRequest& request,
                    v1::SplitShardsResponse& response) {
  // This node knows the cluster's format. An older one would only say that it lacks the call.
  v1::SplitShardsResponse own;
  if (Outcome outcome = cluster.CallNode(cluster.self(), rpc::SplitShards, {}, own);
      !outcome.done()) {
    return outcome;
  }
  if (own.nodes(0).target_shards() > own.nodes(0).shards())
    return {Kind::kConflict, CheckSplit(request, own)};
  const auto replies = cluster.CallAll(rpc::SplitShards, {});
  if (!replies.listing.done()) return replies.listing;
  if (!replies.down.empty()) {
    return {Kind::kConflict,
            "node " + replies.down.front().name +
                " is not up, so its cluster.shards is unknown; start or remove it"};
  }
  for (const auto& reply : replies) {
    if (!reply.outcome.done()) return reply.outcome;
    response.mutable_nodes()->MergeFrom(reply.response.nodes());
  }
  if (std::string obstacle = CheckSplit(request, response); !obstacle.empty())
    return {Kind::kConflict, std::move(obstacle)};
  return request.confirm() ? BeginSplit(cluster, response) : Outcome();
}

}  // namespace

void AddSplitCalls(NodeCalls& node, const config::Settings& settings,
                   const admission::MemoryWatch& memory, Cluster& cluster) {
  cluster.Add(rpc::SplitShards, NodeSplitter(node, settings, memory), SplitShards);
}

}  // namespace tern::admin
