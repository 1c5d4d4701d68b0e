#include "broker/admin/handlers/rebalance_service.h"

#include <string>
#include <utility>
#include <vector>

#include "storage/base/log.h"
#include "ternmq/admin/v1/rebalance.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using ShedCalls = Replies<v1::ShedClientsRequest, v1::ShedClientsResponse>;

std::string DescribeAbsentNode(const std::string& node, const std::string& reason) {
  return "node " + node + " cannot take part in the rebalance: " + reason;
}

// Runs `method` on every node that is up, and returns the running or else the latest rebalance.
Outcome CollectRebalance(const Cluster& cluster,
                         rpc::Method<v1::RebalanceRequest, v1::Rebalance> method,
                         const v1::RebalanceRequest& request, v1::Rebalance& status) {
  status.set_state("idle");
  status.set_message("no rebalance is running");
  const auto calls = cluster.CallAll(method, request);
  const auto rank = [](const v1::Rebalance& run) {
    return std::pair(run.state() == "running", run.id());
  };
  for (const auto& call : calls) {
    if (rank(call.response) > rank(status)) status = call.response;
  }
  calls.AddMissing(status);
  return calls.listing;
}

Outcome StartRebalance(const Cluster& cluster, const v1::StartRebalanceRequest& options,
                       v1::Rebalance& status) {
  if (options.rate() > 10'000) return {Outcome::Kind::kInvalid, "rate: expected at most 10000"};
  if (options.reconnect_timeout_s() > 3600) {
    return {Outcome::Kind::kInvalid, "reconnect_timeout_s: expected at most 3600"};
  }
  if (cluster.is_standalone()) {
    status.set_state("done");
    status.set_message("a standalone node has nothing to balance");
    return {};
  }
  Outcome outcome = CollectRebalance(cluster, rpc::GetRebalance, {}, status);
  if (!outcome.done() || status.state() == "running") return outcome;
  if (!status.missing().empty()) {
    return {Outcome::Kind::kUnavailable,
            DescribeAbsentNode(status.missing(0).node(), status.missing(0).reason())};
  }
  v1::CoordinateRebalanceRequest request;
  request.set_id(status.id() + 1);
  *request.mutable_options() = options;
  status.Clear();
  // Every node chooses the same coordinator, so simultaneous requests start one run.
  std::vector<std::string> up;
  if (Outcome listing = cluster.ListUp(up); !listing.done()) return listing;
  return cluster.CallNode(up.empty() ? cluster.self() : up.front(), rpc::CoordinateRebalance,
                          request, status);
}

// Without a count, it only asks for the node's load.
v1::ShedClientsRequest MakeShedRequest(std::chrono::steady_clock::time_point start,
                                       std::uint32_t count = 0) {
  const auto age_ms = (std::chrono::steady_clock::now() - start) / std::chrono::milliseconds(1);
  v1::ShedClientsRequest request;
  request.set_age_ms_min(static_cast<std::uint64_t>(age_ms));
  request.set_count(count);
  return request;
}

// Empty if all have succeeded.
std::string DescribeShedFailure(const ShedCalls& calls) {
  const auto* const failed = calls.FindFailure();
  return failed == nullptr ? calls.listing.sentence()
                           : DescribeAbsentNode(failed->node, failed->outcome.sentence());
}

void LogRebalanceEnd(const RebalancePlanner& planner) {
  if (planner.state() == RebalancePlanner::State::kDone) {
    log::Info("client rebalance done", {{"disconnected", planner.disconnected()}});
  } else {
    log::Warn("client rebalance stopped",
              {{"disconnected", planner.disconnected()}, {"reason", planner.message()}});
  }
}

}  // namespace

RebalanceService::RebalanceService(Cluster& cluster) : cluster_(cluster) {
  const auto report = [this](bool stops) {
    return [this, stops](const auto&, auto& status) {
      const std::scoped_lock lock(mutex_);
      if (stops && is_running()) {
        run_->planner.Stop("an operator stopped the rebalance");
        LogRebalanceEnd(run_->planner);
      }
      Report(status);
      return Outcome();
    };
  };
  cluster.Add(rpc::StartRebalance, nullptr, StartRebalance);
  cluster.Add(rpc::GetRebalance, report(/*stops=*/false), CollectRebalance);
  cluster.Add(rpc::StopRebalance, report(/*stops=*/true), CollectRebalance);
  cluster.Add(rpc::CoordinateRebalance, [this](const auto& request, auto& status) {
    const std::scoped_lock lock(mutex_);
    if (!is_running()) Start(request);
    Report(status);
    return Outcome();
  });
}

void RebalanceService::Start(const v1::CoordinateRebalanceRequest& request) {
  RebalancePlanner::Options options;
  if (request.options().rate() != 0) options.rate = request.options().rate();
  if (request.options().reconnect_timeout_s() != 0) {
    options.reconnect_timeout = std::chrono::seconds(request.options().reconnect_timeout_s());
  }
  run_ = std::make_shared<Run>(
      Run{request.id(), std::chrono::steady_clock::now(), RebalancePlanner(options)});
  log::Info("client rebalance started", {{"rate", options.rate}});
}

void RebalanceService::Report(v1::Rebalance& status) const {
  if (run_ == nullptr) return;
  const RebalancePlanner& planner = run_->planner;
  const char* const end = planner.state() == RebalancePlanner::State::kDone ? "done" : "stopped";
  status.set_id(run_->id);
  status.set_state(planner.is_running() ? "running" : end);
  status.set_message(planner.message());
  status.set_disconnected(planner.disconnected());
  status.set_surplus(planner.CountSurplus());
  for (const RebalancePlanner::NodeLoad& load : planner.nodes()) {
    v1::RebalanceNode& node = *status.add_nodes();
    node.set_node(load.name);
    node.set_clients(load.clients);
  }
}

void RebalanceService::Poll() {
  std::unique_lock lock(mutex_);
  if (!is_running()) return;
  const std::shared_ptr<Run> run = run_;
  RebalancePlanner& planner = run->planner;
  lock.unlock();
  std::vector<RebalancePlanner::NodeLoad> loads;
  const ShedCalls counted = cluster_.CallAll(rpc::ShedClients, MakeShedRequest(run->start));
  for (const auto& [node, request, load, outcome] : counted) {
    if (load.serving()) loads.push_back({node, load.clients(), load.movable()});
  }
  std::string failure = DescribeShedFailure(counted);
  lock.lock();
  if (!planner.is_running()) return;
  if (!failure.empty()) planner.Stop(failure);
  const auto elapsed = std::chrono::steady_clock::now() - run->start;
  const std::vector<std::uint32_t> counts =
      planner.Step(std::chrono::duration_cast<std::chrono::milliseconds>(elapsed), loads);
  if (!planner.is_running()) return LogRebalanceEnd(planner);
  lock.unlock();
  ShedCalls calls;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    if (counts[i] != 0) calls.push_back({loads[i].name, MakeShedRequest(run->start, counts[i])});
  }
  cluster_.CallEach(rpc::ShedClients, calls);
  failure = DescribeShedFailure(calls);
  lock.lock();
  for (const auto& call : calls) planner.RecordDisconnected(call.response.disconnected());
  if (failure.empty() || !planner.is_running()) return;
  planner.Stop(failure);
  LogRebalanceEnd(planner);
}

}  // namespace tern::admin
