#include "broker/node/storage.h"

#include <algorithm>
#include <filesystem>

#include "broker/node/admission_of.h"
#include "broker/node/file_budget.h"
#include "broker/node/force_new_cluster.h"
#include "broker/store/upgrade/data_copy.h"
#include "cluster/bootstrap/cluster_file.h"
#include "cluster/bootstrap/rejoin.h"
#include "cluster/directory/placement.h"
#include "storage/base/damage.h"
#include "storage/base/log.h"
#include "storage/disk/whole_file.h"
#include "storage/home/set_aside.h"

namespace tern::node {
namespace {

// Exists from before CLUSTER is written until IDENTITY is. It tells a first start that was
// interrupted between the two from a directory that has lost everything but CLUSTER.
constexpr char kJoiningFile[] = "JOINING";
// Exists while a standalone node has group 0, which it needs only for users, roles and bans.
constexpr char kAccountsFile[] = "ACCOUNTS";

bool IsFileMissing(disk::Files& files, const char* name) {
  std::unique_ptr<disk::File> file;
  return files.Open(name, disk::OpenMode::kRead, file).kind() == Status::Kind::kNotFound;
}

// Without the blocks that are reserved for root. The largest number if it is unknown.
std::uint64_t ReadDiskCapacity(const config::Settings& settings) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(settings.node.data_dir, error);
  if (error || space.capacity == 0) return UINT64_MAX;
  return space.capacity - space.free + space.available;
}

admission::DiskPlan PlanDisk(const config::Settings& settings) {
  const config::Storage& storage = settings.storage;
  admission::DiskPlan plan{
      storage.segment_bytes, storage.journal_bytes,
      std::max(PlanMemory(settings.node).stall_bytes, storage.journal_bytes / 4 * 5),
      storage.free_bytes_min};
  plan.FitJournal(ReadDiskCapacity(settings));
  return plan;
}

home::Options OptionsOf(const config::Settings& settings, const admission::DiskPlan& plan,
                        const Chosen& chosen, const std::optional<Membership>& membership) {
  const config::Storage& storage = settings.storage;
  home::Options options;
  options.folder = settings.node.data_dir;
  options.node = settings.node.name;
  options.node_is_chosen = chosen.node_name;
  options.shards = settings.cluster.shards;
  options.shards_are_chosen = chosen.shards;
  if (membership) {
    options.node = membership->self.name;
    options.shards = membership->record.shards;
    options.membership = {membership->self.disk, membership->record.cluster};
  }
  options.journal.segment_bytes = plan.segment_bytes;
  if (storage.grow_segments || plan.segment_bytes < storage.segment_bytes) {
    options.journal.large_segment_bytes =
        config::Storage::SegmentBytesMin(settings.mqtt.max_packet_size);
  }
  options.journal.spare_bytes_max = plan.journal_bytes;
  options.journal.inbox_bytes_max = PlanMemory(settings.node).journal_inbox_bytes;
  if (!storage.sync.always()) {
    options.journal.sync = journal::SyncMode::kInterval;
    options.journal.interval = storage.sync.interval;
  }
  options.tables.memory_bytes = storage.table_memory;
  // Checkpoints use the reserve, because no space is freed without them.
  options.tables.free_bytes_min = std::min<std::uint64_t>(storage.free_bytes_min / 2, 4U << 20U);
  options.tables.open_files = PlanFileBudget(settings).table_files;
  return options;
}

// Without ACCOUNTS, only a cluster's member has the directory's Raft group. Without its CLUSTER
// file it would wait forever for votes, or bootstrap a second cluster with the same identity.
void RequireStandaloneData(disk::Files& files, const home::DataDirectory& data) {
  const journal::GroupId group(static_cast<std::uint32_t>(directory::kGroup.raw()));
  if (!data.recovery().groups.contains(group) || !IsFileMissing(files, kAccountsFile)) return;
  bootstrap::RejectDataDirectory(
      files.Describe(bootstrap::kClusterFile) +
      ": is missing, but the journal belongs to a member of a cluster. Put the file back, or check "
      "that the other nodes serve and move the contents of this data directory away. If this is a "
      "standalone node with run-time users, recreate its empty file ACCOUNTS instead");
}

// Joining writes CLUSTER and may take over a place in the cluster, so data that has no CLUSTER file
// is verified first.
void VerifyDataBeforeJoin(const config::Settings& settings, disk::Files& files) {
  home::Identity identity;
  Status status = home::ReadIdentity(files, identity);
  if (status.kind() == Status::Kind::kNotFound) {
    status = home::RequireNoData(files, settings.node.data_dir);
  } else if (status.ok() && identity.complete) {
    std::unique_ptr<home::DataDirectory> data;
    status = home::DataDirectory::Open(
        files, OptionsOf(settings, PlanDisk(settings), {false, false}, std::nullopt), data);
    if (status.ok()) RequireStandaloneData(files, *data);
  }
  if (!status.ok()) bootstrap::RejectDataDirectory(status.sentence());
}

std::optional<Membership> VerifyAndJoin(const config::Settings& settings, disk::Files& files,
                                        const Storage::Join& join) {
  ResolveInterruptedRecovery(settings, files);
  if (settings.cluster.AsksForOldFormat()) {
    const Status status = replica::KeepDataCopy(files, settings.node.data_dir);
    if (!status.ok()) {
      bootstrap::RejectDataDirectory(
          "cannot keep a copy for the rollback that cluster.formats asks for: " +
          status.sentence() + "; free disk space, or remove cluster.formats");
    }
  } else if (const Status status = replica::FreezeDataCopy(files); !status.ok()) {
    bootstrap::RejectDataDirectory(status.sentence());
  }
  if (!join) return std::nullopt;
  if (settings.cluster.seeds.empty()) return join(files);
  const std::optional<life::Card> card = bootstrap::ReadClusterFile(files);
  if (!card) VerifyDataBeforeJoin(settings, files);
  if (!card || !card->complete || card->left) {
    const Status status = disk::ReplaceWhole(files, kJoiningFile, "");
    if (!status.ok()) bootstrap::RejectDataDirectory(status.sentence());
  } else if (IsFileMissing(files, home::kIdentityName) && IsFileMissing(files, kJoiningFile)) {
    // Under its old identity the node would have forgotten its votes and acknowledged entries.
    throw disk::DataDirError(
        disk::DataDirError::Kind::kCorrupt,
        files.Describe(home::kIdentityName) +
            ": is missing, but CLUSTER says that this node is a member of a cluster" +
            kCorruptionAdvice);
  }
  return join(files);
}

void RemoveMarkerFile(disk::Files& files, const char* name) {
  Status status = files.Remove(name);
  if (status.ok()) status = files.SyncFolder("");
  if (!status.ok() && status.kind() != Status::Kind::kNotFound)
    bootstrap::RejectDataDirectory(status.sentence());
}

}  // namespace

