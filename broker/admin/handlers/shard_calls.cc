// Who keeps which shard, as the node that leads it knows: on the store's loop, where its groups
// are.
#include <algorithm>
#include <string>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/handlers/status_calls.h"
#include "broker/store/membership/cluster_membership.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

template <typename Number>
std::uint32_t Shown(Number number) {
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(number, UINT32_MAX));
}

class ShardReader {
 public:
  ShardReader(const NodeCalls& node, replica::ShardLoop& loop) : node_(node), loop_(loop) {}

  void Read(std::uint32_t number, v1::Shard& shown) const {
    const raft::GroupId group(number + 1ULL);
    const group::HostedGroup& hosted = *loop_.hosting().host()->Find(group);
    const raft::Status status = hosted.core().GetStatus();
    shown.set_shard(number);
    shown.set_group(Shown(group.raw()));
    if (status.leader != raft::kNoReplica) shown.set_leader(NameOf(number, status.leader));
    const raft::Membership& members = hosted.core().LatestMembership();
    for (const raft::ReplicaId voter : members.voters) {
      ReadCopy(number, hosted.core(), voter, *shown.add_copies());
    }
    for (const raft::ReplicaId learner : members.learners) {
      ReadCopy(number, hosted.core(), learner, *shown.add_copies());
    }
    const replica::Shard& shard = loop_.view().shard(number);
    shown.set_sessions(Shown(shard.totals().sessions));
    shown.set_queued(Shown(shard.totals().queued));
    shown.set_retained(Shown(shard.retained().values().size()));
    shown.set_log_bytes(hosted.LogBytes());
  }

 private:
  void ReadCopy(std::uint32_t number, const raft::Core& core, raft::ReplicaId replica,
                v1::ShardCopy& shown) const {
    const raft::Status status = core.GetStatus();
    shown.set_node(NameOf(number, replica));
    shown.set_votes(core.LatestMembership().IsVoter(replica));
    const raft::Progress* const progress = core.tracker().Find(replica);
    // Its own log is not sent to the leader.
    if (replica == status.leader || progress == nullptr) return;
    shown.set_behind(Shown(status.last.raw() - std::min(status.last, progress->match()).raw()));
    shown.set_copying(progress->state() == raft::ProgressState::kSnapshot);
    const directory::Node* const host = FindHost(number, replica);
    shown.set_lagging(host == nullptr || host->life != directory::Node::Life::kUp ||
                      (progress->state() != raft::ProgressState::kReplicate && shown.behind() > 0));
  }

  // Null for a replica that has lost its place, although its group does not know that yet.
  [[nodiscard]] const directory::Node* FindHost(std::uint32_t number,
                                                raft::ReplicaId replica) const {
    const directory::Directory& directory = loop_.cluster()->member().directory();
    const directory::ShardPlace* const place =
        directory.placement().Find(directory::ShardNumber(static_cast<std::uint16_t>(number)));
    const directory::Seat* const seat = place == nullptr ? nullptr : place->Find(replica);
    return seat == nullptr ? nullptr : directory.nodes().Find(seat->node);
  }

  [[nodiscard]] std::string NameOf(std::uint32_t number, raft::ReplicaId replica) const {
    if (loop_.cluster() == nullptr) return node_.name();
    const directory::Node* const host = FindHost(number, replica);
    return host == nullptr ? "replica " + std::to_string(replica.raw()) : host->name;
  }

  const NodeCalls& node_;
  replica::ShardLoop& loop_;
};

Outcome ListOwnShards(NodeCalls& node, const v1::ListShardsRequest& /*request*/,
                      v1::ListShardsResponse& response) {
  auto shards = AskPerShard(node.store(), [&node](replica::ShardLoop& loop, std::uint32_t number) {
    v1::Shard shown;
    ShardReader(node, loop).Read(number, shown);
    return shown;
  });
  if (!shards) return TooSlow();
  for (v1::Shard& shard : *shards) response.add_shards()->Swap(&shard);
  response.set_target_shards(node.store().target_shards());
  return {};
}

void MarkSplits(v1::ListShardsResponse& response) {
  const auto shards = static_cast<std::uint32_t>(response.shards_size());
  if (shards >= response.target_shards()) return response.set_target_shards(shards);
  const std::uint32_t before = response.target_shards() / 2;
  for (v1::Shard& shard : *response.mutable_shards()) {
    const std::uint32_t child = shard.shard() + before;
    const char* const of_parent = child < shards ? "done" : "waiting";
    shard.set_split(shard.shard() >= before ? "new" : child == shards ? "splitting" : of_parent);
  }
}

// Each shard as its leader has it.
Outcome ListShards(const Cluster& cluster, const v1::ListShardsRequest& request,
                   v1::ListShardsResponse& response) {
  const auto replies = cluster.CallAll(rpc::ListShards, request);
  for (const auto& reply : replies) {
    response.set_target_shards(std::max(response.target_shards(), reply.response.target_shards()));
    for (int i = 0; i < reply.response.shards_size(); ++i) {
      const v1::Shard& shard = reply.response.shards(i);
      if (i == response.shards_size()) {
        // This node may have no replica, or one that is far behind.
        v1::Shard& added = *response.add_shards() = shard;
        added.clear_sessions();
        added.clear_queued();
        added.clear_retained();
      }
      if (shard.leader() == reply.node) *response.mutable_shards(i) = shard;
    }
  }
  MarkSplits(response);
  return replies.RequireAny();
}

}  // namespace

void AddShardCalls(const StatusSources& sources, Cluster& cluster) {
  cluster.Add(rpc::ListShards, sources.calls.Bind(ListOwnShards), ListShards);
}

}  // namespace tern::admin
