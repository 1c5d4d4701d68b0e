#include "tools/ternctl/reload.h"

#include "tools/ternctl/text_table.h"

namespace tern::ctl {

Answer Reload(const AdminPort& port, Output output) {
  const Json reloaded = port.Ask("POST", "/config/reload", {}, Json::object());
  Answer answer;
  for (const Json& problem : reloaded.at("problems")) {
    answer.exit_code = kFailed;
    answer.problem += "ternctl: " + Printable(problem.get<std::string>()) + "\n";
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
    if (state == "in_force") state = "yes";
    if (change.value("needs_restart", false)) state = "after a restart";
    table.Add(
        {change.value("key", ""), change.value("before", ""), change.value("after", ""), state});
  }
  if (!changes.empty()) answer.output = table.Take();
  for (const Json& waiting : reloaded.value("waiting", Json::array())) {
    answer.output += Printable(waiting.get<std::string>()) + "\n";
  }
  if (answer.output.empty() && answer.exit_code == 0) {
    answer.output = "reloaded; no setting has changed\n";
  }
  return answer;
}

}  // namespace tern::ctl
