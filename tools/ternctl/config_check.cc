#include "tools/ternctl/config_check.h"

#include <nlohmann/json.hpp>

#include "broker/admin/handlers/dynamic_security.h"
#include "broker/config/convert.h"
#include "broker/config/load.h"
#include "broker/node/configured_files.h"

namespace tern::ctl {

Answer CheckConfiguration(const std::string& file, const std::vector<std::string>& sets,
                          Output output) {
  config::Sources sources;
  if (!file.empty()) sources.file = file;
  sources.sets = sets;
  sources.environment = config::ProcessEnvironment();
  config::Loaded loaded = config::Load(sources);
  // The files that it names are looked at only where their names can be trusted.
  if (loaded.ok() && node::LoadConfiguredFiles(loaded) != nullptr) {
    admin::CheckDynamicSecurity(loaded, true);
  }
  Answer answer;
  answer.exit_code = loaded.ok() ? 0 : kFailed;
  if (output == Output::kJson) {
    nlohmann::ordered_json json;
    json["ok"] = loaded.ok();
    json["problems"] = loaded.problems;
    json["warnings"] = loaded.warnings;
    answer.output = json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
    return answer;
  }
  for (const std::string& problem : loaded.problems) answer.problem += problem + "\n";
  for (const std::string& warning : loaded.warnings) answer.output += "warning: " + warning + "\n";
  for (const std::string& note : loaded.notes) answer.output += "note: " + note + "\n";
  if (loaded.ok()) answer.output += "the configuration is valid\n";
  return answer;
}

Answer ConvertConfiguration(const std::string& file, Output output) {
  const config::Converted converted = config::ConvertMosquittoFile(file);
  Answer answer;
  answer.exit_code = converted.problems.empty() ? 0 : kFailed;
  if (output == Output::kJson) {
    nlohmann::ordered_json json;
    json["ok"] = converted.problems.empty();
    json["problems"] = converted.problems;
    json["warnings"] = converted.warnings;
    json["yaml"] = converted.yaml;
    answer.output = json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
    return answer;
  }
  for (const std::string& problem : converted.problems) answer.problem += problem + "\n";
  for (const std::string& warning : converted.warnings) {
    answer.problem += "warning: " + warning + "\n";
  }
  answer.output = converted.yaml;
  return answer;
}

}  // namespace tern::ctl
