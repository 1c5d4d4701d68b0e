// Decides where a sink goes on, from what its target and its shard know. Either may have gone back
// in time. Pure; "Positions" in README.md has the invariants.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/streams/calls.h"

namespace tern::sink {

// Why a sink writes nothing until its next seek.
struct Stop {
  // The values are stored in the target.
  enum class Cause : std::uint8_t {
    kNone = 0,
    kTargetAhead = 1,       // and new records cannot be told from those that it has
    kSeekOvertaken = 2,     // The target went back before a seek had reached it.
    kBeforeFork = 3,        // It is from a generation that had other dead letters.
    kRetriesForgotten = 4,  // The broker went back to before dead letters were retried.
    kLast = kRetriesForgotten,
  };

  Cause cause = Cause::kNone;
  std::uint64_t time_us = 0;  // to seek to, if that is known

  bool operator==(const Stop&) const = default;
};

// How far a target has a partition. It changes in the transaction of each batch.
struct Cursor {
  std::uint64_t generation = 0;  // see streams::QualifyGeneration()
  std::uint64_t offset = 0;      // of the next record
  // The rest is 0 if release 0.8 has moved the cursor last.
  std::uint64_t sequence_us = 0;     // Records with a lower sequence number are done.
  std::uint64_t dead_letters = 0;    // the shard's total
  std::uint64_t retried_offset = 0;  // after the last retried dead letter that was written
  // The same as a sequence number, which a seek does not take back: the rows that the operator
  // deletes for it are chosen by their original time.
  std::uint64_t retried_us = 0;
  Stop stop = {};
  // The records that only the target has, because the broker has gone back to before them.
  struct Orphans {
    std::uint64_t offset = 0;  // of the stream's first record after them
    std::uint64_t count = 0;

    bool operator==(const Orphans&) const = default;
  } orphans = {};

  [[nodiscard]] streams::SinkMark mark() const { return {generation, offset}; }
  bool operator==(const Cursor&) const = default;
};

struct PositionFacts {
  streams::QueueStatus status = {};  // read after the cursor
  std::optional<Cursor> cursor = {};
  bool has_format_13 = false;
  bool is_seek_fresh = false;  // The generation is only seconds old.
  std::uint64_t now_us = 0;
  // The first record that reaches ChooseBound(), and whether records before it were trimmed.
  streams::Position found = {};
  bool is_found_oldest = false;

  [[nodiscard]] std::uint64_t GetGeneration() const {
    return streams::QualifyGeneration(status.key.id, status.sink.generation);
  }
};

struct PositionStep {
  enum class Kind : std::uint8_t {
    kContinue,  // at `found`
    kStore,     // Replace the cursor by `cursor`, and continue at `found`.
    kRelease,   // Replace the cursor by `cursor`, which has no stop, and decide again.
    kRewind,    // Send `rewind` to the shard, and decide again.
    kStop,      // Replace the cursor by `cursor`, and write nothing.
    kWait,      // The cursor is missing, and a restore may still bring it.
  };

  Kind kind = Kind::kContinue;
  Cursor cursor = {};
  streams::call::RewindSink rewind = {};
};

// What to look up in the stream. It needs only the status and the cursor.
[[nodiscard]] streams::Position ChooseBound(const PositionFacts& facts);
[[nodiscard]] PositionStep DecidePosition(const PositionFacts& facts);

// What has happened, and what the operator should do.
[[nodiscard]] std::string ExplainStop(const Stop& stop);
// How it begins for Stop::Cause::kRetriesForgotten.
inline constexpr std::string_view kDeadLettersUncertain =
    "the broker went back in time, so its dead letters may already be in the table";
inline constexpr std::string_view kCursorMissing =
    "the database has no position for this sink, as during a restore, and the sink waits for it; "
    "if no restore is running, pause the sink, seek to where the table ends, and resume it";

}  // namespace tern::sink
