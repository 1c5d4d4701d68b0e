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
  if (changes.empty()) {
    if (answer.exit_code == 0) answer.output = "reloaded; no setting has changed\n";
    return answer;
  }
  TextTable table({"KEY", "BEFORE", "AFTER", "IN_FORCE"});
  for (const Json& change : changes) {
    const bool waits = change.value("needs_restart", false);
    table.Add({change.value("key", ""), change.value("before", ""), change.value("after", ""),
               waits ? "after a restart" : "yes"});
  }
  answer.output = table.Take();
  return answer;
}

}  // namespace tern::ctl
