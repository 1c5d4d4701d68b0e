#include "tools/ternctl/member_commands.h"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <thread>
#include <vector>

#include "tools/ternctl/fault_tolerance.h"
#include "tools/ternctl/progress.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

constexpr long kStandaloneStatus = 409;
// Twice the time in which a drained node disconnects its clients.
constexpr auto kDrainTimeout = std::chrono::seconds(60);
constexpr auto kDrainPollInterval = std::chrono::milliseconds(500);

std::string ChangeNodeMode(const AdminPort& port, const std::string& node, const char* action,
                           const char* confirmation, Output output, const Json& body = nullptr) {
  const Json answer =
      port.Ask("POST", std::string("/cluster/members/{name}/") + action, {{"name", node}}, body);
  return (output == Output::kJson ? answer.dump() : confirmation + Printable(node)) + "\n";
}

// The factor in force may differ from the configured one. A proxy may not expose /metrics.
std::size_t GetReplicationFactor(const AdminPort& port) {
  const double in_force = port.ReadMetric("ternmq_replication_factor").value_or(0);
  if (in_force >= 1) return static_cast<std::size_t>(in_force);
  const Json config = port.Ask("GET", "/config", {{"prefix", "cluster.replication_factor"}});
  return std::stoul(config.at("settings").at(0).at("value").get<std::string>());
}

std::vector<HealthyNode> ListHealthyNodes(const AdminPort& port) {
  const Json answer = port.Ask("GET", "/cluster/members", {});
  // Without a quorum, a node that is listed as down may only be unreachable from here.
  const std::string problem = answer.value("quorum_problem", "");
  if (!problem.empty()) throw std::runtime_error(Printable(problem));
  std::vector<HealthyNode> nodes;
  for (const Json& member : answer.at("members")) {
    if (member.value("state", "") != "up" || member.value("duty", "") == "leaving") continue;
    nodes.push_back({member.value("name", ""), member.value("zone", ""),
                     member.value("role", "") == "arbiter"});
  }
  return nodes;
}

// What is left on the node; empty once there is nothing to wait for.
std::string DescribeDrain(const AdminPort& port, const MemberArguments& arguments) {
  const std::string& name = arguments.node;
  Json status;
  try {
    status = port.Ask("GET", "/cluster/status", {});
  } catch (const std::runtime_error& error) {
    return std::string("state unknown: ") + error.what();
  }
  for (const Json& missing : status.value("missing", Json::array())) {
    if (missing.value("node", "") == name) return "state unknown: the node does not respond";
  }
  for (const Json& node : status.at("nodes")) {
    if (node.value("node", "") != name) continue;
    if (node.value("state", "") != "up") return {};
    const std::uint32_t clients = node.value("connections", 0U);
    const auto can_lead = [&name](const Json& other) {
      return other.value("node", "") != name && other.value("state", "") == "up" &&
             other.value("not_ready", "").empty();
    };
    // The last serving node has nobody to hand its leadership to.
    const bool is_last = arguments.force && std::ranges::none_of(status.at("nodes"), can_lead);
    const bool leads = node.value("leads", false) && !is_last;
    if (clients == 0 && !leads) return {};
    return std::to_string(clients) + (clients == 1 ? " client left" : " clients left") +
           (leads ? ", still a leader" : "");
  }
  return "state unknown: the node is not listed";
}

// Returns what is left at the timeout.
std::string AwaitDrain(const AdminPort& port, const MemberArguments& arguments) {
  Progress progress;
  const auto deadline = std::chrono::steady_clock::now() + kDrainTimeout;
  for (;; std::this_thread::sleep_for(kDrainPollInterval)) {
    std::string left = DescribeDrain(port, arguments);
    if (left.empty() || std::chrono::steady_clock::now() > deadline) return left;
    progress.Update(
        [&] { return Printable(arguments.node) + ": " + left + " (Ctrl-C stops waiting)"; });
  }
}

}  // namespace

Json ListMembers(const AdminPort& port) {
  try {
    return port.Ask("GET", "/cluster/members", {});
  } catch (const Refusal& refusal) {
    if (refusal.status() != kStandaloneStatus) throw;
  }
  const Json status = port.Ask("GET", "/cluster/status", {});
  const Json member = {{"name", status.at("nodes").at(0).at("node")},
                       {"address", ""},
                       {"state", "up"},
                       {"leads", true},
                       {"answers", true},
                       {"keeps", true},
                       {"duty", "full"},
                       {"role", "server"}};
  return {{"members", Json::array({member})}};
}

Answer DrainMember(const AdminPort& port, const MemberArguments& arguments, Output output) {
  const Json body = arguments.force ? Json{{"force", true}} : Json();
  std::cout << ChangeNodeMode(port, arguments.node, "drain", "draining ", output, body)
            << std::flush;
  if (!arguments.wait.value_or(Progress::IsTerminal())) return {};
  const std::string left = AwaitDrain(port, arguments);
  const std::string name = Printable(arguments.node);
  if (left.empty()) return {0, {}, Progress::IsTerminal() ? name + " is drained\n" : ""};
  // Without --wait, the exit code only tells that the drain has started.
  return {arguments.wait.has_value() ? kFailed : 0,
          {},
          "ternctl: " + name + " is still draining after 60 s (" + left +
              "); follow it with ternctl cluster status\n"};
}

Answer RemoveMember(const AdminPort& port, const MemberArguments& arguments, Output output) {
  if (!arguments.force) {
    const std::vector<HealthyNode> nodes = ListHealthyNodes(port);
    const std::string loss =
        DescribeToleranceLoss(nodes, arguments.node, GetReplicationFactor(port));
    if (!loss.empty()) {
      return Failure("removing " + Printable(arguments.node) + " would reduce fault tolerance: " +
                     loss + "; add a node first, or pass --force");
    }
  }
  return {0, ChangeNodeMode(port, arguments.node, "leave", "leaving: ", output), {}};
}

}  // namespace tern::ctl
