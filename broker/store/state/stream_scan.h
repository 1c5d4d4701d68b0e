// Collects one page of a partition's records, first from the tables and then from memory.
//
// Used by one thread at a time: it moves to the I/O pool and back.

#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <utility>
#include <vector>

#include "broker/streams/calls.h"
#include "storage/base/fields.h"

namespace tern::replica {

class StreamScan {
 public:
  // `offsets`: if not empty, only these records are wanted. They must rise.
  StreamScan(streams::call::Read read, std::vector<std::uint64_t> offsets,
             std::uint64_t message_ms);

  // For a read by time. A sequence number above `time_us` comes from a clock that was ahead and
  // says nothing about a record's time, so such a record must also reach `shard_ms`.
  void DistrustAbove(std::uint64_t time_us, std::uint64_t shard_ms) {
    distrusted_ = {.time_us = time_us, .shard_ms = shard_ms};
  }
  // As SkipTo(), for the partition's first record.
  void SkipTrimmed(const streams::Position& first);
  // Takes those records off the page for whose offset `is_removed` returns true.
  void Erase(const std::function<bool(std::uint64_t)>& is_removed);
  // No record before this position exists or is wanted.
  void SkipTo(const streams::Position& position);
  // Takes the block that holds from().offset. False if it does not, or is malformed.
  [[nodiscard]] bool AddBlock(std::span<const std::uint8_t> block);

  [[nodiscard]] streams::PartitionKey key() const { return read_.key; }
  // What the next record has to reach.
  [[nodiscard]] const streams::Position& from() const { return read_.from; }
  // Whether the scan must not pass a record at this position without looking at it.
  [[nodiscard]] bool StopsAt(const streams::Position& position) const {
    const bool is_too_old =
        position.time_us > distrusted_.time_us && position.shard_ms < distrusted_.shard_ms;
    return (position.Reaches(read_.from) && !is_too_old) || position.offset >= read_.before_offset;
  }
  [[nodiscard]] bool wants_kept() const { return read_.includes_hidden && !read_.waits; }
  // The records that SkipTrimmed() has passed.
  [[nodiscard]] std::uint64_t trimmed() const { return trimmed_; }
  // The last record that it has seen was too early.
  [[nodiscard]] bool is_searching() const { return is_searching_; }
  // A limit is reached.
  [[nodiscard]] bool is_done() const { return is_done_; }
  // Of the first record that it has not passed.
  [[nodiscard]] const streams::Position& next() const { return next_; }
  // The size of that record if the page is empty because of it, or 0.
  [[nodiscard]] std::uint32_t next_bytes() const { return next_bytes_; }
  [[nodiscard]] std::span<const std::uint8_t> records() const { return records_; }
  [[nodiscard]] std::size_t scanned_bytes() const { return scanned_bytes_; }

 private:
  [[nodiscard]] bool IsInTime(const streams::Record& record) const {
    return !read_.is_by_time || record.GetTimeUs() >= read_.from.time_us;
  }
  [[nodiscard]] bool Wants(const streams::Record& record) const;

  streams::call::Read read_;
  const std::vector<std::uint64_t> offsets_;
  const std::uint64_t message_ms_;
  std::size_t next_listed_ = 0;  // in `offsets_`
  streams::Position next_;
  streams::Position distrusted_;
  std::uint64_t trimmed_ = 0;
  std::vector<std::uint8_t> records_;
  std::uint32_t count_ = 0;
  std::uint32_t next_bytes_ = 0;
  std::size_t scanned_bytes_ = 0;
  bool is_searching_ = false;
  bool is_done_ = false;
};

}  // namespace tern::replica
