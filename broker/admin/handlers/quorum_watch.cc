#include "broker/admin/handlers/quorum_watch.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

#include "cluster/peer/channel.h"
#include "storage/base/damage.h"
#include "storage/base/log.h"

namespace tern::admin {
namespace {

constexpr auto kQuorumPollInterval = std::chrono::milliseconds(250);
// A node that starts needs a moment to connect.
constexpr auto kQuorumLogDelay = std::chrono::seconds(2);
constexpr auto kQuorumReminderInterval = std::chrono::minutes(1);

// A node cannot tell dead peers from a partition, in which a recovery would split the cluster.
constexpr char kQuorumAdvice[] =
    ". Start them or repair the network. They may still be serving clients, so check them first "
    "(runbooks.md#ternmqquorumlost in the manual)";

// Empty if `self` reaches a majority of `voters`, or does not know them yet.
std::string DescribeMissingQuorum(const std::string& self, const std::vector<std::string>& voters,
                                  const std::vector<std::string>& reachable) {
  std::vector<std::string> missing;
  for (const std::string& voter : voters) {
    if (voter == self || std::ranges::count(reachable, voter) != 0) continue;
    missing.push_back(voter.empty() ? "a removed node" : voter);
  }
  const std::size_t reached = voters.size() - missing.size();
  const std::size_t needed = voters.size() / 2 + 1;
  if (voters.empty() || reached >= needed) return {};
  std::ranges::sort(missing);
  return "node " + self + " reaches " + std::to_string(reached) + " of " +
         std::to_string(voters.size()) + " voters and needs " + std::to_string(needed) +
         "; unreachable: " + absl::StrJoin(missing, ", ");
}

}  // namespace

QuorumWatch::Members QuorumWatch::ReadMembers() const {
  const life::Member& member = store_.cluster()->member();
  const directory::Directory& directory = member.directory();
  Members members;
  for (const auto& [id, node] : directory.nodes().all()) {
    if (node.Gone() || id == member.self()) continue;
    members.peers.push_back({node.name, node.address, node.life == directory::Node::Life::kUp,
                             node.Alive(),
                             member.view().connectivity.bad_links[directory::PlaceOf(id)]});
  }
  if (!directory.founded()) {
    for (const life::Founder& founder : cluster_.record.founders) {
      if (founder.name != cluster_.name) members.peers.push_back({founder.name, founder.address});
    }
  }
  const auto add_voter = [&](directory::NodeId id) {
    const directory::Node* const node = directory.nodes().Find(id);
    members.voters.back().push_back(node != nullptr && node->Gone() ? "" : member.NameOf(id));
  };
  members.voters.emplace_back();
  for (const raft::ReplicaId voter : member.view().voters) {
    add_voter(directory::NodeId(voter.raw()));
  }
  for (const directory::ShardPlace& place : directory.placement().shards()) {
    members.voters.emplace_back();
    for (const directory::Seat& seat : place.seats) {
      if (seat.IsLastingVoter()) add_voter(seat.node);
    }
  }
  return members;
}

void QuorumWatch::Poll(const std::string& rejection) {
  const Clock::time_point now = Clock::now();
  if (now < next_poll_) return;
  next_poll_ = now + kQuorumPollInterval;
  const std::string boot_rejection = CheckBootRejections();
  const bool has_older_peer = HasRefusedOlderPeer(now);
  bool refresh = false;
  {
    const std::scoped_lock lock(mutex_);
    rejection_ = rejection.empty() ? boot_rejection : rejection;
    if (rejection_.empty() && has_older_peer) {
      rejection_ = "a peer is refused: " + std::string(peer::kOlderReleaseAdvice);
    }
    refresh = !std::exchange(refreshing_, true);
  }
  if (refresh) {
    store_.loop().PostCall([this] {
      Members members = ReadMembers();
      const std::scoped_lock lock(mutex_);
      members_ = std::move(members);
      refreshing_ = false;
    });
  }
  LogChanges(GetStatus(), now);
}

bool QuorumWatch::HasRefusedOlderPeer(Clock::time_point now) {
  // Longer than a refused peer waits before it dials again.
  constexpr auto kMemory = std::chrono::seconds(15);
  const peer::RefusalCounts counts = cluster_.channel.Report().refused;
  const std::uint64_t count = counts[static_cast<std::size_t>(peer::RefusalReason::kVersion)];
  if (std::exchange(version_refusals_, count) != count) older_peer_until_ = now + kMemory;
  return now < older_peer_until_;
}

std::string QuorumWatch::CheckBootRejections() {
  const peer::RefusalCounts counts = cluster_.channel.Report().refused_us;
  const std::uint64_t count = counts[static_cast<std::size_t>(peer::RefusalReason::kOlderBoot)] +
                              counts[static_cast<std::size_t>(peer::RefusalReason::kTwoProcesses)];
  if (cluster_.licence.Good()) settled_boot_rejections_ = count;
  if (count == settled_boot_rejections_) return {};
  // Peers remember boots by name. For a node that joined later, one that lags may mean those of a
  // predecessor, so there only the directory is proof (MembershipWatch).
  if (cluster_.record.OfFounders()) {
    ExitOnDamage(Damage::kStale,
                 "this node's data is stale: its data directory was rolled back or is a copy "
                 "(other nodes have seen a later boot of it)");
  }
  return "other nodes have seen a later boot of this node. If this persists, its data directory "
         "was rolled back (recovery.md in the manual)";
}

void QuorumWatch::LogChanges(const QuorumStatus& status, Clock::time_point now) {
  life::FrontDesk& desk = *cluster_.desk;
  if (status.problem.empty()) {
    problem_since_.reset();
    if (std::exchange(logged_, {}).empty()) return;
    desk.SetQuorumProblem({});
    log::Info("quorum is restored");
    return;
  }
  if (!problem_since_) problem_since_ = now;
  if (now < *problem_since_ + kQuorumLogDelay) return;
  desk.SetQuorumProblem(status.lost ? status.problem : "");
  if (status.problem == logged_ && now < next_reminder_) return;
  logged_ = status.problem;
  next_reminder_ = now + kQuorumReminderInterval;
  log::Warn(status.problem);
}

QuorumStatus QuorumWatch::GetStatus() const {
  std::unique_lock lock(mutex_);
  const Members members = members_;
  const std::string rejection = rejection_;
  lock.unlock();
  QuorumStatus status;
  for (const Members::Peer& other : members.peers) {
    const std::shared_ptr<peer::Link> link = cluster_.channel.Find(other.name);
    const bool reachable = link != nullptr && link->Up(peer::Lane{peer::LaneClass::kConfirm});
    (reachable ? status.reachable : status.unreachable).push_back(other.name);
    if (!reachable && other.up) ++status.wrongly_up;
    if (!reachable && other.alive) ++status.wrongly_alive;
  }
  const bool has_lease = cluster_.licence.Good();
  for (std::size_t group = has_lease ? 1 : 0; group < members.voters.size(); ++group) {
    const std::string missing =
        DescribeMissingQuorum(cluster_.name, members.voters[group], status.reachable);
    if (missing.empty()) continue;
    status.lost = group == 0;
    status.problem = "quorum is lost";
    if (!status.lost) status.problem += " for shard " + std::to_string(group - 1);
    status.problem += ": " + missing;
    status.problem += has_lease || rejection.empty() ? kQuorumAdvice : ". Cause: " + rejection;
    break;
  }
  if (!status.lost) {
    status.wrongly_up = status.wrongly_alive = 0;
    return status;
  }
  status.under_replicated =
      std::ranges::count_if(members.voters | std::views::drop(1), [&](const auto& voters) {
        return std::ranges::find_first_of(voters, status.unreachable) != voters.end();
      });
  return status;
}

std::vector<std::string> QuorumWatch::ListBrokenLinks() const {
  const std::vector<peer::LaneReport> lanes = cluster_.channel.Report().lanes;
  const std::vector<std::string> unreachable = GetStatus().unreachable;
  std::vector<std::string> broken;
  const std::scoped_lock lock(mutex_);
  for (const Members::Peer& other : members_.peers) {
    const auto is_down = [&](const peer::LaneReport& lane) {
      return !lane.up && lane.node == other.name;
    };
    if (other.has_bad_link || std::ranges::count(unreachable, other.name) != 0 ||
        std::ranges::any_of(lanes, is_down))
      broken.push_back(other.name);
  }
  return broken;
}

std::string QuorumWatch::ExplainMissingLease() const {
  const QuorumStatus status = GetStatus();
  if (status.lost) return status.problem;
  std::string text = "an election or this node's registration is pending";
  if (const std::vector<std::string> broken = ListBrokenLinks(); !broken.empty()) {
    text += "; no working link to: " + absl::StrJoin(broken, ", ");
  }
  const std::scoped_lock lock(mutex_);
  if (!rejection_.empty()) return text + ". The last refusal: " + rejection_;
  return text + ". If this persists, see the node's log";
}

std::vector<std::string> QuorumWatch::GetPeerAddresses() const {
  const std::scoped_lock lock(mutex_);
  std::vector<std::string> addresses;
  addresses.reserve(members_.peers.size());
  for (const Members::Peer& other : members_.peers) addresses.push_back(other.address);
  return addresses;
}

bool QuorumWatch::TakeForeignRejection() {
  const peer::RefusalCounts counts = cluster_.channel.Report().refused_us;
  const std::uint64_t count = counts[static_cast<std::size_t>(peer::RefusalReason::kCluster)];
  return std::exchange(foreign_rejections_, count) != count;
}

void QuorumWatch::AddMetrics(Metrics& metrics) const {
  const QuorumStatus status = GetStatus();
  metrics.AddGauge("ternmq_quorum_lost",
                   "1 if this node reaches too few voters of the cluster directory or of a shard.",
                   {}, [lost = !status.problem.empty()] { return lost ? 1.0 : 0.0; });
  metrics.AddGauge("ternmq_links_broken",
                   "Peers to which this node's link is cut, slow, flapping or loses large packets.",
                   {}, [count = ListBrokenLinks().size()] { return static_cast<double>(count); });
  for (const bool reachable : {true, false}) {
    for (const std::string& name : reachable ? status.reachable : status.unreachable) {
      metrics.AddGauge("ternmq_peer_reachable", "1 if this node has a link to that cluster member.",
                       {{"peer", name}}, [reachable] { return reachable ? 1.0 : 0.0; });
    }
  }
}

}  // namespace tern::admin
