#include "broker/recovery/rebuild.h"

#include <algorithm>
#include <optional>
#include <random>
#include <utility>
#include <vector>

#include "broker/accounts/encoding.h"
#include "broker/store/state/rows.h"
#include "broker/streams/definitions/encoding.h"
#include "cluster/life/directory_machine.h"
#include "cluster/raft/membership.h"
#include "storage/base/fields.h"

namespace tern::recovery {
namespace {

// Called on the journal's thread, and read after that has ended.
struct DurabilityFlag final : journal::Owner {
  void OnDurable(journal::Ticket) override { durable = true; }
  void OnRoom() override {}

  bool durable = false;
};

// A source that lost its latest outbox numbers gives them to new messages.
void RewindTaken(std::uint64_t last_outbox, replica::Taken& taken) {
  taken.enqueued = std::min(taken.enqueued, (last_outbox + 1) * replica::kEntriesOfMessageMax - 1);
  taken.retained = std::min(taken.retained, last_outbox);
  std::erase_if(taken.deferred_enqueues, [&](auto number) { return number > taken.enqueued; });
  std::erase_if(taken.deferred_retains, [&](auto number) { return number > taken.retained; });
  for (replica::Taken::Picked& picked : taken.picked) {
    // Without a group it marks all messages up to its number as done.
    if (picked.group.empty()) picked.number = std::min(picked.number, last_outbox);
  }
  std::erase_if(taken.picked, [last_outbox](const replica::Taken::Picked& picked) {
    return picked.number == 0 || picked.number > last_outbox;
  });
}

class Rebuilder {
 public:
  Rebuilder(const StoredGroups& stored, const Report& report, const RebuildOptions& options,
            home::DataDirectory& target)
      : stored_(stored), report_(report), options_(options), target_(target) {}

  Status Run() {
    Status status = RebuildMetadata();
    for (std::uint32_t number = 0; number < report_.shards; ++number) {
      if (status.ok()) status = RebuildShard(number);
      if (status.ok()) status = RewindOutboxSources(table::ShardId(number + 1));
    }
    if (status.ok()) status = target_.tables().Flush();
    return status.ok() ? WriteJournal() : status;
  }

 private:
  Status RebuildMetadata() {
    Metadata old;
    LogEnd end;
    if (Status status = ReplayMetadata(stored_, old, end); !status.ok()) return status;
    const home::Identity& identity = target_.identity();
    directory::FoundEntry found;
    found.cluster = identity.cluster;
    found.shards = static_cast<std::uint16_t>(identity.shards);
    found.replicas = static_cast<std::uint8_t>(old.directory.replicas());
    found.founders.push_back(
        {identity.node, identity.directory, options_.address, old.directory.GetFormat()});
    directory::Directory fresh;
    directory::Applied applied;
    if (Status status = fresh.Apply(directory::EncodeEntry(found), applied); !status.ok()) {
      return status;
    }
    table::Batch batch = target_.tables().NewBatch(table::ShardId(0));
    const std::vector<std::uint8_t> encoded = fresh.Encode();
    batch.Put(table::Table::kShard, life::kDirectoryRowKey, AsText(encoded));
    for (const std::string& key : old.changed_account_keys) {
      if (const std::optional<std::string> row = accounts::EncodeRow(*old.accounts, key)) {
        batch.Put(table::Table::kShard, key, *row);
      } else {
        batch.Delete(table::Table::kShard, key);
      }
    }
    if (report_.last_stream_id != 0) RenewStreams(old.definitions, batch);
    return CommitGroup(0, end, std::move(batch));
  }

  void RenewStreams(streams::Definitions& definitions, table::Batch& batch) const {
    const home::Id& cluster = target_.identity().cluster;
    std::seed_seq seed(cluster.begin(), cluster.end());
    std::mt19937_64 random(seed);
    for (auto& [id, stream] : definitions.streams) stream.uid = random();
    definitions.last_id = report_.last_stream_id;
    ++definitions.revision;
    batch.Put(table::Table::kShard, streams::kDefinitionsRowKey,
              AsText(streams::EncodeDefinitions(definitions)));
  }

