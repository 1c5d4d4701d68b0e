#include "tools/ternctl/trace.h"

#include <signal.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <thread>

#include "tools/ternctl/admin_commands.h"
#include "tools/ternctl/member_commands.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

constexpr auto kLookInterval = std::chrono::milliseconds(200);

volatile sig_atomic_t stopped = 0;

void StopOnSignals() {
  struct sigaction action {};
  action.sa_handler = [](int) { stopped = 1; };
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
}

// "qos 1, 12 bytes, packet 7": what of it says something about this step.
std::string Details(const Json& event) {
  std::string text;
  const auto add = [&text](const std::string& words) {
    text.append(text.empty() ? "" : ", ").append(words);
  };
  const std::string reason = event.value("reason", "");
  const std::uint32_t filters = event.value("filters", 0U);
  if (!reason.empty()) add(reason);
  if (filters != 0) add(std::to_string(filters) + (filters == 1 ? " filter" : " filters"));
  add("qos " + std::to_string(event.value("qos", 0U)));
  add(std::to_string(event.value("payload_bytes", 0U)) + " bytes");
  if (event.value("packet_id", 0U) != 0) add("packet " + event["packet_id"].dump());
  if (event.value("retain", false)) add("retain");
  if (event.value("duplicate", false)) add("dup");
  return text;
}

std::vector<std::string> Cells(const Json& event) {
  std::string step = event.value("step", "");
  for (char& letter : step) letter = static_cast<char>(letter | 0x20);
  // "2024-05-01T12:00:00.123456Z": the date is no news.
  const std::string time = event.value("time", "");
  const std::size_t begin = time.find('T');
  const std::string clock = begin == std::string::npos ? time : time.substr(begin + 1, 15);
  return {clock,
          event.value("node", ""),
          step,
          event.value("client_id", ""),
          event.value("topic", ""),
          Details(event)};
}

// The titles are written before the first event is known.
std::vector<std::size_t> ChooseTraceWidths(const AdminPort& port, const TraceArguments& arguments) {
  std::size_t node = std::string_view("NODE").size();
  try {
    const Json members = ListMembers(port);
    for (const Json& member : members.at("members")) {
      node = std::max(node, member.value("name", "").size());
    }
  } catch (const Refusal&) {
    node = 16;  // Nodes cannot be listed within a tenant.
  }
  return {std::string_view("12:00:00.123456").size(),
          node,
          std::string_view("acknowledged").size(),
          std::max<std::size_t>(24, arguments.client_id.size()),
          std::max<std::size_t>(32, arguments.filter.size()),
          0};
}

}  // namespace

Answer FollowTrace(const AdminPort& port, const TraceArguments& arguments, Output output) {
  StopOnSignals();
  TextTable table({"TIME", "NODE", "STEP", "CLIENT", "TOPIC", "DETAILS"});
  if (output == Output::kTable) table.FixWidths(ChooseTraceWidths(port, arguments));
  const Json trace = port.Ask("POST", "/traces", {},
                              {{"client_id", arguments.client_id},
                               {"filter", arguments.filter},
                               {"duration_s", arguments.duration_s},
                               {"events_max", arguments.events_max}});
  const std::string trace_id = trace.at("trace_id");
  std::cerr << ShowMissing(trace.value("missing", Json::array()));
  std::string cursor;
  for (bool ended = false; !ended && stopped == 0 && std::cout;) {
    const Json seen =
        port.Ask("GET", "/traces/{trace_id}", {{"trace_id", trace_id}, {"cursor", cursor}});
    for (const Json& event : seen.at("events")) {
      if (output == Output::kJson) {
        std::cout << event.dump() << '\n';
      } else {
        table.Add(Cells(event));
      }
    }
    if (output == Output::kTable) std::cout << table.Take();
    std::cout << std::flush;
    ended = seen.value("ended", false);
    cursor = seen.at("next");
    if (!ended && seen.at("events").empty()) std::this_thread::sleep_for(kLookInterval);
  }
  static_cast<void>(port.Ask("DELETE", "/traces/{trace_id}", {{"trace_id", trace_id}}));
  return {};
}

}  // namespace tern::ctl
