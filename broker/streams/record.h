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

// Clocks that differ by no more than this count as agreeing. A partition's times go on rising
// through such a step back.
inline constexpr std::uint64_t kClockSkewUs = 1'000'000;

// Where a record is in its partition. No field ever falls from one record to the next, so each can
// be searched for.
struct Position {
  std::uint64_t offset = 0;  // from 0, without gaps
  std::uint64_t bytes = 0;   // of all earlier records
  // The record's sequence number: its time in microseconds since 1970, but above that of all
  // earlier records. Unlike the offset, it survives a restore.
  std::uint64_t time_us = 0;
  std::uint64_t shard_ms = 0;  // on the clock by which records age; see StreamState::GetAgeClock()

  // Whether no field is below that of `bound`.
  [[nodiscard]] bool Reaches(const Position& bound) const {
    return offset >= bound.offset && bytes >= bound.bytes && time_us >= bound.time_us &&
           shard_ms >= bound.shard_ms;
  }

  bool operator==(const Position&) const = default;
};

// The fields of a record that exist since cluster format 13.
struct RecordDetails {
  // By how much the sequence number is ahead of the time, after a clock was set back.
  std::uint64_t lead_us = 0;
  std::uint64_t original_lead_us = 0;  // the same for Record::original_time_us
  // Of a queue's dead letter, which does not expire itself.
  std::uint64_t original_expires_at_ms = kNever;
  std::uint32_t attempts = 0;

  bool operator==(const RecordDetails&) const = default;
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
  std::uint64_t original_time_us = 0;  // not 0: the sequence number of the record that this copies
  RecordDetails details = {};

  // When it was stored, in microseconds since 1970.
  [[nodiscard]] std::uint64_t GetTimeUs() const { return position.time_us - details.lead_us; }
  [[nodiscard]] std::uint64_t GetOriginalTimeUs() const {
    return original_time_us != 0 ? original_time_us - details.original_lead_us : GetTimeUs();
  }
  // The lowest position that the next record can have.
  [[nodiscard]] Position GetEnd() const {
    return {position.offset + 1, position.bytes + encoded.size(), position.time_us + 1,
            position.shard_ms};
  }
  // What is left of the expiry interval, at least 1; or mqtt::kNoExpiry.
  [[nodiscard]] std::uint32_t GetSecondsLeft(std::uint64_t message_ms) const;
};

// What is left until `expires_at_ms`, rounded up; or mqtt::kNoExpiry.
[[nodiscard]] std::uint32_t CountSecondsLeft(std::uint64_t expires_at_ms, std::uint64_t message_ms);

// Ignores `record.encoded`.
void WriteRecord(FieldWriter& out, const Record& record);
// Takes the first record off `bytes`. False if there is none; `bytes` is empty then unless it is
// malformed.
[[nodiscard]] bool TakeRecord(std::span<const std::uint8_t>& bytes, Record& record);
// Takes the records before `offset` off `bytes`, without decoding them.
void SkipRecords(std::span<const std::uint8_t>& bytes, std::uint64_t offset);

}  // namespace tern::streams
