// Puts the `streams`, `queues` and `sinks` of the configuration into effect.
//
// Each node compares its own entries with the catalog. While they differ, it asks all live nodes
// for theirs once a second, and commits those on which all agree. The main thread calls everything
// but ListProblems(); the attempts run on a thread of their own, because they wait for other nodes.
#pragma once

#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "broker/admin/streams/definition_service.h"
#include "broker/config/settings.h"

namespace tern::admin {

class FileDefinitions {
 public:
  FileDefinitions(DefinitionService& service, const config::Settings& settings)
      : service_(service) {
    TakeEntries(settings);
  }

  // Before the node accepts clients. Waits a few seconds for nodes that are starting too.
  void Start();
  // Waits briefly for the result.
  void Reload(const config::Settings& settings);
  // About once a second.
  void Poll();
  // While the node's loops still run.
  void Stop();

  // Why entries are not in effect, by name.
  [[nodiscard]] std::map<std::string, std::string> ListProblems() const;

 private:
  // An entry that is not in effect, or that was removed and is still read-only.
  struct Difference {
    std::string name;
    std::string_view kind;  // "stream", "queue" or "sink"
    std::string reason = {};
  };

  struct Entries {
    std::vector<streams::StreamSpec> stream_specs;
    std::vector<streams::QueueSpec> queue_specs;  // also those of sinks
    DefinitionService::FileEntries checksums = {};
  };

  void TakeEntries(const config::Settings& settings);
  [[nodiscard]] bool AwaitIdle(std::chrono::seconds timeout) const;
  void Synchronize(const std::shared_ptr<const Entries>& entries, std::chrono::seconds patience);
  [[nodiscard]] static std::vector<Difference> ListDifferences(const Entries& entries,
                                                               const streams::Catalog& catalog);
  // Returns why the difference remains, or nothing.
  static std::string Resolve(const Entries& entries, const Difference& difference,
                             const DefinitionService::Files& files, streams::Editor& editor);
  void SetProblems(const std::vector<Difference>& problems);

  DefinitionService& service_;
  std::shared_ptr<const Entries> entries_;
  mutable std::mutex mutex_;  // of the next
  std::map<std::string, std::string> problems_;
  std::future<void> attempt_;
};

}  // namespace tern::admin
