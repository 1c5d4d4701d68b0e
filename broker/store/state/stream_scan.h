// Collects one page of a partition's records, first from the tables and then from memory.
//
// Used by one thread at a time: it moves to the I/O pool and back.

#pragma once

#include <cstdint>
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

  // No record before this position exists or is wanted.
  void SkipTo(const streams::Position& position);
  // Takes the block that holds from().offset. False if it does not, or is malformed.
  [[nodiscard]] bool AddBlock(std::span<const std::uint8_t> block);

  [[nodiscard]] streams::PartitionKey key() const { return read_.key; }
  // What the next record has to reach.
  [[nodiscard]] const streams::Position& from() const { return read_.from; }
  // Whether the scan must not pass a record at this position without looking at it.
  [[nodiscard]] bool StopsAt(const streams::Position& position) const {
    return position.Reaches(read_.from) || position.offset >= read_.before_offset;
  }
  // The last record that it has seen was too early.
  [[nodiscard]] bool is_searching() const { return is_searching_; }
  // A limit is reached.
  [[nodiscard]] bool is_done() const { return is_done_; }
  // Of the first record that it has not passed.
  [[nodiscard]] const streams::Position& next() const { return next_; }
  [[nodiscard]] std::span<const std::uint8_t> records() const { return records_; }
  [[nodiscard]] std::size_t scanned_bytes() const { return scanned_bytes_; }

 private:
  [[nodiscard]] bool Wants(const streams::Record& record) const;

  streams::call::Read read_;
  const std::vector<std::uint64_t> offsets_;
  const std::uint64_t message_ms_;
  std::size_t next_listed_ = 0;  // in `offsets_`
  streams::Position next_;
  std::vector<std::uint8_t> records_;
  std::uint32_t count_ = 0;
  std::size_t scanned_bytes_ = 0;
  bool is_searching_ = false;
  bool is_done_ = false;
};

}  // namespace tern::replica
