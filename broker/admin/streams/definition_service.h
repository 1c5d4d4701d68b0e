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

#include "broker/admin/api/call_table.h"
#include "broker/config/tenant_warnings.h"
#include "broker/streams/definitions/editor.h"

namespace ternmq::admin::v1 {
class DefinitionEntry;
class DefinitionStatus;
}  // namespace ternmq::admin::v1

namespace tern::admin {

class AccountService;
class NodeCalls;
class Nodes;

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

  DefinitionService(NodeCalls& node, AccountService& accounts,
                    std::function<config::NodeCapacity()> read_capacity);

  // Returns `table` with the calls that other nodes make.
  [[nodiscard]] CallTable WithNodeCalls(CallTable table);
  // Before Change(). `nodes` is null on a standalone node; `calls` are those for users.
  void Attach(Nodes* nodes, const CallTable& calls);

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

 private:
  // kUnavailable: nothing has changed, and a retry may succeed.
  Outcome TryCommit(const Edit& edit, const streams::Catalog& before, streams::Definitions& after);
  Outcome SurveyNodes(streams::Editor::Environment& environment, Files& files);
  Outcome AwaitQueueStarts(streams::Id after_id, streams::Id last_id);

  Outcome ReadNodeStatus(ternmq::admin::v1::DefinitionStatus& status) const;
  Outcome CommitHere(const ternmq::admin::v1::DefinitionEntry& request);

  NodeCalls& node_;
  AccountService& accounts_;
  const std::function<config::NodeCapacity()> read_capacity_;
  Nodes* nodes_ = nullptr;
  CallTable user_calls_;
  mutable std::mutex mutex_;  // of the next
  FileEntries file_entries_;
};

}  // namespace tern::admin
