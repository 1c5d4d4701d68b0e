#include "broker/config/load.h"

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

namespace tern::config {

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
      mosquitto = ReadMosquittoSource(path.string(), *text, InspectMosquittoHost(), loaded);
    } else {
      ReadYamlText(path, *text, file, loaded.problems);
    }
  }
  ReadEnvironment(sources.environment, environment, loaded.problems);
  ReadSets(sources.sets, sets, loaded.problems);
  Apply(file, loaded);
  Apply(mosquitto.assignments, loaded);
  Apply(environment, loaded);
  Apply(sets, loaded);
  CheckMosquittoPaths(mosquitto, loaded);
  FinishAndCheckHooks(loaded);  // first: it finds out whether a hook authenticates
  FinishAndCheck(loaded, sources.file.has_value());
  FinishAndCheckBridges(loaded);
  MakeOneLineEach(loaded.problems);
  MakeOneLineEach(loaded.warnings);
  return loaded;
}

}  // namespace tern::config
