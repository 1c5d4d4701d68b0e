// What every source of configuration is turned into: a list of "this key gets this text".
//
// The readers know their syntax and nothing of the keys; Apply() (apply.h) knows the keys and
// nothing of the syntax. A reader that cannot read says so as a problem.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/load.h"

namespace tern::config {

struct Assignment {
  enum class Kind : std::uint8_t {
    kScalar,   // text
    kList,     // items; empty for a list of maps, whose entries follow as key[0].x, key[1].x, ...
    kSection,  // a map; its keys follow
    kNothing   // a key with no value behind it
  };

  std::string key;  // "mqtt.max_inflight", "listeners[0].bind"
  Kind kind = Kind::kScalar;
  std::string text;
  std::vector<std::string> items;
  std::string where;  // "ternmq.yaml:12"
  std::filesystem::path
      folder{};  // relative paths are relative to it; empty: the working directory
};

// The complete sentence for somebody who has to find the place and put it right.
[[nodiscard]] inline std::string Problem(std::string_view where, std::string_view key,
                                         std::string_view sentence) {
  std::string text(where);
  if (!key.empty()) text.append(": ").append(key);
  return text.append(": ").append(sentence);
}

// The origin of a listener that the command line opens.
inline constexpr const char* kPortOption = "--port";
inline constexpr std::string_view kPortOptionIgnored =
    "--port has no effect, because this file defines a listener";

// Web pages and word processors put it into text that is copied from them.
inline constexpr std::string_view kNoBreakSpace = "\xC2\xA0";
inline constexpr std::string_view kNoBreakSpaceAdvice =
    "the line has a no-break space (U+00A0); replace it with an ordinary space";

// Escapes control characters and no-break spaces, which messages may quote from their source.
void MakeOneLineEach(std::vector<std::string>& sentences);

// Reads up to 1 MiB. On failure, `problem` is a sentence without the path.
[[nodiscard]] std::optional<std::string> ReadConfigurationFile(const std::filesystem::path& file,
                                                               std::string& problem);

// Each appends to both lists. Keys come in the order of the source.
void ReadYamlText(const std::filesystem::path& file, const std::string& text,
                  std::vector<Assignment>& assignments, std::vector<std::string>& problems);
void ReadEnvironment(const Variables& environment, std::vector<Assignment>& assignments,
                     std::vector<std::string>& problems);
void ReadSets(const std::vector<std::string>& sets, std::vector<Assignment>& assignments,
              std::vector<std::string>& problems);

// For a file that has problems: names the first no-break space that stands in place of syntax.
void ReportYamlNoBreakSpace(const std::filesystem::path& file, std::string_view bytes,
                            std::vector<std::string>& problems);

// `key` gets a value in YAML syntax that is not in a file: "[{bind: ...}]" or a plain text.
void ReadYamlValue(std::string_view key, const std::string& value, const std::string& where,
                   std::vector<Assignment>& assignments, std::vector<std::string>& problems);

}  // namespace tern::config
