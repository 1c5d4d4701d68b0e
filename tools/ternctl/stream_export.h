// Reads a broker's streams and queues as the lines "stream", "queue" and "record" (FORMAT.md).
#pragma once

#include <map>
#include <string>

#include "tools/ternctl/backup.h"

namespace tern::ctl {

// By name.
struct StreamDefinitions {
  std::map<std::string, Json> streams;  // without those of queues, and dead letters
  std::map<std::string, Json> queues;

  [[nodiscard]] bool empty() const { return streams.empty() && queues.empty(); }
};

// Empty also for a broker that is too old to have streams.
[[nodiscard]] StreamDefinitions ReadStreamDefinitions(const AdminPort& port);

// Without `history`, the only records are dead letters and those that a queue has not finished.
void ExportStreams(const AdminPort& port, const StreamDefinitions& definitions, bool history,
                   const RecordSink& take);

}  // namespace tern::ctl
