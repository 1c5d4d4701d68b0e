#include "broker/recovery/replay.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "broker/accounts/encoding.h"
#include "broker/store/state/batch.h"
#include "broker/streams/definitions/encoding.h"
#include "cluster/life/directory_machine.h"
#include "cluster/raft/entry.h"
#include "storage/base/fields.h"
#include "storage/journal/group_log.h"

namespace tern::recovery {
namespace {

// Follows the rules of group::Host::OpenLog for what fits together.
Status ReplayGroup(const StoredGroups& stored, std::uint32_t group,
                   const std::function<Status()>& load,
                   const std::function<Status(const SharedBytes&)>& apply, LogEnd& end) {
  const auto mismatch = [group] {
    return Status(Status::Kind::kCorrupt,
                  "group " + std::to_string(group) + ": the tables and the journal do not match");
  };
  const table::ShardState state = stored.tables.Shards()[table::ShardId(group)];
  end = {state.applied_index, state.applied_term, 0};
  const auto found = stored.logs.find(journal::GroupId(group));
  if (found == stored.logs.end()) return state.applied_index == 0 ? Status() : mismatch();
  const journal::GroupLog group_log(found->first, found->second);
  const journal::HardState& hard = group_log.state().hard;
  const journal::Index applied(state.applied_index);
  // Otherwise the tables took a snapshot that the journal has not heard of.
  const bool continues = group_log.TermAt(applied) == journal::Term(state.applied_term);
  if (applied.Next() < group_log.First() || (!continues && applied <= hard.commit)) {
    return mismatch();
  }
  end.term = std::max(end.term, hard.term.raw());
  if (state.applied_index != 0) {
    if (Status status = load(); !status.ok()) return status;
  }
  for (journal::Index index = applied.Next(); continues && index <= group_log.Last(); ++index) {
    const journal::Entry& entry = group_log.At(index);
    end.index = index.raw();
    if (static_cast<raft::EntryKind>(entry.kind) != raft::EntryKind::kCommand) continue;
    if (index > hard.commit) ++end.uncommitted;
    if (Status status = apply(entry.data); !status.ok()) return status;
  }
  return {};
}

Status LoadMetadata(const table::Engine& tables, Metadata& metadata) {
  accounts::RowLoader loader;
  const Status status = tables.Scan(
      table::ShardId(0), table::Table::kShard, [&](std::string_view key, std::string_view value) {
        if (key == life::kDirectoryRowKey) return metadata.directory.Decode(AsBytes(value));
        if (key == streams::kDefinitionsRowKey) {
          return streams::DecodeDefinitions(AsBytes(value), metadata.definitions);
        }
        return accounts::IsAccountKey(key) ? loader.Add(key, value) : Status();
      });
  return status.ok() ? loader.Finish(metadata.accounts) : status;
}

Status ApplyMetadataEntry(std::span<const std::uint8_t> entry, Metadata& metadata) {
  if (streams::IsDefinitionsEntry(entry)) {
    return streams::ApplyDefinitionsEntry(entry, metadata.definitions);
  }
  if (!accounts::IsAccountEntry(entry)) {
    directory::Applied applied;
    return metadata.directory.Apply(entry, applied);
  }
  accounts::Change change;
  if (Status status = accounts::DecodeChange(entry, change); !status.ok()) return status;
  auto next = std::make_shared<auth::Accounts>(*metadata.accounts);
  std::vector<std::string> keys;
  if (accounts::ApplyChange(change, *next, keys).code == accounts::Result::Code::kOk) {
    metadata.accounts = std::move(next);
    metadata.changed_account_keys.insert(keys.begin(), keys.end());
  }
  return {};
}

}  // namespace

Status ReplayMetadata(const StoredGroups& stored, Metadata& metadata, LogEnd& end) {
  metadata.accounts = std::make_shared<auth::Accounts>();
  return ReplayGroup(
      stored, 0, [&] { return LoadMetadata(stored.tables, metadata); },
      [&](const SharedBytes& entry) { return ApplyMetadataEntry(entry.bytes(), metadata); }, end);
}

Status ReplayShard(const StoredGroups& stored, std::uint32_t number, replica::Shard& shard,
                   LogEnd& end) {
  replica::Applied applied;
  const auto apply = [&](const SharedBytes& bytes) {
    const replica::BatchReader batch(bytes.bytes());
    for (std::size_t i = 0; i < batch.size(); ++i) {
      if (Status status = shard.Apply(bytes, batch[i], applied); !status.ok()) return status;
    }
    return batch.status();
  };
  return ReplayGroup(
      stored, number + 1,
      [&] { return shard.Load(stored.tables, table::ShardId(number + 1), false); }, apply, end);
}

Status FinishSplits(std::uint32_t number, std::uint32_t bootstrap_shards, std::uint32_t shards,
                    replica::Shard& shard) {
  replica::Applied applied;
  for (std::uint32_t child = bootstrap_shards; child < shards; ++child) {
    if (directory::GetParent(bootstrap_shards, child) != number) continue;
    const replica::SplitEntry forget{bootstrap_shards, child, 0, UINT32_MAX};
    const std::vector<std::uint8_t> entry = replica::EncodeEntry({shard.now_ms(), forget});
    if (Status status = shard.Apply(std::span(entry), applied); !status.ok()) return status;
  }
  return {};
}

Status VerifyTables(const table::Engine& tables) {
  constexpr std::size_t kChunkBytes = std::size_t{1} << 20U;
  std::vector<std::uint8_t> chunk;
  for (const auto& known : tables.Shards()) {
    const std::unique_ptr<table::Export> rows = tables.NewExport(known.first);
    for (bool done = false; !done;) {
      if (Status status = rows->Next(kChunkBytes, chunk, done); !status.ok()) return status;
    }
  }
  return {};
}

}  // namespace tern::recovery
