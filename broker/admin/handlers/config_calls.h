// The calls of the admin API that are about the configuration.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/admin/nodes/cluster.h"
#include "broker/config/load.h"
#include "broker/config/unapplied.h"

namespace tern::admin {

// The configuration in force. Any thread.
class ConfigSource {
 public:
  struct Reloaded {
    std::vector<config::Change> changes;
    std::vector<std::string> problems;  // everything that was refused
    std::vector<config::UnappliedEntry> unapplied = {};
    std::vector<std::string> warnings = {};
  };

  virtual ~ConfigSource() = default;
  // Requests a reload and waits for it. Returns nothing on timeout, or if the process stops.
  [[nodiscard]] virtual std::optional<Reloaded> AskForReload(
      std::chrono::milliseconds patience) = 0;
  [[nodiscard]] virtual std::vector<config::Effective> Effective() const = 0;
};

// Whether the cluster has a "tenant", "stream", "queue" or "sink" of that qualified name.
using IsDefined = std::function<bool(std::string_view kind, const std::string& name)>;

// `configuration` outlives the cluster's calls; null: the process has none that could be shown.
void AddConfigCalls(ConfigSource* configuration,
                    const std::function<std::vector<config::UnappliedEntry>()>& list_unapplied,
                    const IsDefined& is_defined, Cluster& cluster);

}  // namespace tern::admin
