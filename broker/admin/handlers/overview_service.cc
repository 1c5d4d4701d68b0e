// The overview calls. overview_sampling.cc has the periodic samples and their readers.
#include "broker/admin/handlers/overview_service.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/overview/totals.h"
#include "broker/config/version.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// A console polls, and must notice a silent node soon.
constexpr auto kOverviewPatience = std::chrono::seconds(2);
constexpr auto kClusterSampleInterval = std::chrono::seconds(5);

// A standalone node samples only for its history.
std::chrono::seconds ChooseSampleInterval(bool is_clustered, std::chrono::seconds sys_interval) {
  if (!is_clustered) return std::chrono::seconds(History::kStepSeconds);
  if (sys_interval.count() == 0) return kClusterSampleInterval;
  return std::min(sys_interval, kClusterSampleInterval);
}

}  // namespace

OverviewService::OverviewService(NodeReporter reporter, const QuorumWatch* quorum,
                                 std::chrono::seconds sys_interval)
    : reporter_(std::move(reporter)),
      quorum_(quorum),
      sample_interval_(ChooseSampleInterval(quorum != nullptr, sys_interval)) {}

void OverviewService::AddNodeCalls(CallTable& table) const {
  table.Describe(*Overview::descriptor()->file());
  table.Add<v1::GetOverviewRequest, Overview>("GetOverview", [this](const auto&, auto& response) {
    return ReadOwnNode(*response.add_nodes());
  });
  table.Add<v1::GetHistoryRequest, v1::GetHistoryResponse>(
      "GetHistory", [this](const auto& request, auto& response) {
        ReadOwnHistory(request.duration_s(), response);
        return Outcome();
      });
  problems_.AddCall(table);
}

void OverviewService::AddPublicCalls(Nodes* nodes, CallTable& table) {
  nodes_ = nodes;
  table.Add<v1::GetOverviewRequest, Overview>("GetOverview", [this](const auto&, auto& response) {
    return CollectOverview(kOverviewPatience, response);
  });
  table.Add<v1::GetHistoryRequest, v1::GetHistoryResponse>(
      "GetHistory", [this](const auto& request, auto& response) {
        const std::uint32_t duration_s = request.duration_s();
        if (duration_s > History::kSpanSeconds) {
          return Outcome(Outcome::Kind::kInvalid,
                         "duration_s: must be at most 3600; the history covers one hour");
        }
        return CollectHistory(duration_s == 0 ? History::kSpanSeconds : duration_s,
                              kOverviewPatience, response);
      });
}

Outcome OverviewService::ReadOwnNode(v1::OverviewNode& node) const {
  v1::NodeReport& report = *node.mutable_report();
  if (!reporter_.ReadReport(report)) return TooSlow();
  node.set_version(std::string(config::Version()));
  const std::scoped_lock lock(totals_mutex_);
  if (cpu_) report.set_cpu(*cpu_);
  report.set_peak_sessions(peak_sessions_);
  return {};
}

Outcome OverviewService::CollectOverview(std::chrono::seconds patience, Overview& overview) const {
  *overview.mutable_time() = google::protobuf::util::TimeUtil::GetCurrentTime();
  overview.set_node(reporter_.name());
  if (!reporter_.ReadMembers(overview)) return TooSlow();
  if (nodes_ != nullptr) {
    CollectReports(patience, overview);
    overview.set_quorum_problem(quorum_->GetStatus().problem);
  } else if (Outcome read = ReadOwnNode(*overview.mutable_nodes(0)); !read.done()) {
    return read;
  }
  AddUpTotals(overview);
  return {};
}

void OverviewService::CollectReports(std::chrono::seconds patience, Overview& overview) const {
  std::vector<Nodes::Errand<v1::GetOverviewRequest, Overview>> calls;
  std::vector<v1::OverviewNode*> rows;
  for (v1::OverviewNode& row : *overview.mutable_nodes()) {
    if (row.state() != "up" && row.node() != reporter_.name()) continue;
    calls.push_back({row.node(), {}});
    rows.push_back(&row);
  }
  nodes_->Run("GetOverview", calls, patience);
  for (std::size_t i = 0; i < calls.size(); ++i) {
    v1::OverviewNode& row = *rows[i];
    if (!calls[i].outcome.done() || calls[i].answer.nodes().empty()) {
      row.set_state("unreachable");
      AddMissing(row.node(), calls[i].outcome, overview);
      continue;
    }
    row.MergeFrom(calls[i].answer.nodes(0));
    if (!row.report().serving()) {
      AddMissing(row.node(), {Outcome::Kind::kUnavailable, "the node has no serving lease"},
                 overview);
    }
  }
}

void OverviewService::ReadOwnHistory(std::uint32_t duration_s,
                                     v1::GetHistoryResponse& response) const {
  const std::scoped_lock lock(history_mutex_);
  history_.Read(std::time(nullptr), duration_s, response);
}

Outcome OverviewService::CollectHistory(std::uint32_t duration_s, std::chrono::seconds patience,
                                        v1::GetHistoryResponse& response) const {
  if (nodes_ == nullptr) {
    ReadOwnHistory(duration_s, response);
    return {};
  }
  const auto members = nodes_->Up();
  if (!members) return TooSlow();
  v1::GetHistoryRequest request;
  request.set_duration_s(duration_s);
  std::vector<Nodes::Errand<v1::GetHistoryRequest, v1::GetHistoryResponse>> calls;
  calls.reserve(members->size());
  for (const Nodes::Place& member : *members) calls.push_back({member.name, request});
  const std::int64_t now_s = std::time(nullptr);
  nodes_->Run("GetHistory", calls, patience);
  // The nodes are sorted by name, so every node picks the same points.
  History merged;
  for (const auto& call : calls) {
    if (!call.outcome.done()) AddMissing(call.node, call.outcome, response);
    for (const v1::HistoryPoint& point : call.answer.points()) merged.Add(point, now_s);
  }
  merged.Read(now_s, duration_s, response);
  return {};
}

}  // namespace tern::admin
