// The syntax of mosquitto.conf: lines, value types, includes, and which listener or bridge a line
// belongs to. Where Mosquitto 2.0 and 2.1 disagree, 2.0 is followed.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/mosquitto_host.h"
#include "broker/config/mosquitto_keys.h"

namespace tern::config {

// One line.
struct MosquittoOption {
  const MosquittoKey* key = nullptr;
  std::string written_key;
  std::string where;        // "mosquitto.conf:12"
  std::string text;         // a boolean is "true" or "false"; a choice is in lower case
  std::int64_t number = 0;  // of a number

  // "mosquitto.conf:12 (certfile)"
  [[nodiscard]] std::string origin() const { return where + " (" + written_key + ')'; }
};

// The lines of one listener or bridge, or the global ones.
struct MosquittoSection {
  std::vector<MosquittoOption> options;

  // The last line with that key, or null.
  [[nodiscard]] const MosquittoOption* Find(std::string_view key) const;
  [[nodiscard]] std::vector<const MosquittoOption*> FindAll(std::string_view key) const;
  [[nodiscard]] bool HasValue(std::string_view key, std::string_view text) const;
  [[nodiscard]] bool IsTrue(std::string_view key) const { return HasValue(key, "true"); }
};

struct MosquittoFile {
  MosquittoSection global;
  MosquittoSection default_listener;        // listener keys before a file's first `listener`
  std::vector<MosquittoSection> listeners;  // each begins with its `listener` line
  std::vector<MosquittoSection> bridges;    // each begins with its `connection` line
};

// Collects messages that name the line and the key as written.
class MosquittoReport {
 public:
  void AddProblem(const MosquittoOption& option, std::string_view sentence);
  // Only the first warning about each key is kept.
  void AddWarning(const MosquittoOption& option, std::string_view sentence);
  // Likewise.
  void AddNote(const MosquittoOption& option, std::string_view sentence);

  std::vector<std::string> problems;
  std::vector<std::string> warnings;
  std::vector<std::string> notes;

 private:
  std::set<std::string_view> warned_keys_;
  std::set<std::string_view> noted_keys_;
};

// Decides by the first line that is not a comment: `key value` is Mosquitto's, `key:` is YAML. The
// name decides if that line has no known key, or if there is none.
[[nodiscard]] bool IsMosquittoConfiguration(const std::filesystem::path& file,
                                            std::string_view bytes);

[[nodiscard]] MosquittoFile ParseMosquittoFile(const std::string& path, std::string_view bytes,
                                               const MosquittoHost& host, MosquittoReport& report);

// A decimal integer, which may be negative.
[[nodiscard]] std::optional<std::int64_t> ParseMosquittoNumber(std::string_view word);

}  // namespace tern::config
