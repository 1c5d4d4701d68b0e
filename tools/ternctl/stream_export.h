// Reads a broker's streams as the lines "stream", "queue", "sink" and "record" (FORMAT.md).
#pragma once

#include <map>
#include <set>
#include <string>

#include "tools/ternctl/backup.h"

namespace tern::ctl {

// By name.
struct StreamDefinitions {
  std::map<std::string, Json> streams;  // without those of queues, and dead letters
  std::map<std::string, Json> queues;   // and sinks
  std::set<std::string> sinks;

  [[nodiscard]] bool empty() const { return streams.empty() && queues.empty(); }
  // "stream", "queue" or "sink"; empty if nothing has the name.
  [[nodiscard]] std::string GetKind(const std::string& name) const;
};

[[nodiscard]] StreamDefinitions ReadStreamDefinitions(const AdminPort& port);

// Without `history`, the only records are dead letters and those that a queue or sink needs.
void ExportStreams(const AdminPort& port, const StreamDefinitions& definitions, bool history,
                   const RecordSink& take);

}  // namespace tern::ctl
