#include "cluster/life/directory_machine.h"

#include <string>

#include "storage/base/damage.h"
#include "storage/base/fields.h"
#include "storage/base/log.h"

namespace tern::life {
namespace {

void EndProcess(std::string_view what, const Status& status) {
  ExitOnError(ExitCode::kFailure, what, status);
}

}  // namespace

void DirectoryMachine::Load(const table::Engine& engine, table::ShardId shard,
                            const table::ShardState& state) {
  if (state.applied_index == 0) return;
  std::string value;
  Status status = engine.Get(shard, table::Table::kShard, kDirectoryRowKey, value);
  if (status.ok()) status = directory_.Decode(AsBytes(value));
  if (!status.ok()) {
    ExitOnError(ExitCode::kDataDirectory, "cannot load the cluster directory; exiting", status);
  }
  owner_.OnApplied({}, raft::LogIndex(state.applied_index));
}

void DirectoryMachine::Apply(const raft::Entry& command, group::Tag) {
  directory::Applied applied;
  if (const Status status = directory_.Apply(command.data.bytes(), applied); !status.ok()) {
    EndProcess("cannot apply a cluster directory entry; exiting", status);
  }
  owner_.OnApplied(applied, command.index);
}

void DirectoryMachine::Checkpoint(table::Batch& batch) {
  const std::vector<std::uint8_t> bytes = directory_.Encode();
  batch.Put(table::Table::kShard, kDirectoryRowKey, AsText(bytes));
}

}  // namespace tern::life
