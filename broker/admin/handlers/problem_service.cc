#include "broker/admin/handlers/problem_service.h"

#include <algorithm>
#include <ctime>
#include <string>
#include <utility>
#include <vector>

namespace tern::admin {

namespace v1 = ternmq::admin::v1;

namespace {

// A node that was declared down but still runs may be the only one that knows why.
ProblemDetector::Excluded AskExcludedNodes(const v1::GetOverviewResponse& overview,
                                           const std::vector<std::string>& reachable, Nodes& nodes,
                                           std::chrono::seconds patience) {
  std::vector<Nodes::Errand<v1::ListProblemsRequest, v1::ListProblemsResponse>> calls;
  for (const v1::OverviewNode& row : overview.nodes()) {
    if (row.state() != "down" && row.state() != "joining") continue;
    if (std::ranges::count(reachable, row.node()) != 0) calls.push_back({row.node(), {}});
  }
  nodes.Run("ListProblems", calls, patience);
  ProblemDetector::Excluded excluded;
  for (auto& call : calls) excluded[call.node] = std::move(call.answer);
  return excluded;
}

}  // namespace

void ProblemService::AddCall(CallTable& table) const {
  table.Describe(*Response::descriptor()->file());
  table.Add<v1::ListProblemsRequest, Response>("ListProblems", [this](const auto&, auto& response) {
    const std::scoped_lock lock(mutex_);
    response = header_;
    log_.Read(response);
    return Outcome();
  });
}

void ProblemService::CheckSample(const v1::GetOverviewResponse& overview, Nodes* nodes,
                                 std::chrono::seconds patience) {
  ProblemDetector::Excluded excluded;
  if (nodes != nullptr) {
    excluded = AskExcludedNodes(overview, quorum_->GetStatus().reachable, *nodes, patience);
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

void ProblemService::MaybeCopyFromPeers(Nodes& nodes, std::chrono::seconds patience) {
  if (copy_attempts_left_ == 0) return;
  const auto members = nodes.Up();
  if (!members) return;
  std::vector<Nodes::Errand<v1::ListProblemsRequest, Response>> calls;
  for (const Nodes::Place& member : *members) {
    if (member.name != reporter_.name()) calls.push_back({member.name, {}});
  }
  nodes.Run("ListProblems", calls, patience);
  const bool is_complete =
      std::ranges::all_of(calls, [](const auto& call) { return call.outcome.done(); });
  copy_attempts_left_ = is_complete ? 0 : copy_attempts_left_ - 1;
  const std::scoped_lock lock(mutex_);
  for (const auto& call : calls) log_.Import(call.answer, std::time(nullptr));
}

}  // namespace tern::admin
