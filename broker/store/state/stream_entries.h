// The log entries of streams and queues (FORMAT.md). They exist since cluster format 12.

#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/store/state/body_id.h"
#include "broker/store/state/source.h"
#include "broker/streams/calls.h"
#include "storage/base/fields.h"

namespace tern::replica {

struct AppendEntry {
  // A publish has none of the fields after `cause`. The others have one target, and do nothing if
  // they are applied a second time.
  enum class Cause : std::uint8_t {
    kPublish = 0,
    kImport = 1,          // only if `time_us` is later than that of the last import
    kDeadLetter = 2,      // finishes the job that ends at `moved_end`, in the queue `moved_from`
    kRetry = 3,           // deletes the record that ends at `moved_end`, in the log `moved_from`
    kSinkDeadLetter = 4,  // as kDeadLetter, for a sink in its `generation`
    kKeep = 5,            // format 13; the payload is a record for StreamLog::Keep()
    kSinkDeadCopy = 6,    // format 13; as kSinkDeadLetter, and removes the retried record
    kLast = kSinkDeadCopy,
  };

  mqtt::MessageView message = {};
  std::vector<streams::PartitionKey> targets = {};
  Source source = {};
  BodyId body = 0;            // a resident one with the payload, which `message` then lacks
  std::uint64_t time_us = 0;  // the leader's; applying makes it unique
  Cause cause = Cause::kPublish;
  streams::Id moved_from = 0;
  streams::Position moved_end = {};
  streams::Id only_for = 0;
  std::string_view reason = {};
  std::uint32_t generation = 0;
  std::uint64_t original_time_us = 0;
  streams::RecordDetails details = {};  // Only an import has a `lead_us`.
};

// Deletes the records before `first`, also from the partition's queues. Only a purge deletes those
// that are kept for jobs.
struct TrimStreamEntry {
  streams::PartitionKey key;
  streams::Position first = {};
  bool is_purge = false;  // The queues count no loss.
};

// Deletes the partitions and the queue with this ID.
struct DropStreamEntry {
  streams::Id id = 0;
};

// Creates or replaces a queue's position.
struct StartQueueEntry {
  streams::PartitionKey key;
  streams::Id stream = 0;
  std::uint64_t next_offset = 0;  // limited to the partition's records
  std::vector<streams::Job> jobs = {};
  std::uint32_t generation_min = 0;  // format 13, of a sink; see MakeSinkGeneration()
};

struct SettleEntry {
  streams::PartitionKey key;
  std::uint64_t next_offset = 0;           // never lowers it
  std::vector<std::uint64_t> opened = {};  // the queue's records among those that this passes
  std::vector<streams::Job> failed = {};
  std::vector<std::uint64_t> finished = {};
};

// See streams::call::SavePositions.
struct PositionsEntry {
  SessionId session;
  std::string_view subscription = {};
  std::vector<std::uint64_t> position = {};
};

struct AdvanceSinkEntry : streams::call::AdvanceSink {};

// Turns on the rules of format 13 for the shard's streams.
struct UpgradeStreamsEntry {};

// Format 13. Deletes single records: dead letters, or kept ones, whose jobs are then lost.
struct RemoveRecordsEntry {
  streams::PartitionKey key;
  std::vector<std::uint64_t> offsets = {};
};

// Format 13.
struct RewindSinkEntry {
  streams::call::RewindSink rewind = {};
  std::uint32_t generation_min = 0;
};

// Format 13. What a leader does to a sink's dead letters.
struct NoteSinkEntry {
  streams::PartitionKey key;
  std::uint64_t lost = 0;                // It deletes so many at their size limit.
  streams::SinkHistory::Fork fork = {};  // It revokes some, unless the generation is 0.
};

// Without the source and the body, which entry.cc handles for all kinds.
void Write(FieldWriter& out, const AppendEntry& entry);
void Read(FieldReader& in, AppendEntry& entry);
void Write(FieldWriter& out, const TrimStreamEntry& entry);
void Read(FieldReader& in, TrimStreamEntry& entry);
void Write(FieldWriter& out, const DropStreamEntry& entry);
void Read(FieldReader& in, DropStreamEntry& entry);
void Write(FieldWriter& out, const StartQueueEntry& entry);
void Read(FieldReader& in, StartQueueEntry& entry);
void Write(FieldWriter& out, const SettleEntry& entry);
void Read(FieldReader& in, SettleEntry& entry);
void Write(FieldWriter& out, const PositionsEntry& entry);
void Read(FieldReader& in, PositionsEntry& entry);
void Write(FieldWriter& out, const AdvanceSinkEntry& entry);
void Read(FieldReader& in, AdvanceSinkEntry& entry);
inline void Write(FieldWriter& /*out*/, const UpgradeStreamsEntry& /*entry*/) {}
inline void Read(FieldReader& /*in*/, UpgradeStreamsEntry& /*entry*/) {}
void Write(FieldWriter& out, const RemoveRecordsEntry& entry);
void Read(FieldReader& in, RemoveRecordsEntry& entry);
void Write(FieldWriter& out, const RewindSinkEntry& entry);
void Read(FieldReader& in, RewindSinkEntry& entry);
void Write(FieldWriter& out, const NoteSinkEntry& entry);
void Read(FieldReader& in, NoteSinkEntry& entry);

}  // namespace tern::replica
