// Keeps compaction within the disk, and frees the space of deleted rows when the disk is full
// (../README.md).
#include <rocksdb/convenience.h>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <system_error>
#include <thread>
#include <vector>

#include "storage/base/log.h"
#include "storage/table/parts.h"

namespace tern::table {
namespace {

// By default, after a compaction has run out of space, RocksDB starts no other unless its whole
// input would fit again, even if all of that is deleted. The failed one has changed nothing.
class CompactionRetrier : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    if (reason != rocksdb::BackgroundErrorReason::kCompaction || !error->IsNoSpace()) return;
    *error = {};
    has_failed_ = true;
  }
  // Each failed attempt takes all free space, so checkpoints need a pause to write deletions in.
  // RocksDB holds no lock during this call.
  void OnCompactionBegin(rocksdb::DB* /*db*/, const rocksdb::CompactionJobInfo& /*job*/) override {
    if (has_failed_.exchange(false)) std::this_thread::sleep_for(std::chrono::seconds(4));
  }

 private:
  std::atomic<bool> has_failed_ = false;
};

}  // namespace

void FitFilesToDisk(const Options& options, rocksdb::Options& rocks) {
  std::error_code error;  // The capacity is then the largest number.
  const std::uint64_t capacity =
      std::filesystem::space(options.folder.parent_path(), error).capacity;
  const std::uint64_t file_bytes_max = std::max<std::uint64_t>(capacity / 256, 1U << 20U);
  rocks.target_file_size_base = std::min(rocks.target_file_size_base, file_bytes_max);
  rocks.max_manifest_file_size = std::min(rocks.max_manifest_file_size, file_bytes_max);
  rocks.max_compaction_bytes = 25 * rocks.target_file_size_base;
  rocks.listeners.push_back(std::make_shared<CompactionRetrier>());
}

std::uint64_t Engine::Parts::EstimateCompactionBytes() {
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  std::uint64_t all_bytes = 0;
  std::uint64_t top_bytes = 0;  // No limit splits a compaction of level 0 into level 1.
  for (const auto& file : files) {
    all_bytes += file.size;
    if (file.level <= 1) top_bytes += file.size;
  }
  compaction_bytes = std::clamp(compaction_bytes_max, top_bytes, all_bytes);
  return top_bytes;
}

Engine::CompactionSpace Engine::GetCompactionSpace() const {
  return {parts_->compaction_bytes, parts_->compaction_bytes_max};
}

void Engine::CompactDeletions() {
  parts_->CompactDeletions();
}

void Engine::Parts::CompactDeletions() {
  const std::unique_lock lock(compaction_mutex, std::try_to_lock);
  if (!lock) return;
  std::vector<rocksdb::LiveFileMetaData> files;
  db->GetLiveFilesMetaData(&files);
  int last_level = 0;
  for (const auto& file : files) last_level = std::max(last_level, file.level);
  rocksdb::Status status;
  // RocksDB ignores suggestions for the last level that has files.
  if (last_level == 0) status = db->CompactRange({}, nullptr, nullptr);
  for (const auto& file : files) {
    // Both counts are 0 until RocksDB has loaded them.
    const bool may_delete = file.num_deletions != 0 || file.num_entries == 0;
    // Level 0 moves down in any case, because its compaction needs the most space.
    if ((!may_delete && file.level != 0) || file.level == last_level || !status.ok()) continue;
    const rocksdb::Slice key(file.smallestkey);
    status = db->SuggestCompactRange(db->DefaultColumnFamily(), &key, &key);
  }
  if (!status.ok() && !status.IsNoSpace())
    log::Warn("cannot compact the tables", {{"error", status.ToString()}});
  EstimateCompactionBytes();
}

Status Engine::Parts::MakeRoomForImport() {
  const auto check = [this] {
    std::uint64_t unflushed = 0;
    db->GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &unflushed);
    const std::uint64_t top_bytes = EstimateCompactionBytes();
    return HasRoom(2 * unflushed + top_bytes + compaction_bytes / 4);
  };
  if (check().ok()) return {};
  if (Status status = FlushNow(); !status.ok()) return status;
  CompactDeletions();
  AwaitCompactions();
  return check();
}

// Files go only after a flush, because a crash could otherwise return to a state that uses them.
// Their deletion can uncover older rows, so the range deletion comes last. If that is lost, the
// next import or start repeats it.
Status Engine::Parts::DropGenerations(ShardId shard, std::uint32_t first, std::uint32_t end) {
  const std::string from = RowPrefix(shard, first);
  const std::string before = RowPrefix(shard, end);
  const rocksdb::Range range(from, before);
  if (FlushNow().ok()) {
    rocksdb::DeleteFilesInRange(db.get(), db->DefaultColumnFamily(), &range.start, &range.limit,
                                /*include_end=*/false)
        .PermitUncheckedError();
  }
  rocksdb::WriteBatch batch;
  batch.DeleteRange(from, before);
  return Write(batch);
}

}  // namespace tern::table
