// A message in a stream, and its bytes (FORMAT.md). Records have the same encoding in memory, in
// the tables and between nodes, so a page of them is only ever copied.

#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "broker/mqtt/message.h"
#include "broker/streams/catalog.h"
#include "storage/base/fields.h"

namespace tern::streams {

// Where a record is in its partition. No field ever falls from one record to the next, so each can
// be searched for.
struct Position {
  std::uint64_t offset = 0;    // from 0, without gaps
  std::uint64_t bytes = 0;     // of all earlier records
  std::uint64_t time_us = 0;   // since 1970; unique in the partition
  std::uint64_t shard_ms = 0;  // shard time, by which records age

  // Whether no field is below that of `bound`.
  [[nodiscard]] bool Reaches(const Position& bound) const {
    return offset >= bound.offset && bytes >= bound.bytes && time_us >= bound.time_us &&
           shard_ms >= bound.shard_ms;
  }

  bool operator==(const Position&) const = default;
};

// Holds views only.
struct Record {
  Position position = {};
  // `publisher` is for auth::ReadPublisher(), and `expiry_s` is the interval at the append.
  mqtt::MessageView message = {};
  std::uint64_t expires_at_ms = kNever;  // in the shard's message time
  Id only_for = 0;                       // not 0: a retried dead letter, for this queue alone
  std::string_view reason = {};          // of a dead letter
  std::span<const std::uint8_t> encoded = {};
  std::uint64_t original_time_us = 0;  // not 0: of the record that this is a copy of

  [[nodiscard]] std::uint64_t GetOriginalTimeUs() const {
    return original_time_us != 0 ? original_time_us : position.time_us;
  }
  // The lowest position that the next record can have.
  [[nodiscard]] Position GetEnd() const {
    return {position.offset + 1, position.bytes + encoded.size(), position.time_us + 1,
            position.shard_ms};
  }
  // What is left of the expiry interval, at least 1; or mqtt::kNoExpiry.
  [[nodiscard]] std::uint32_t GetSecondsLeft(std::uint64_t message_ms) const;
};

// Ignores `record.encoded`.
void WriteRecord(FieldWriter& out, const Record& record);
// Takes the first record off `bytes`. False if there is none; `bytes` is empty then unless it is
// malformed.
[[nodiscard]] bool TakeRecord(std::span<const std::uint8_t>& bytes, Record& record);
// Takes the records before `offset` off `bytes`, without decoding them.
void SkipRecords(std::span<const std::uint8_t>& bytes, std::uint64_t offset);

}  // namespace tern::streams
