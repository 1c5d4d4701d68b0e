#include "broker/admin/overview/problem_detector.h"

#include <algorithm>
#include <utility>

#include "broker/admin/overview/problem_kinds.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

void AddNodeFindings(const v1::NodeFindings& findings, ProblemCheck& check) {
  for (const v1::ProblemItem& item : findings.items()) {
    const bool may_be_transient =
        item.kind() == problem::kBridgeDisconnected.name ||
        item.kind() == problem::kMemoryHigh.name || item.kind() == problem::kReplicasBehind.name ||
        item.kind() == problem::kConsumerWithoutMembers.name ||
        item.kind() == problem::kDefinitionNotApplied.name ||
        item.kind() == problem::kSinkRetrying.name || item.kind() == problem::kSinkBlocked.name ||
        item.kind() == problem::kTenantUnknown.name ||
        item.kind() == problem::kTlsFilesInvalid.name;
    std::int64_t grace_s = may_be_transient ? ProblemDetector::kTransientSeconds : 0;
    if (item.kind() == problem::kBridgeDiffers.name) grace_s = ProblemDetector::kRolloutSeconds;
    check.findings.push_back({item, grace_s});
  }
}

v1::ProblemItem DescribeUnreachableNode(const std::string& node, const std::string& observer) {
  return MakeProblem(problem::kNodeUnreachable, node,
                     "node " + node + " does not respond to node " + observer);
}

v1::ProblemItem DescribeCutOffNode(const std::string& node) {
  return MakeProblem(problem::kNodeCutOff, node,
                     "node " + node + " has no serving lease, and serves no clients");
}

// Both ends describe it alike.
v1::ProblemItem DescribeBrokenLink(const std::string& one, const std::string& other) {
  const auto [first, second] = std::minmax(one, other);
  return MakeProblem(problem::kLinkBroken, first + "," + second,
                     "nodes " + first + " and " + second + " have no working link to each other");
}

// A node that nobody reaches is down, and its links are not listed.
void CheckLinks(const v1::GetOverviewResponse& overview, const ProblemDetector::Excluded& excluded,
                ProblemCheck& check) {
  std::set<std::string> running;
  for (const v1::OverviewNode& row : overview.nodes()) {
    if (row.has_report()) running.insert(row.node());
    const auto& reachable = row.report().findings().reachable();
    running.insert(reachable.begin(), reachable.end());
  }
  for (const v1::OverviewNode& row : overview.nodes()) {
    const auto& broken = row.report().findings().broken_links();
    const auto own = excluded.find(row.node());
    for (const std::string& peer : running) {
      const v1::ProblemItem link = DescribeBrokenLink(row.node(), peer);
      const auto is_link = [&link](const v1::ProblemItem& item) {
        return item.kind() == link.kind() && item.subject() == link.subject();
      };
      const bool is_listed =
          own != excluded.end() &&
          std::any_of(own->second.problems().begin(), own->second.problems().end(), is_link);
      if (!is_listed && std::find(broken.begin(), broken.end(), peer) == broken.end()) continue;
      check.findings.push_back({link, is_listed ? 0 : ProblemDetector::kTransientSeconds});
    }
  }
}

void AddExcludedWaits(const ProblemDetector::Excluded& excluded, ProblemCheck& check) {
  for (const auto& [node, list] : excluded) {
    for (const v1::ProblemItem& item : list.problems()) {
      // Its waits for other nodes are only a result of its exclusion.
      if (item.kind() == problem::kStoreStuck.name && item.node() == node &&
          item.subject() == node) {
        check.findings.push_back({item});
      }
    }
  }
}

void CheckMember(const v1::OverviewNode& row, const std::string& observer, bool was_running,
                 ProblemCheck& check) {
  const std::string& node = row.node();
  const std::int64_t start_grace_s = was_running ? 0 : ProblemDetector::kStartSeconds;
  if (row.state() == "down") {
    const bool is_drained = row.duty() == "draining";
    check.findings.push_back(
        {MakeProblem(is_drained ? problem::kDrainedNodeDown : problem::kNodeDown, node,
                     "node " + node + (is_drained ? " is drained and down" : " is down")),
         start_grace_s});
  } else if (row.state() == "joining") {
    check.findings.push_back(
        {MakeProblem(problem::kNodeDown, node, "node " + node + " is still starting or rejoining"),
         ProblemDetector::kStartSeconds});
  } else if (!row.has_report()) {
    check.findings.push_back({DescribeUnreachableNode(node, observer),
                              std::max(start_grace_s, ProblemDetector::kTransientSeconds)});
  } else if (!row.report().serving()) {
    check.findings.push_back({DescribeCutOffNode(node), ProblemDetector::kTransientSeconds});
  }
}

void CheckService(const v1::GetOverviewResponse& overview, ProblemCheck& check) {
  if (!overview.quorum_problem().empty()) {
    check.findings.push_back({MakeProblem(problem::kQuorumLost, {}, overview.quorum_problem()),
                              ProblemDetector::kTransientSeconds});
  }
  if (std::none_of(overview.nodes().begin(), overview.nodes().end(), [](const auto& row) {
        return row.role() != "arbiter" && row.duty() == "full" && row.state() != "down";
      })) {
    check.findings.push_back({MakeProblem(problem::kNoServingNode, {},
                                          "no node serves clients: all are drained or down")});
  }
}

}  // namespace

