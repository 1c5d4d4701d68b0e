#include "tools/ternctl/reload.h"

#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>

#include <set>
#include <string>

#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

// A reload deletes no data, so what a removed entry defined still exists.
std::string DescribeKeptDefinitions(const Json& change) {
  if (change.value("state", "") != "not_deleted") return {};
  std::string kind = change.at("key");
  kind.pop_back();
  const std::set<std::string> remaining = absl::StrSplit(change.value("after", ""), ',');
  const std::set<std::string> previous =
      absl::StrSplit(change.value("before", ""), ',', absl::SkipEmpty());
  std::string text;
  for (const std::string& name : previous) {
    if (remaining.contains(name)) continue;
    absl::StrAppend(&text, kind, " ", Printable(name),
                    " is removed from the configuration, but is not deleted; use ternctl ", kind,
                    " delete\n");
  }
  return text;
}

}  // namespace

Answer Reload(const AdminPort& port, Output output) {
  const Json reloaded = port.Ask("POST", "/config/reload", {}, Json::object());
  Answer answer;
  for (const Json& problem : reloaded.at("problems")) {
    answer.exit_code = kFailed;
    answer.problem += "ternctl: " + Printable(problem.get<std::string>()) + "\n";
  }
  for (const Json& warning : reloaded.value("warnings", Json::array())) {
    answer.problem += "ternctl: warning: " + Printable(warning.get<std::string>()) + "\n";
  }
  if (output == Output::kJson) {
    answer.output = reloaded.dump() + "\n";
    return answer;
  }
  const Json& changes = reloaded.at("changes");
  TextTable table({"KEY", "BEFORE", "AFTER", "IN_FORCE"});
  for (const Json& change : changes) {
    // Nodes before 0.9 send neither `state` nor `waiting`.
    std::string state = change.value("state", "in_force");
    if (state == "in_force" || state == "not_deleted") state = "yes";
    if (change.value("needs_restart", false)) state = "after a restart";
    table.Add(
        {change.value("key", ""), change.value("before", ""), change.value("after", ""), state});
  }
  if (!changes.empty()) answer.output = table.Take();
  for (const Json& change : changes) answer.output += DescribeKeptDefinitions(change);
  for (const Json& waiting : reloaded.value("waiting", Json::array())) {
    answer.output += Printable(waiting.get<std::string>()) + "\n";
  }
  if (answer.output.empty() && answer.exit_code == 0) {
    answer.output = "reloaded; no setting has changed\n";
  }
  return answer;
}

}  // namespace tern::ctl
