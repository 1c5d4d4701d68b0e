#include "broker/config/load.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/config/apply.h"
#include "broker/config/bridge_check.h"
#include "broker/config/check.h"
#include "broker/config/hook_check.h"
#include "broker/config/mosquitto_file.h"
#include "broker/config/mosquitto_source.h"
#include "broker/config/sink_check.h"
#include "broker/config/stream_check.h"
#include "broker/config/tenant_check.h"

namespace tern::config {
namespace {

// As in Mosquitto, -p only replaces the listener that a file without listeners gets.
void AssignPortOptions(const std::vector<std::uint16_t>& ports, std::vector<Assignment>& file,
                       Loaded& loaded) {
  if (ports.empty()) return;
  const auto listener = std::ranges::find_if(
      file, [](const Assignment& assignment) { return assignment.key.starts_with("listeners"); });
  if (listener != file.end()) {
    loaded.warnings.push_back(Problem(listener->where, "", kPortOptionIgnored));
    return;
  }
  file.push_back({"listeners", Assignment::Kind::kList, "", {}, kPortOption});
  for (std::size_t i = 0; i < ports.size(); ++i) {
    file.push_back({"listeners[" + std::to_string(i) + "].bind",
                    Assignment::Kind::kScalar,
                    "127.0.0.1:" + std::to_string(ports[i]),
                    {},
                    kPortOption});
  }
}

}  // namespace

// Sentences quote what they are about: a value with a line end in it, or the character that the
// YAML library did not like.
void MakeOneLineEach(std::vector<std::string>& sentences) {
  constexpr std::string_view kHex = "0123456789abcdef";
  for (std::string& sentence : sentences) {
    std::string line;
    for (const char c : sentence) {
      const auto byte = static_cast<unsigned char>(c);
      if (byte < 0x20 || byte == 0x7F) {
        line.append("\\x").append({kHex[byte >> 4U], kHex[byte & 0xFU]});
      } else {
        line += c;
      }
      if (line.ends_with(kNoBreakSpace)) line.replace(line.size() - 2, 2, "\\u00a0");
    }
    sentence = std::move(line);
  }
}

Loaded Load(const Sources& sources) {
  Loaded loaded;
  std::vector<Assignment> file, environment, sets;
  MosquittoSource mosquitto;
  if (sources.file) {
    const std::filesystem::path& path = *sources.file;
    std::string problem;
    const std::optional<std::string> text = ReadConfigurationFile(path, problem);
    if (!text) {
      loaded.problems.push_back(Problem(path.string(), "", problem));
    } else if (IsMosquittoConfiguration(path, *text)) {
      MosquittoHost host = InspectMosquittoHost();
      host.local_ports = sources.ports;
      mosquitto = ReadMosquittoSource(path.string(), *text, host, loaded);
      Apply(mosquitto.assignments, loaded);
    } else {
      ReadYamlText(path, *text, file, loaded.problems);
      AssignPortOptions(sources.ports, file, loaded);
      Apply(file, loaded);
      if (!loaded.ok()) ReportYamlNoBreakSpace(path, *text, loaded.problems);
    }
  } else {
    AssignPortOptions(sources.ports, file, loaded);
    Apply(file, loaded);
  }
  ReadEnvironment(sources.environment, environment, loaded.problems);
  ReadSets(sources.sets, sets, loaded.problems);
  Apply(environment, loaded);
  Apply(sets, loaded);
  FinishMosquittoSource(mosquitto, loaded);
  FinishAndCheckHooks(loaded);  // first: it finds out whether a hook authenticates
  FinishAndCheck(loaded, sources.file.has_value());
  FinishAndCheckTenants(loaded);
  FinishAndCheckBridges(loaded);
  CheckSinks(loaded);
  CheckStreams(loaded);
  MakeOneLineEach(loaded.problems);
  MakeOneLineEach(loaded.warnings);
  MakeOneLineEach(loaded.notes);
  return loaded;
}

}  // namespace tern::config
