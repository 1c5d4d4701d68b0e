// One partition of a stream. Its records are in blocks, and memory holds only those blocks that no
// checkpoint has stored yet. There is no index: a position is found by binary search.
//
// Where blocks begin is not replicated state.

#pragma once

#include <cstdint>
#include <deque>
#include <string>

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
};

class StreamLog {
 public:
  // The tables have all records of `head`.
  explicit StreamLog(const LogHead& head = {})
      : head_(head), stored_end_(head.end), deleted_before_(head.first.offset) {}

  // Sets the record's offset and bytes, and makes its time unique. Returns its size.
  std::size_t Append(streams::Record record, FieldWriter& scratch);
  void SetImportedTime(std::uint64_t time_us) { head_.imported_us = time_us; }
  // Returns the bytes that left memory.
  std::size_t Trim(const streams::Position& first);

  // Continues the scan in memory. False if it needs ReadStoredBlocks() first.
  [[nodiscard]] bool Scan(StreamScan& scan) const;

  // As Shard::Checkpoint() and Shard::CheckpointDone(). The latter returns the bytes that left
  // memory.
  void WriteBlocks(streams::PartitionKey key, table::Batch& batch);
  std::size_t FinishCheckpoint(bool durable);

  [[nodiscard]] const LogHead& head() const { return head_; }
  [[nodiscard]] const streams::Position& first() const { return head_.first; }
  [[nodiscard]] const streams::Position& end() const { return head_.end; }
  // The records from this offset on are in memory.
  [[nodiscard]] std::uint64_t stored_end() const { return stored_end_.offset; }

 private:
  struct Block {
    streams::Position last;  // of its last record
    streams::Position end;
    std::string bytes;
  };

  std::size_t EvictBefore(std::uint64_t offset);

  LogHead head_;
  std::deque<Block> dirty_;
  streams::Position stored_end_;
  std::uint64_t deleted_before_;  // in the tables
  LogHead checkpoint_;            // when the last one began
};

// Continues the scan with the records before `stored_end`. Waits for the disk. kCorrupt if a block
// is missing, which may also mean that it was trimmed meanwhile.
Status ReadStoredBlocks(const table::Engine& engine, table::ShardId shard, std::uint64_t stored_end,
                        StreamScan& scan);

}  // namespace tern::replica
