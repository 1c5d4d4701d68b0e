#include "tools/ternctl/overview_output.h"

#include <array>
#include <cstdio>
#include <vector>

#include "tools/ternctl/admin_commands.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

constexpr const char* kUnknownFigure = "unknown";

std::string FormatFigure(const Json& object, const char* field) {
  return object.contains(field) ? Shown(object.at(field)) : kUnknownFigure;
}

std::string FormatDecimal(double value, int decimals) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.*f", decimals, value);
  return text.data();
}

// "81/1024", in units of `unit_bytes`.
std::string FormatBytesOf(const Json& report, const char* part, const char* whole,
                          double unit_bytes, int decimals) {
  if (!report.contains(part) || !report.contains(whole)) return kUnknownFigure;
  const auto format = [&](const char* field) {
    return FormatDecimal(std::stod(report.at(field).get<std::string>()) / unit_bytes, decimals);
  };
  return format(part) + "/" + format(whole);
}

std::vector<std::string> FormatNodeRow(const Json& node) {
  constexpr double kMibBytes = 1 << 20;
  constexpr double kGibBytes = 1 << 30;
  const Json report = node.value("report", Json::object());
  const std::string version = node.value("version", "");
  const std::string shards_led = report.contains("led_shards")
                                     ? std::to_string(report.at("led_shards").size())
                                     : kUnknownFigure;
  return {
      node.value("node", ""),
      node.value("state", ""),
      version.empty() ? kUnknownFigure : version,
      FormatFigure(report.value("share", Json::object()), "connections"),
      FormatFigure(node, "replicas"),
      shards_led,
      report.contains("cpu")
          ? FormatDecimal(report.at("cpu").get<double>(), 2) + "/" + FormatFigure(report, "cpus")
          : kUnknownFigure,
      FormatBytesOf(report, "memory_bytes", "memory_budget_bytes", kMibBytes, 0),
      FormatBytesOf(report, "disk_free_bytes", "disk_total_bytes", kGibBytes, 1),
      shards_led,
  };
}

}  // namespace

std::string FormatOverview(const Json& overview) {
  const Json totals = overview.value("totals", Json::object());
  TextTable figures({"FIGURE", "TOTAL"});
  for (const char* field : {"connections", "durable_sessions", "ephemeral_sessions",
                            "subscriptions", "queued", "retained", "retained_bytes"}) {
    figures.Add({field, FormatFigure(totals, field)});
  }
  for (const char* field : {"shards", "shards_without_leader"}) {
    figures.Add({field, FormatFigure(overview, field)});
  }
  TextTable nodes({"NODE", "STATE", "VERSION", "CLIENTS", "REPLICAS", "LEADS", "CPU", "MEMORY_MIB",
                   "DISK_FREE_GIB", "SHARDS_LED"});
  for (const Json& node : overview.at("nodes")) nodes.Add(FormatNodeRow(node));
  std::string text = figures.Take() + "\n" + nodes.Take();
  if (const std::string problem = overview.value("quorum_problem", ""); !problem.empty()) {
    text += "\n" + Printable(problem) + "\n";
  }
  return text;
}

}  // namespace tern::ctl