Storage::Storage(const config::Settings& settings, const Chosen& chosen, const Join& join)
    : settings_(settings),
      lock_(settings.node.data_dir),
      files_(settings.node.data_dir),
      plan_(PlanDisk(settings)),
      membership_(VerifyAndJoin(settings, files_, join)) {
  // This node has its place. First of all, because the new state may need the room.
  if (membership_) {
    const Status aside = home::RemoveAside(settings.node.data_dir);
    if (!aside.ok()) log::Warn(aside.sentence());
  }
  const Status status =
      home::DataDirectory::Open(files_, OptionsOf(settings, plan_, chosen, membership_), data_);
  if (!status.ok()) throw disk::DataDirError(status);
  if (settings.cluster.AsksForOldFormat()) {
    const Status noted = replica::NoteUpgradedBoot(files_, data_->identity().boot);
    if (!noted.ok()) throw disk::DataDirError(noted);
  }
  if (chosen.node_name && node_name() != settings.node.name) {
    log::Warn("node.name is ignored, because a member of a cluster keeps the name in its data",
              {{"node", node_name()}, {"configured", settings.node.name}});
  }
  if (!membership_) RequireStandaloneData(files_, *data_);
  RemoveMarkerFile(files_, kJoiningFile);
  if (membership_) RemoveMarkerFile(files_, kAccountsFile);
  has_account_group_ = !IsFileMissing(files_, kAccountsFile);
  const journal::Recovery& found = data_->recovery();
  log::Info(data_->fresh() ? "data directory created" : "data directory opened",
            {{"folder", settings.node.data_dir},
             {"node", node_name()},
             {"start", data_->identity().boot},
             {"journal_records", found.records},
             {"journal_bytes", found.bytes}});
}

Storage::~Storage() {
  Close();
}

replica::Backing Storage::backing() {
  group::CheckpointOptions checkpoints;
  checkpoints.log_bytes_max = plan_.journal_bytes;
  checkpoints.young_bytes_max = settings_.storage.young_bytes;
  constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
  checkpoints.group_dirty_bytes =
      std::max(std::clamp(settings_.storage.young_bytes, 8 * kMiB, 32 * kMiB),
               settings_.storage.young_bytes / 4);
  checkpoints.stall_bytes = plan_.stall_bytes;
  checkpoints.interval_ms =
      static_cast<std::uint64_t>(settings_.storage.checkpoint_interval.count()) * 1000;
  raft::Limits limits;
  limits.proposed_bytes = config::Storage::ProposedBytes(settings_.mqtt.max_packet_size);
  limits.proposal_bytes = limits.proposed_bytes - raft::Entry::kOverheadBytes;
  limits.unstored_bytes = limits.proposed_bytes;
  return {*data_, io_, checkpoints, limits};
}

void Storage::NoteConverted() {
  const Status status = replica::FreezeDataCopy(files_);
  if (!status.ok())
    log::Warn("cannot mark the copy in before-upgrade as final", {{"error", status.sentence()}});
}

void Storage::KeepLeft() {
  try {
    bootstrap::RecordDeparture(files_, settings_.node.instance);
  } catch (const disk::DataDirError& error) {
    log::Warn(
        "cannot record on disk that this node is leaving; empty the data directory before reusing "
        "it",
        {{"error", error.what()}});
  }
}

Status Storage::RecordAccountGroup() {
  return disk::ReplaceWhole(files_, kAccountsFile, "");
}

std::optional<std::uint64_t> Storage::FreeBytes() {
  std::uint64_t bytes = 0;
  if (!files_.FreeBytes(bytes).ok()) return std::nullopt;
  return bytes;
}

std::uint64_t Storage::GetWorkingBytes(std::uint64_t log_bytes) const {
  return plan_.GetWorkingBytes(log_bytes, data_->tables().GetCompactionSpace().bytes);
}

std::uint64_t Storage::GetUsableBytes() const {
  return plan_.GetUsableBytes(ReadDiskCapacity(settings_),
                              data_->tables().GetCompactionSpace().bytes_max);
}

std::uint64_t Storage::ReadCapacity() const {
  return ReadDiskCapacity(settings_);
}

admission::FullDisk Storage::DescribeFullDisk(std::uint64_t free_bytes) const {
  return {free_bytes, data_->tables().GetFileBytes(), plan_.free_bytes_min, WaitsForRoom()};
}

void Storage::ScheduleCompaction() {
  disk::IoPool::Task task = [this] { data_->tables().CompactDeletions(); };
  static_cast<void>(io_.TryRun(task));
}

void Storage::Close() {
  io_.Stop();
  data_->Close();
}

}  // namespace tern::node
