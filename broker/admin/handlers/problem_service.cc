#include "broker/admin/handlers/problem_service.h"

#include <algorithm>
#include <ctime>
#include <string>
#include <utility>
#include <vector>

namespace tern::admin {

namespace v1 = ternmq::admin::v1;

ProblemService::ProblemService(const NodeReporter& reporter, const QuorumWatch* quorum,
                               Cluster& cluster)
    : reporter_(reporter), quorum_(quorum), cluster_(cluster) {
  cluster.Add(rpc::ListProblems, [this](const auto&, auto& response) {
    const std::scoped_lock lock(mutex_);
    response = header_;
    log_.Read(response);
    return Outcome();
  });
}

void ProblemService::CheckSample(const v1::GetOverviewResponse& overview,
                                 std::chrono::seconds patience) {
  // A node that was declared down but still runs may be the only one that knows why.
  std::vector<std::string> running;
  for (const v1::OverviewNode& row : overview.nodes()) {
    if (quorum_ == nullptr || (row.state() != "down" && row.state() != "joining")) continue;
    if (std::ranges::count(quorum_->GetStatus().reachable, row.node()) != 0) {
      running.push_back(row.node());
    }
  }
  ProblemDetector::Excluded excluded;
  for (auto& reply : cluster_.CallNodes(running, rpc::ListProblems, {}, patience)) {
    excluded[reply.node] = std::move(reply.response);
  }
  Response header;
  for (const v1::OverviewNode& row : overview.nodes()) {
    if (row.state() == "down" || row.has_report()) continue;
    AddMissing(row.node(),
               {Outcome::Kind::kUnavailable, "the node is starting or does not respond"}, header);
  }
  RecordCheck(detector_.CheckCluster(overview, reporter_.CountUnderReplicatedShards(), excluded),
              std::move(header));
}

void ProblemService::CheckLocalView() {
  QuorumStatus status = quorum_ == nullptr ? QuorumStatus() : quorum_->GetStatus();
  Response header;
  for (const auto* const members : {&status.reachable, &status.unreachable}) {
    for (const std::string& node : *members) {
      AddMissing(node, {Outcome::Kind::kUnavailable, "the queried node is cut off or overloaded"},
                 header);
    }
  }
  RecordCheck(detector_.CheckLocalView({.node = reporter_.name(),
                                        .has_lease = reporter_.HasLease(),
                                        .lost_quorum = status.lost ? status.problem : "",
                                        .unreachable = std::move(status.unreachable),
                                        .findings = reporter_.FindProblems({})}),
              std::move(header));
  copy_attempts_left_ = kCopyAttempts;
}

void ProblemService::RecordCheck(ProblemCheck check, Response header) {
  const std::int64_t now_s = std::time(nullptr);
  header.mutable_time()->set_seconds(now_s);
  const std::scoped_lock lock(mutex_);
  log_.Update(std::move(check), now_s);
  header_ = std::move(header);
}

void ProblemService::MaybeCopyFromPeers(std::chrono::seconds patience) {
  if (copy_attempts_left_ == 0) return;
  const auto replies = cluster_.CallAll(rpc::ListProblems, {}, patience, {cluster_.self()});
  if (!replies.listing.done()) return;
  copy_attempts_left_ = replies.FindFailure() == nullptr ? 0 : copy_attempts_left_ - 1;
  const std::scoped_lock lock(mutex_);
  for (const auto& reply : replies) log_.Import(reply.response, std::time(nullptr));
}

}  // namespace tern::admin
