#include "broker/admin/handlers/rebalance_service.h"

#include <string>
#include <utility>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "storage/base/log.h"
#include "ternmq/admin/v1/rebalance.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using ShedCall = Nodes::Errand<v1::ShedClientsRequest, v1::ShedClientsResponse>;

std::string DescribeAbsentNode(const std::string& node, const std::string& reason) {
  return "node " + node + " cannot take part in the rebalance: " + reason;
}

// Runs `method` on every node that is up, and returns the running or else the latest rebalance.
Outcome CollectRebalance(Nodes* nodes, const char* method, v1::Rebalance& status) {
  status.set_state("idle");
  status.set_message("no rebalance is running");
  if (nodes == nullptr) return {};
  const auto members = nodes->Up();
  if (!members) return TooSlow();
  std::vector<Nodes::Errand<v1::RebalanceRequest, v1::Rebalance>> calls;
  for (const Nodes::Place& member : *members) calls.push_back({member.name, {}});
  nodes->Run(method, calls);
  const auto rank = [](const v1::Rebalance& run) {
    return std::pair(run.state() == "running", run.id());
  };
  for (const auto& call : calls) {
    if (rank(call.answer) > rank(status)) status = call.answer;
  }
  for (const auto& call : calls) {
    if (!call.outcome.done()) AddMissing(call.node, call.outcome, status);
  }
  return {};
}

Outcome StartRebalance(Nodes* nodes, const v1::StartRebalanceRequest& options,
                       v1::Rebalance& status) {
  if (options.rate() > 10'000) return {Outcome::Kind::kInvalid, "rate: expected at most 10000"};
  if (options.reconnect_timeout_s() > 3600) {
    return {Outcome::Kind::kInvalid, "reconnect_timeout_s: expected at most 3600"};
  }
  if (nodes == nullptr) {
    status.set_state("done");
    status.set_message("a standalone node has nothing to balance");
    return {};
  }
  Outcome outcome = CollectRebalance(nodes, "GetRebalance", status);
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
  const auto members = nodes->Up();
  if (!members || members->empty()) return TooSlow();
  return nodes->RunOn(members->front().name, "CoordinateRebalance", request, status);
}

// Returns the first failure, or nothing.
std::string RunShedCalls(Nodes& nodes, std::chrono::steady_clock::time_point start,
                         std::vector<ShedCall>& calls) {
  const auto age_ms = (std::chrono::steady_clock::now() - start) / std::chrono::milliseconds(1);
  for (ShedCall& call : calls) call.request.set_age_ms_min(static_cast<std::uint64_t>(age_ms));
  nodes.Run("ShedClients", calls);
  for (const ShedCall& call : calls) {
    if (!call.outcome.done()) return DescribeAbsentNode(call.node, call.outcome.sentence());
  }
  return {};
}

// Likewise.
std::string ReadNodeLoads(Nodes& nodes, std::chrono::steady_clock::time_point start,
                          std::vector<RebalancePlanner::NodeLoad>& loads) {
  const auto members = nodes.Up();
  if (!members) return TooSlow().sentence();
  std::vector<ShedCall> calls;
  for (const Nodes::Place& member : *members) calls.push_back({member.name, {}});
  std::string failure = RunShedCalls(nodes, start, calls);
  for (const ShedCall& call : calls) {
    if (!call.answer.serving()) continue;
    loads.push_back({call.node, call.answer.clients(), call.answer.movable()});
  }
  return failure;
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

void AddRebalanceCalls(Nodes* nodes, CallTable& table) {
  table.Describe(*v1::Rebalance::descriptor()->file());
  table.Add<v1::StartRebalanceRequest, v1::Rebalance>(
      "StartRebalance", [nodes](const auto& request, auto& status) {
        return StartRebalance(nodes, request, status);
      });
  for (const char* method : {"GetRebalance", "StopRebalance"}) {
    table.Add<v1::RebalanceRequest, v1::Rebalance>(method,
                                                   [nodes, method](const auto&, auto& status) {
                                                     return CollectRebalance(nodes, method, status);
                                                   });
  }
}

void RebalanceService::AddNodeCalls(CallTable& table) {
  AddRebalanceCalls(nullptr, table);
  table.DescribeInternal(*v1::Rebalance::descriptor()->file(), "NodeRebalancing");
  table.Add<v1::CoordinateRebalanceRequest, v1::Rebalance>(
      "CoordinateRebalance", [this](const auto& request, auto& status) {
        const std::scoped_lock lock(mutex_);
        if (!is_running()) Start(request);
        Report(status);
        return Outcome();
      });
  for (const bool stops : {false, true}) {
    table.Add<v1::RebalanceRequest, v1::Rebalance>(
        stops ? "StopRebalance" : "GetRebalance", [this, stops](const auto&, auto& status) {
          const std::scoped_lock lock(mutex_);
          if (stops && is_running()) {
            run_->planner.Stop("an operator stopped the rebalance");
            LogRebalanceEnd(run_->planner);
          }
          Report(status);
          return Outcome();
        });
  }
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

void RebalanceService::Poll(Nodes& nodes) {
  std::unique_lock lock(mutex_);
  if (!is_running()) return;
  const std::shared_ptr<Run> run = run_;
  RebalancePlanner& planner = run->planner;
  lock.unlock();
  std::vector<RebalancePlanner::NodeLoad> loads;
  std::string failure = ReadNodeLoads(nodes, run->start, loads);
  lock.lock();
  if (!planner.is_running()) return;
  if (!failure.empty()) planner.Stop(failure);
  const auto elapsed = std::chrono::steady_clock::now() - run->start;
  const std::vector<std::uint32_t> counts =
      planner.Step(std::chrono::duration_cast<std::chrono::milliseconds>(elapsed), loads);
  if (!planner.is_running()) return LogRebalanceEnd(planner);
  lock.unlock();
  std::vector<ShedCall> calls;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    if (counts[i] == 0) continue;
    calls.push_back({loads[i].name, {}});
    calls.back().request.set_count(counts[i]);
  }
  failure = RunShedCalls(nodes, run->start, calls);
  lock.lock();
  for (const ShedCall& call : calls) planner.RecordDisconnected(call.answer.disconnected());
  if (failure.empty() || !planner.is_running()) return;
  planner.Stop(failure);
  LogRebalanceEnd(planner);
}

}  // namespace tern::admin
