// mosquitto.conf as a source of assignments, in place of the YAML file.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/config/assignment.h"
#include "broker/config/mosquitto_host.h"

namespace tern::config {

struct MosquittoSource {
  std::vector<Assignment> assignments;  // none if the file has problems
  std::string database;                 // where Mosquitto saves its state; empty if it does not
};

// Appends to the messages of `loaded`, and leaves its settings alone.
[[nodiscard]] MosquittoSource ReadMosquittoSource(const std::string& path, std::string_view bytes,
                                                  const MosquittoHost& host, Loaded& loaded);

// Checks the paths that no later source has overridden, keeps the default data directory if
// persistence_location is not writable, and withdraws values that were derived from an overridden
// one. Call it after all sources have been applied.
void FinishMosquittoSource(const MosquittoSource& source, Loaded& loaded);

}  // namespace tern::config