ProblemCheck ProblemDetector::CheckCluster(const v1::GetOverviewResponse& overview,
                                           std::uint64_t under_replicated_shards,
                                           const Excluded& excluded) {
  ProblemCheck check;
  CheckLinks(overview, excluded, check);
  AddExcludedWaits(excluded, check);
  const std::set<std::string> was_running = std::exchange(seen_running_, {});
  const std::map<std::string, double> uptimes_before = std::exchange(uptimes_, {});
  down_.clear();
  std::set<std::string> silent;
  std::int64_t replica_grace_s = kReplicaMoveSeconds;
  for (const v1::OverviewNode& row : overview.nodes()) {
    const bool has_run = row.has_report() || was_running.contains(row.node());
    if (has_run) seen_running_.insert(row.node());
    if (row.state() == "down") down_.insert(row.node());
    AddNodeFindings(row.report().findings(), check);
    // It is meant to go, whether or not it still runs.
    if (row.duty() == "leaving") continue;
    if (!row.has_report()) silent.insert(row.node());
    CheckMember(row, overview.node(), has_run, check);
    // A crash and a quick start may both fall between two samples.
    const auto uptime = uptimes_before.find(row.node());
    if (row.has_report()) uptimes_[row.node()] = row.report().uptime_s();
    if (row.has_report() && uptime != uptimes_before.end() &&
        row.report().uptime_s() < uptime->second) {
      check.findings.push_back(
          {MakeProblem(row.duty() == "draining" ? problem::kDrainedNodeDown : problem::kNodeDown,
                       row.node(), "node " + row.node() + " was down, and has started again"),
           /*grace_s=*/0, /*is_over=*/true});
    }
    if (row.state() == "down" && row.replicas() != 0) {
      replica_grace_s = std::min(replica_grace_s, has_run ? 0 : kStartSeconds);
    }
  }
  CheckService(overview, check);
  const auto add_shards = [&](const ProblemKind& kind, std::uint64_t count, const char* text,
                              std::int64_t grace_s) {
    if (count == 0) return;
    // The placement already has the new shard of a split in progress.
    count = std::min<std::uint64_t>(count, overview.shards());
    const std::string shards = std::to_string(count) + " of " + std::to_string(overview.shards());
    check.findings.push_back({MakeProblem(kind, {}, shards + text), grace_s});
  };
  // A split pauses one shard after the other. Those pauses must not add up to one outage.
  const std::uint32_t shards_before = std::exchange(shards_, overview.shards());
  const bool has_split_advanced = shards_before != 0 && shards_before < shards_;
  const bool is_next_pause = has_split_advanced && overview.shards_without_leader() == 1;
  add_shards(problem::kShardsWithoutLeader, is_next_pause ? 0 : overview.shards_without_leader(),
             overview.target_shards() > overview.shards()
                 ? " shards have no leader during a split, so their sessions are unavailable"
                 : " shards have no leader, so their sessions are unavailable",
             kTransientSeconds);
  add_shards(problem::kUnderReplicated, under_replicated_shards,
             " shards lack a replica, so fewer further failures are tolerated", replica_grace_s);
  if (overview.target_shards() > overview.shards()) {
    constexpr std::int64_t kSplitSeconds = 60;
    const std::string shard = std::to_string(overview.shards() - overview.target_shards() / 2);
    check.findings.push_back({MakeProblem(problem::kSplitStalled, shard,
                                          "the split of shard " + shard + " has not finished"),
                              kSplitSeconds});
  }
  const bool knows_leaders = overview.has_shards_without_leader();
  const bool has_silent_owner =
      std::any_of(overview.nodes().begin(), overview.nodes().end(),
                  [](const auto& row) { return row.state() != "down" && !row.has_report(); });
  check.is_unchecked = [silent = std::move(silent), knows_leaders,
                        has_silent_owner](const v1::ProblemItem& item) {
    if (item.kind() == problem::kStoreStuck.name) return false;
    // A bridge, a stream, a queue or a sink may be the silent node's.
    const bool may_be_theirs = item.subject_type() == "bridge" || item.subject_type() == "client" ||
                               item.subject_type() == "stream" || item.subject_type() == "queue" ||
                               item.subject_type() == "sink";
    return silent.contains(item.node()) || (may_be_theirs && has_silent_owner) ||
           (!knows_leaders && item.kind() == problem::kShardsWithoutLeader.name);
  };
  return check;
}

ProblemCheck ProblemDetector::CheckLocalView(const LocalView& view) const {
  ProblemCheck check;
  AddNodeFindings(view.findings, check);
  if (!view.lost_quorum.empty()) {
    check.findings.push_back({MakeProblem(problem::kQuorumLost, {}, view.lost_quorum)});
    for (const std::string& node : view.unreachable) {
      if (down_.contains(node)) continue;
      check.findings.push_back({DescribeUnreachableNode(node, view.node)});
    }
  } else if (!view.has_lease) {
    check.findings.push_back({DescribeCutOffNode(view.node), kTransientSeconds});
  }
  for (const std::string& node : view.findings.broken_links()) {
    const bool is_listed = std::ranges::count(view.unreachable, node) != 0 &&
                           (down_.contains(node) || !view.lost_quorum.empty());
    if (!is_listed)
      check.findings.push_back({DescribeBrokenLink(view.node, node), kTransientSeconds});
  }
  check.is_unchecked = [node = view.node](const v1::ProblemItem& item) {
    return item.node() != node && item.kind() != problem::kQuorumLost.name &&
           item.kind() != problem::kNodeUnreachable.name &&
           item.kind() != problem::kLinkBroken.name && item.kind() != problem::kStoreStuck.name &&
           item.kind() != problem::kNodeCutOff.name;
  };
  return check;
}

}  // namespace tern::admin