  Status RebuildShard(std::uint32_t number) {
    replica::Shard shard(options_.limits);
    LogEnd end;
    if (Status status = ReplayShard(stored_, number, shard, end); !status.ok()) return status;
    if (Status status = FinishSplits(number, target_.identity().shards, report_.shards, shard);
        !status.ok())
      return status;
    replica::Applied applied;
    for (const replica::Incarnation incarnation : shard.Lives()) {
      const replica::LoseConnectionsEntry lose{incarnation, UINT32_MAX, options_.wall_time_ms};
      const std::vector<std::uint8_t> entry = replica::EncodeEntry({shard.now_ms(), lose});
      if (Status status = shard.Apply(std::span(entry), applied); !status.ok()) return status;
    }
    // PostgreSQL has no position for a stream's new ID, so a sink begins at the start of its
    // generation. For a queue this changes nothing.
    for (const auto& [key, queue] : shard.streams().queues()) {
      const std::uint64_t next = std::max(queue.next_offset, queue.sink.buried_offset);
      const replica::StartQueueEntry start{key, queue.stream, next, queue.ListJobs()};
      const std::vector<std::uint8_t> entry = replica::EncodeEntry({shard.now_ms(), start});
      if (Status status = shard.Apply(std::span(entry), applied); !status.ok()) return status;
    }
    shard.ForgetRetainedOrder();
    table::Batch batch = target_.tables().NewBatch(table::ShardId(number + 1));
    shard.Checkpoint(batch);
    if (shard.split() && shard.split()->stage == replica::ShardSplit::Stage::kFrozen)
      Unfreeze(number, *shard.split(), batch);
    return CommitGroup(number + 1, end, std::move(batch));
  }

  // A shard may only be frozen with an empty outbox, and this one has just been given wills. It
  // returns to the end of its previous split, and drains again.
  void Unfreeze(std::uint32_t number, replica::ShardSplit split, table::Batch& batch) const {
    split.child = directory::GetNewestChild(split.bootstrap_shards, number, report_.shards);
    if (split.child == 0) return batch.Delete(table::Table::kShard, replica::ShardSplit::kRowKey);
    split.stage = replica::ShardSplit::Stage::kDone;
    FieldWriter out;
    batch.Put(table::Table::kShard, replica::ShardSplit::kRowKey, replica::EncodeRow(out, split));
  }

  Status RewindOutboxSources(table::ShardId shard) {
    std::string row;
    replica::ShardCounts counts;
    Status status = target_.tables().Get(shard, table::Table::kShard, {}, row);
    if (status.ok()) status = replica::DecodeRow(row, counts);
    if (!status.ok()) return status;
    for (auto& [source, taken] : counts.taken) {
      const std::uint64_t from = source.raw() - 1;
      if (from < report_.last_outbox.size()) RewindTaken(report_.last_outbox[from], taken);
    }
    // Whatever state the shard was in, its first leader converts it for the new directory.
    // A cluster that began with one shard needs no conversion, and has a seal only from its splits.
    if (target_.identity().shards > 1 || report_.shards == 1) counts.sealed_attempt = 0;
    FieldWriter out;
    table::Batch batch = target_.tables().NewBatch(shard);
    batch.Put(table::Table::kShard, {}, replica::EncodeRow(out, counts));
    return target_.tables().Commit(std::move(batch));
  }

  // The new log starts after a snapshot, in which replica 1 is the only member.
  Status CommitGroup(std::uint32_t group, const LogEnd& end, table::Batch batch) {
    const raft::ReplicaId founders[] = {raft::ReplicaId(1)};
    const SharedBytes members = raft::EncodeMembership(raft::FoundingMembership(founders));
    const table::ShardState state{
        end.index + 1, end.term + 1, {members.bytes().begin(), members.bytes().end()}};
    batch.SetState(state);
    journal::GroupState start;
    start.through = journal::Index(state.applied_index);
    start.through_term = journal::Term(state.applied_term);
    start.snapshot = {start.through, start.through_term, state.meta};
    start.hard = {start.through_term, journal::ReplicaId(0), start.through};
    submission_.CreateGroup(journal::GroupId(group), std::move(start));
    return target_.tables().Commit(std::move(batch));
  }

  Status WriteJournal() {
    submission_.ticket = journal::Ticket(1);
    submission_.must_sync = true;
    submission_.lazy = false;
    DurabilityFlag flag;
    const bool submitted = target_.journal().TrySubmit(flag, submission_);
    target_.Close();
    if (submitted && flag.durable) return {};
    return {Status::Kind::kFull, "the new journal cannot be written; free disk space"};
  }

  const StoredGroups& stored_;
  const Report& report_;
  const RebuildOptions& options_;
  home::DataDirectory& target_;
  journal::Submission submission_;
};

}  // namespace

Status Rebuild(const std::map<journal::GroupId, journal::RecoveredGroup>& logs,
               const Report& report, const RebuildOptions& options, home::DataDirectory& target) {
  const StoredGroups stored{target.tables(), logs};
  return Rebuilder(stored, report, options, target).Run();
}

}  // namespace tern::recovery
