// Changes the definitions of streams and queues, from any node, and publishes each committed
// revision to this node's catalog.
//
// Life: made before the store is opened. Change() blocks, and needs the node's loops to run.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "broker/admin/nodes/cluster.h"
#include "broker/config/tenant_warnings.h"
#include "broker/streams/definitions/editor.h"

namespace tern::admin {

class AccountService;
class NodeCalls;

// The key of an entry among the checksums and the problems. Streams, queues and sinks share a
// namespace, in which no name has a space.
[[nodiscard]] inline std::string MakeFileEntryKey(std::string_view kind, const std::string& name) {
  return kind == "tenant" ? "tenant " + name : name;
}

class DefinitionService {
 public:
  // The checksums of a node's configured streams and queues, by name.
  using FileEntries = std::map<std::string, std::uint32_t>;
  // Of each live node, by its name.
  using Files = std::map<std::string, FileEntries>;
  using Edit = std::function<streams::MaybeRejection(streams::Editor&, const Files&)>;

  struct Changed {
    std::uint64_t revision = 0;
    std::vector<std::string> warnings;
  };

  // Adds the calls that other nodes make.
  DefinitionService(NodeCalls& node, Cluster& cluster, AccountService& accounts,
                    std::function<config::NodeCapacity()> read_capacity);

  void SetFileEntries(FileEntries entries);
  [[nodiscard]] std::shared_ptr<const streams::Catalog> ReadCatalog() const;
  // Empty if the size limits of all streams fit this node's disk.
  [[nodiscard]] std::string ExplainDiskExcess() const;

  // Of all members; unknown for those that do not answer.
  [[nodiscard]] std::vector<config::NodeCapacity> ReadCapacities() const;

  // Commits what `edit` makes of the definitions. Returns when that is in force on every live node,
  // and each new queue has started. For up to `patience`, it starts over if a node does not answer
  // or another change comes first.
  Outcome Change(const Edit& edit, std::chrono::seconds patience, Changed& changed);
  // Deletes its streams, queues and sinks, once it is marked as being deleted. May be repeated.
  Outcome DeleteTenant(const std::string& tenant);

  // Returns the file entries of all live nodes, with the same patience as Change().
  Outcome ReadFiles(std::chrono::seconds patience, Files& files);
  // Fails if the configuration of a live node has the tenant, or a stream, queue, sink or bridge of
  // it.
  Outcome CheckTenantIsUnconfigured(const std::string& tenant);

 private:
  // kUnavailable: nothing has changed, and a retry may succeed.
  Outcome TryCommit(const Edit& edit, const streams::Catalog& before, streams::Definitions& after);
  Outcome SurveyNodes(streams::Editor::Environment& environment, Files& files);
  Outcome AwaitQueueStarts(streams::Id after_id, streams::Id last_id);

  Outcome ReadNodeStatus(ternmq::admin::v1::DefinitionStatus& status) const;
  Outcome CommitHere(const ternmq::admin::v1::DefinitionEntry& request);

  NodeCalls& node_;
  const Cluster& cluster_;
  AccountService& accounts_;
  const std::function<config::NodeCapacity()> read_capacity_;
  mutable std::mutex mutex_;  // of the next
  FileEntries file_entries_;
};

}  // namespace tern::admin
