// From file, environment and command line to checked Settings: where a configuration enters.
//
//   config::Loaded loaded = config::Load({.file = path, .sets = sets, .environment = variables});
//   if (!loaded.ok()) { print loaded.problems; exit 2; }
//
// Sources, each overriding the one before: defaults, the file (YAML or mosquitto.conf), variables
// (cluster.expect is TERNMQ_CLUSTER__EXPECT, listeners[0].bind is TERNMQ_LISTENERS__0__BIND), --set
// KEY=VALUE. Every key goes through the same table, whatever its source. Nothing is ignored: a key
// that is unknown, of a wrong type, out of range or given twice is a
// problem, and all problems are found in one run. Called at start-up and on reload, from one
// thread.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/settings.h"

namespace tern::config {

using Variables = std::vector<std::pair<std::string, std::string>>;  // name, value

struct Sources {
  std::optional<std::filesystem::path> file = std::nullopt;
  std::vector<std::string> sets = {};  // "mqtt.max_inflight=64", in the order of the command line
  Variables environment = {};          // all of it; only names with TERNMQ_ in front are looked at
  std::vector<std::uint16_t> ports = {};  // -p: loopback listeners, unless the file has listeners
};

struct Loaded {
  Settings settings;
  // One line each, complete sentences with place and key; empty when the settings may be used.
  std::vector<std::string> problems;
  // What is allowed but probably not meant; to be logged.
  std::vector<std::string> warnings;
  // What needs no action, such as a line of a mosquitto.conf that matters to no client.
  std::vector<std::string> notes;
  // Key to where its value came from ("ternmq.yaml:12", "environment TERNMQ_...", "--set");
  // a key that is not here has its default.
  std::map<std::string, std::string> origins;

  [[nodiscard]] bool ok() const { return problems.empty(); }
};

// Never throws for what the sources hold; a file that cannot be read is a problem like any other.
[[nodiscard]] Loaded Load(const Sources& sources);

// The variables of this process, for Sources::environment.
[[nodiscard]] Variables ProcessEnvironment();

// The settings in force as YAML that Load() accepts, each line with its origin as a comment.
// Secrets are shown as "***", here and below.
[[nodiscard]] std::string EffectiveYaml(const Loaded& loaded);

// The same one by one, in the order of the reference, listeners included.
struct Effective {
  std::string key;
  std::string value;
  std::string origin;
  bool reloadable = false;
};
[[nodiscard]] std::vector<Effective> EffectiveSettings(const Loaded& loaded);

// All settings as a Markdown table (key, type and range, default, reload, meaning): --help-config,
// and the reference in deploy/docs/configuration.md.
[[nodiscard]] std::string Reference();

// A key whose value differs between two settings, and whether a running broker can take it over.
struct Change {
  std::string key;
  std::string before;
  std::string after;
  bool reloadable = false;
};
[[nodiscard]] std::vector<Change> Changes(const Settings& before, const Settings& after);

// Gives `running` the values of `loaded` that a running broker can take over, and nothing else.
void TakeOver(const Settings& loaded, Settings& running);

}  // namespace tern::config
