#include "tools/ternctl/rebalance.h"

#include <chrono>
#include <iostream>
#include <thread>
#include <utility>

#include "tools/ternctl/progress.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

constexpr const char* kRebalancePath = "/cluster/rebalance";
constexpr auto kRebalancePollInterval = std::chrono::milliseconds(500);
constexpr auto kRebalanceLostAfter = std::chrono::seconds(10);

std::string DescribeRebalance(const Json& run) {
  std::string text = run.value("state", "") + ": " + run.value("message", "");
  if (run.at("nodes").empty()) return Printable(text);
  text +=
      " (" + run.at("disconnected").dump() + " disconnected, surplus " + run.at("surplus").dump();
  for (const Json& node : run.at("nodes")) {
    text += ", " + node.value("node", "") + " has " + node.at("clients").dump();
  }
  return Printable(text + ")");
}

// Rides out a short outage. Throws std::runtime_error if no node knows the run any more.
Json PollRebalance(const AdminPort& port, const Json& id) {
  const auto deadline = std::chrono::steady_clock::now() + kRebalanceLostAfter;
  std::string failure;
  do {
    std::this_thread::sleep_for(kRebalancePollInterval);
    try {
      Json run = port.Ask("GET", kRebalancePath, {});
      if (run.at("id") >= id) return run;
      failure = "the node that coordinated it has stopped or cannot be reached";
    } catch (const std::runtime_error& error) {
      failure = error.what();
    }
  } while (std::chrono::steady_clock::now() < deadline);
  throw std::runtime_error("cannot follow the rebalance: " + failure + "; run the command again");
}

Json AwaitRebalance(const AdminPort& port, Json run) {
  Progress progress;
  for (std::string shown; run.at("state") == "running"; run = PollRebalance(port, run.at("id"))) {
    const std::string line = DescribeRebalance(run);
    progress.Update([&line] { return line + " (Ctrl-C stops waiting)"; });
    if (!Progress::IsTerminal() && std::exchange(shown, line) != line) std::cerr << line << '\n';
  }
  return run;
}

Answer ShowRebalance(const Json& run, Output output) {
  Answer answer{0, (output == Output::kJson ? run.dump() : DescribeRebalance(run)) + "\n", {}};
  for (const Json& missing : run.at("missing")) {
    answer.problem += "ternctl: node " +
                      Printable(missing.value("node", "") + ": " + missing.value("reason", "")) +
                      "\n";
  }
  return answer;
}

}  // namespace

Answer Rebalance(const AdminPort& port, const RebalanceArguments& arguments, Output output) {
  if (arguments.status || arguments.stop) {
    Answer answer =
        ShowRebalance(port.Ask(arguments.stop ? "DELETE" : "GET", kRebalancePath, {}), output);
    if (!answer.problem.empty()) answer.exit_code = kFailed;
    return answer;
  }
  Json run =
      port.Ask("POST", kRebalancePath, {},
               {{"rate", arguments.rate}, {"reconnect_timeout_s", arguments.reconnect_timeout_s}});
  if (arguments.wait.value_or(Progress::IsTerminal())) run = AwaitRebalance(port, std::move(run));
  Answer answer = ShowRebalance(run, output);
  if (run.at("state") == "stopped") {
    answer.exit_code = kFailed;
    answer.problem += "ternctl: " + Printable(run.value("message", "")) + "\n";
  }
  return answer;
}

}  // namespace tern::ctl
