// Writes the lines "stream", "queue", "sink" and "record" (FORMAT.md) to a broker. It deletes
// nothing there, and leaves existing definitions as they are.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "tools/ternctl/backup_file.h"
#include "tools/ternctl/stream_export.h"

namespace tern::ctl {

class StreamImporter {
 public:
  explicit StreamImporter(const AdminPort& port) : port_(port) {}

  // Returns whether the broker has a definition of this name. Throws std::runtime_error if
  // that cannot take the backup's records, or if it is a sink that the broker's file lacks.
  bool CheckDefinition(const std::string& kind, const Json& definition);
  // `elapsed_s`: since the backup was made.
  void Add(const std::string& kind, Json content, std::int64_t elapsed_s);
  void Flush();
  // Also resumes the sinks. After a failure they stay paused, because their positions may be
  // behind.
  void Finish();

  [[nodiscard]] const StreamCounts& counts() const { return counts_; }
  // Lines for stderr: what may be lost, and what else differs from the backup.
  [[nodiscard]] std::string FormatProblems() const;
  [[nodiscard]] std::string FormatWarnings() const;

 private:
  void PauseSink(const Json& definition);
  void WarnOfPause(const std::string& sink);
  void Send(const Json& records);

  const AdminPort& port_;
  std::optional<StreamDefinitions> existing_;
  std::set<std::string> differing_;  // existing streams whose settings are not the backup's
  std::map<std::string, std::set<std::string>> created_queues_;  // by stream
  std::string stream_;                                           // of `batch_`
  Json partition_;
  Json batch_ = Json::array();
  std::size_t batch_bytes_ = 0;
  std::set<std::string> sinks_to_resume_;
  StreamCounts counts_;
  std::uint64_t skipped_ = 0;
  std::set<std::string> problems_;
  std::set<std::string> warnings_;
};

}  // namespace tern::ctl
