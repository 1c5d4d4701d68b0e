// One partition of a stream. Its records are in blocks, and memory holds only those blocks that no
// checkpoint has stored yet. There is no index: a position is found by binary search.
//
// Where blocks begin is not replicated state.
//
// Offsets have no gaps from first() on. An open job would keep everything behind it from being
// trimmed, so its record can be *kept* instead: it stays, as a block of its own, when first()
// passes it. A *removed* record is hidden until first() passes it.

#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "broker/store/state/stream_scan.h"
#include "broker/streams/record.h"
#include "storage/base/status.h"
#include "storage/table/engine.h"

namespace tern::replica {

// The replicated part of a log besides its records.
struct LogHead {
  streams::Position first = {};
  streams::Position end = {};
  std::uint32_t checksum = 0;     // of all records ever appended
  std::uint64_t imported_us = 0;  // the original time of the last import since a purge
  // The rest exists since format 13.
  std::uint64_t lead_us = 0;  // of the last record
  // The size of the largest record, until the last one of at least half that size is trimmed.
  std::uint64_t largest_bytes = 0;
  std::uint64_t largest_offset = 0;
};

class StreamLog {
 public:
  // The tables have all records of `head`. The log counts those in memory in `dirty_bytes`.
  explicit StreamLog(std::uint64_t& dirty_bytes, const LogHead& head = {})
      : head_(head),
        dirty_bytes_(dirty_bytes),
        stored_end_(head.end),
        deleted_before_(head.first.offset) {}

  // Sets the record's offset and bytes, and raises its sequence number above that of the last one.
  // With `is_upgraded`, its time still follows a clock that was set back. `is_dated`: the record's
  // lead counts, unless the number was raised.
  void Append(streams::Record record, bool is_upgraded, bool is_dated, FieldWriter& scratch);
  void SetImportedTime(std::uint64_t time_us) { head_.imported_us = time_us; }
  // Leaves the kept records.
  void Trim(const streams::Position& first);
  // Trims up to and including the record, but keeps it.
  void Keep(const streams::Record& record);
  // False if there is no such record.
  bool Remove(std::uint64_t offset);
  void RemoveAllKept();

  // Continues the scan in memory. Returns 0, or the `stored_end` with which it needs
  // ReadStoredBlocks() first.
  [[nodiscard]] std::uint64_t Scan(StreamScan& scan) const;

  // As Shard::Checkpoint() and Shard::CheckpointDone().
  void WriteBlocks(streams::PartitionKey key, table::Batch& batch);
  void FinishCheckpoint(bool durable);
  // The fields of its row that format 13 has added.
  [[nodiscard]] bool HasExtension() const;
  void WriteExtension(FieldWriter& out) const;
  void ReadExtension(FieldReader& in);

  [[nodiscard]] const LogHead& head() const { return head_; }
  [[nodiscard]] const streams::Position& first() const { return head_.first; }
  [[nodiscard]] const streams::Position& end() const { return head_.end; }
  [[nodiscard]] std::uint64_t GetOldestOffset() const {
    return kept_.empty() ? head_.first.offset : kept_.begin()->first;
  }
  [[nodiscard]] std::uint64_t GetBytes() const {
    return head_.end.bytes - head_.first.bytes + kept_bytes_;
  }
  // The sizes of the kept records, by offset.
  [[nodiscard]] const absl::btree_map<std::uint64_t, std::uint32_t>& kept() const { return kept_; }
  [[nodiscard]] std::uint64_t kept_bytes() const { return kept_bytes_; }
  [[nodiscard]] bool IsRemoved(std::uint64_t offset) const;
  // The first offset from first() on that is not removed.
  [[nodiscard]] std::uint64_t SkipRemoved() const;
  [[nodiscard]] std::uint64_t removed_count() const { return removed_count_; }

 private:
  struct Block {
    streams::Position last;  // of its last record
    streams::Position end;
    std::string bytes;
  };

  void EvictBefore(std::uint64_t offset);

  LogHead head_;
  std::deque<Block> dirty_;
  std::uint64_t& dirty_bytes_;
  streams::Position stored_end_;
  std::uint64_t deleted_before_;  // in the tables, except for kept records
  LogHead checkpoint_;            // when the last one began

  absl::btree_map<std::uint64_t, std::uint32_t> kept_;
  std::uint64_t kept_bytes_ = 0;
  absl::btree_map<std::uint64_t, std::string> dirty_kept_;
  std::vector<std::uint64_t> released_;  // were kept, and the tables may still have them
  std::size_t released_in_checkpoint_ = 0;
  absl::btree_map<std::uint64_t, std::uint64_t> removed_;  // a bit for each offset, by offset / 64
  std::uint64_t removed_count_ = 0;
};

// Continues the scan with the records before `stored_end`. Waits for the disk. kCorrupt if a block
// is missing, which may also mean that it was trimmed meanwhile.
Status ReadStoredBlocks(const table::Engine& engine, table::ShardId shard, std::uint64_t stored_end,
                        StreamScan& scan);

}  // namespace tern::replica
