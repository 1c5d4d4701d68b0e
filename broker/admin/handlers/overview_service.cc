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

OverviewService::OverviewService(NodeReporter reporter, const QuorumWatch* quorum, Cluster& cluster,
                                 std::chrono::seconds sys_interval)
    : reporter_(std::move(reporter)),
      quorum_(quorum),
      sample_interval_(ChooseSampleInterval(quorum != nullptr, sys_interval)),
      cluster_(cluster),
      problems_(reporter_, quorum, cluster) {
  cluster.Add(
      rpc::GetOverview,
      [this](const auto&, auto& response) { return ReadOwnNode(*response.add_nodes()); },
      [this](Cluster&, const auto&, auto& response) {
        return CollectOverview(kOverviewPatience, response);
      });
  const auto read_own_history = [this](const auto& request, auto& response) {
    const std::scoped_lock lock(history_mutex_);
    history_.Read(std::time(nullptr), request.duration_s(), response);
    return Outcome();
  };
  cluster.Add(rpc::GetHistory, read_own_history,
              [this](Cluster&, const auto& request, auto& response) {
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
  if (Outcome read = CollectReports(patience, overview); !read.done()) return read;
  if (quorum_ != nullptr) overview.set_quorum_problem(quorum_->GetStatus().problem);
  AddUpTotals(overview);
  return {};
}

Outcome OverviewService::CollectReports(std::chrono::seconds patience, Overview& overview) const {
  std::vector<std::string> nodes;
  std::vector<v1::OverviewNode*> rows;
  for (v1::OverviewNode& row : *overview.mutable_nodes()) {
    if (row.state() != "up" && row.node() != reporter_.name()) continue;
    nodes.push_back(row.node());
    rows.push_back(&row);
  }
  const auto calls = cluster_.CallNodes(nodes, rpc::GetOverview, {}, patience);
  for (std::size_t i = 0; i < calls.size(); ++i) {
    v1::OverviewNode& row = *rows[i];
    if (!calls[i].outcome.done() || calls[i].response.nodes().empty()) {
      row.set_state("unreachable");
      AddMissing(row.node(), calls[i].outcome, overview);
      continue;
    }
    row.MergeFrom(calls[i].response.nodes(0));
    if (!row.report().serving()) {
      AddMissing(row.node(), {Outcome::Kind::kUnavailable, "the node has no serving lease"},
                 overview);
    }
  }
  // The rows of other nodes tell something even if no node has responded.
  return cluster_.is_standalone() ? calls.RequireAny() : Outcome();
}

Outcome OverviewService::CollectHistory(std::uint32_t duration_s, std::chrono::seconds patience,
                                        v1::GetHistoryResponse& response) const {
  v1::GetHistoryRequest request;
  request.set_duration_s(duration_s);
  const std::int64_t now_s = std::time(nullptr);
  const auto calls = cluster_.CallAll(rpc::GetHistory, request, patience);
  calls.AddMissing(response);
  // The nodes are sorted by name, so every node picks the same points.
  History merged;
  for (const auto& call : calls) {
    for (const v1::HistoryPoint& point : call.response.points()) merged.Add(point, now_s);
  }
  merged.Read(now_s, duration_s, response);
  return calls.listing;
}

}  // namespace tern::admin
