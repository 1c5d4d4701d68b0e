#include "cluster/life/leader_balancer.h"

#include <algorithm>
#include <utility>

#include "cluster/directory/leaders.h"
#include "cluster/directory/placement.h"
#include "cluster/life/admission.h"

namespace tern::life {
namespace {

// How long the preferred leader has to win its groups before other nodes campaign.
constexpr std::uint64_t kHeadStartMs = 50;
// After a broken link: by then a dying process is dead, and its last frames are read.
constexpr std::uint64_t kLinkRecheckMs = 100;
// Committed entries that a replica may lack when it is made the leader.
constexpr std::uint64_t kTransferLagMax = 256;
// Long enough to find a hung disk among the voters that the failed successor depended on.
constexpr std::uint64_t kTransferRetryMs = 5000;

}  // namespace

LeaderBalancer::LeaderBalancer(Environment environment)
    : environment_(std::move(environment)),
      member_(environment_.member),
      range_(member_.range()),
      leaderless_since_ms_(range_.shards),
      leads_(range_.shards),
      recent_transfers_(range_.shards) {}

void LeaderBalancer::UpdatePlacement() {
  format_ = member_.directory().GetFormat();
  candidates_ = directory::ListPreferredLeaders(member_.directory());
}

bool LeaderBalancer::follows_directory() const {
  return ShardFollowsDirectory(range_.period, format_);
}

bool LeaderBalancer::RankNodes() {
  if (follows_directory()) return false;
  failed_before_.swap(failed_);
  failed_.clear();
  ranks_.fill(Rank::kIneligible);
  for (const auto& [id, node] : member_.directory().nodes().all()) {
    if (node.Gone()) continue;
    const Rank rank = RankNode(node);
    ranks_.at(directory::PlaceOf(id)) = rank;
    if (rank == Rank::kIneligible || (rank != Rank::kEligible && member_.IsDemoted(id))) {
      failed_.push_back(id);
    }
  }
  return failed_ != failed_before_;
}

LeaderBalancer::Rank LeaderBalancer::RankNode(const directory::Node& node) const {
  if (node.life != directory::Node::Life::kUp) return Rank::kIneligible;
  // This node's directory may list its previous process as up, or lack the end of this one.
  const bool is_alive = member_.incarnation() != Incarnation(0) && !member_.is_reported_down();
  // A node that has deregistered has no links, and still transfers what it leads.
  const bool is_usable = node.id == member_.self()
                             ? is_alive && !environment_.is_resyncing()
                             : member_.over() || environment_.is_linked(node.id);
  if (!is_usable) return Rank::kIneligible;
  if (node.duty != directory::Node::Duty::kFull) return Rank::kDraining;
  // Arbiters end the list of candidates, so a demoted server comes before them.
  const bool is_avoided = member_.IsDemoted(node.id) || node.profile.arbiter;
  return is_avoided ? Rank::kAvoided : Rank::kEligible;
}

NodeId LeaderBalancer::GetPreferredLeader(std::uint32_t shard) const {
  return follows_directory() ? member_.leader() : ChooseByRank(shard);
}

bool LeaderBalancer::DecideToLead(std::uint32_t shard) {
  if (follows_directory()) return member_.leads();
  const NodeId preferred = ChooseByRank(shard);
  leads_[shard] = preferred == member_.self() || KeepsLeadership(shard, preferred);
  return leads_[shard];
}

bool LeaderBalancer::KeepsLeadership(std::uint32_t shard, NodeId preferred) const {
  if (follows_directory() || ranks_.at(directory::PlaceOf(member_.self())) <= Rank::kDraining)
    return false;
  const raft::GroupId group(shard + 1ULL);
  const raft::Core& core = host_->Find(group)->core();
  const raft::Status status = core.GetStatus();
  if (status.role != raft::Role::kLeader || status.transfer_to) return false;
  if (DoubtsSuccessor(shard, preferred)) return true;
  const raft::Progress* const progress = core.tracker().Find(FindReplica(preferred, group));
  if (progress == nullptr) return false;
  if (progress->state() == raft::ProgressState::kReplicate) {
    return progress->match().Next(kTransferLagMax) < status.committed;
  }
  // While the replica is being probed its lag is unknown, so the last decision stands.
  return progress->state() == raft::ProgressState::kSnapshot || leads_[shard];
}

// A transfer ends a leadership that works, also if the successor then reaches no quorum. A healthy
// leader therefore serves on rather than try the same node again at once, or one that is excluded.
bool LeaderBalancer::DoubtsSuccessor(std::uint32_t shard, NodeId successor) const {
  const std::uint32_t own_place = directory::PlaceOf(member_.self());
  if (successor.raw() == 0 || ranks_.at(own_place) != Rank::kEligible) return false;
  const std::optional<directory::NodeSet>& serving = member_.view().connectivity.serving_set;
  if (serving && !(*serving)[own_place]) return false;
  return recent_transfers_[shard].to == successor ||
         (serving && !(*serving)[directory::PlaceOf(successor)]);
}

NodeId LeaderBalancer::ChooseByRank(std::uint32_t shard) const {
  if (shard >= candidates_.size()) return {};
  NodeId best;
  Rank best_rank = Rank::kIneligible;
  for (const NodeId id : candidates_[shard]) {
    // A node that is gone may still have replicas, while a newer one has its place in ranks_.
    if (member_.directory().nodes().Find(id)->Gone()) continue;
    const Rank rank = ranks_.at(directory::PlaceOf(id));
    if (rank == Rank::kEligible) return id;
    if (rank <= best_rank) continue;
    best = id;
    best_rank = rank;
  }
  return best;
}

void LeaderBalancer::Balance(std::uint64_t now_ms, bool is_stopping) {
  RecheckLinks(now_ms);
  const bool allows_quiet = failed_.empty() && !is_stopping && !follows_directory();
  for (const std::uint32_t shard : range_.List()) {
    WatchQuietGroup(raft::GroupId(shard + 1ULL), allows_quiet);
    BalanceShard(shard, now_ms);
  }
}

void LeaderBalancer::WatchQuietGroup(raft::GroupId group, bool allows_quiet) {
  raft::Core& core = host_->Find(group)->core();
  if (core.Quiet() && !allows_quiet) host_->Touch(group);
  core.AllowQuiet(allows_quiet);
  if (!core.IsLeaderQuiet()) return;
  // Noticing the failure has taken the place of the election timeout.
  for (const NodeId node : failed_) {
    const raft::ReplicaId replica = FindReplica(node, group);
    if (replica != raft::kNoReplica) host_->PeerDown(replica, group);
  }
}

void LeaderBalancer::BalanceShard(std::uint32_t shard, std::uint64_t now_ms) {
  const raft::GroupId group(shard + 1ULL);
  Transfer& recent = recent_transfers_[shard];
  if (now_ms >= recent.at_ms + kTransferRetryMs) recent = {};
  std::uint64_t& since_ms = leaderless_since_ms_[shard];
  if (member_.directory().founded() && FindReplica(member_.self(), group) == raft::kNoReplica) {
    since_ms = 0;
    return;
  }
  const NodeId preferred = GetPreferredLeader(shard);
  const bool is_preferred = preferred == member_.self();
  // The preferred leader cannot win a group whose last entry only another node has. That node wins
  // and transfers, unless its slow disk would hold up the election.
  // The replicas of a new shard have the same log, and become ready at different times. Whoever
  // won would only have to transfer it.
  const directory::Placement& placement = member_.directory().placement();
  const bool is_new = placement.is_splitting() && shard == placement.CountServingShards();
  const bool may_campaign = is_preferred || (!is_new && !member_.IsDemoted(member_.self()) &&
                                             since_ms != 0 && now_ms >= since_ms + kHeadStartMs);
  raft::Core& core = host_->Find(group)->core();
  const raft::Status status = core.GetStatus();
  const bool has_leader = status.leader != raft::kNoReplica;
  if (has_leader || since_ms == 0) since_ms = has_leader ? 0 : now_ms;
  // The term of a seed is no election's.
  if (has_leader || (is_new && core.TermAt(raft::LogIndex(1)) == status.term))
    campaigns_[group].Led(status.term);
  if (!has_leader && campaigns_[group].MayStand(status.term, is_preferred, now_ms) &&
      may_campaign) {
    core.Campaign();
    host_->Touch(group);
  } else if (status.role == raft::Role::kLeader && !status.transfer_to) {
    const NodeId successor = ChooseSuccessor(group, preferred);
    if (successor.raw() == 0 || successor == member_.self() || KeepsLeadership(shard, successor))
      return;
    if (core.Transfer(FindReplica(successor, group)) == raft::Refusal::kNone)
      recent = {successor, now_ms};
    host_->Touch(group);
  }
}

// The directory of a node that does not serve may be old, so it goes by what its peers say of
// themselves. It has a quorum of the group, and therefore reaches a voter of the serving set.
// An old directory may yield another set than the leader's. The leases then show the real one.
NodeId LeaderBalancer::ChooseSuccessor(raft::GroupId group, NodeId preferred) const {
  const Connectivity& links = member_.view().connectivity;
  if (ranks_.at(directory::PlaceOf(member_.self())) != Rank::kIneligible) return preferred;
  for (const directory::NodeSet& peers : {links.successors, links.usable_peers}) {
    const auto can_lead = [&](NodeId node) {
      return (peers & links.leased)[directory::PlaceOf(node)] &&
             host_->Find(group)->core().LatestMembership().IsVoter(FindReplica(node, group));
    };
    if (can_lead(preferred)) return preferred;
    for (const auto& [id, node] : member_.directory().nodes().all()) {
      if (!node.Gone() && can_lead(id)) return id;
    }
  }
  return preferred;
}

void LeaderBalancer::OnDirectoryLeader(NodeId leader) {
  const NodeId previous = std::exchange(directory_leader_, leader);
  if (previous.raw() != 0 && previous != leader) HastenElections(previous);
  leaderless_since_ms_.front() = 0;  // Its head start begins now.
}

void LeaderBalancer::OnLinkDown(const std::string& name, std::uint64_t now_ms) {
  const directory::Node* const node = member_.directory().nodes().FindName(name);
  if (node == nullptr) return;
  const bool led_directory = member_.leader() == node->id;
  Recheck& recheck = rechecks_[node->id];
  recheck.at_ms = now_ms + kLinkRecheckMs;
  if (led_directory) recheck.directory_term = member_.term();
  Suspect(*node, led_directory);
}

// The sockets of a process close one by one. At first its port may still be open, other lanes may
// still carry frames, and the other voters may not have noticed yet.
void LeaderBalancer::RecheckLinks(std::uint64_t now_ms) {
  std::erase_if(rechecks_, [this, now_ms](const auto& entry) {
    const auto& [id, recheck] = entry;
    if (now_ms < recheck.at_ms) return false;
    const directory::Node* const node = member_.directory().nodes().Find(id);
    if (node != nullptr && !member_.over() && !environment_.is_linked(id)) {
      Suspect(*node, recheck.directory_term == member_.term());
    }
    return true;
  });
}

void LeaderBalancer::Suspect(const directory::Node& node, bool led_directory) {
  HastenElections(node.id);
  if (!range_.is_first()) return;
  // One voter campaigns at once, so that no random timeout has to choose among them.
  const directory::Directory& directory = member_.directory();
  const std::vector<NodeId> up = directory.nodes().Up();
  const auto successor = std::ranges::find_if(up, [&](NodeId other) {
    return other != node.id && !member_.IsDemoted(other) &&
           !directory.nodes().Find(other)->profile.arbiter && HostsFirstShard(directory, other);
  });
  member_.SuspectNode(node.id,
                      led_directory && successor != up.end() && *successor == member_.self());
}

void LeaderBalancer::HastenElections(NodeId node) {
  for (const std::uint32_t shard : range_.List()) {
    const raft::GroupId group(shard + 1ULL);
    const raft::ReplicaId replica = FindReplica(node, group);
    if (replica != raft::kNoReplica) host_->PeerDown(replica, group);
  }
}

raft::ReplicaId LeaderBalancer::FindReplica(NodeId node, raft::GroupId group) const {
  if (group == directory::kGroup) return raft::ReplicaId(node.raw());
  const directory::ShardNumber shard(static_cast<std::uint16_t>(group.raw() - 1));
  const directory::ShardPlace* const place = member_.directory().placement().Find(shard);
  const directory::Seat* const seat = place == nullptr ? nullptr : place->On(node);
  return seat == nullptr ? raft::kNoReplica : seat->replica;
}

bool LeaderBalancer::HasLeadershipToTransfer() const {
  for (const std::uint32_t shard : range_.List()) {
    const group::HostedGroup& group = *host_->Find(raft::GroupId(shard + 1ULL));
    if (group.Leads() && group.core().LatestMembership().voters.size() > 1) return true;
  }
  return false;
}

}  // namespace tern::life
