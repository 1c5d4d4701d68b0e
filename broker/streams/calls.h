// What readers, queue members and the admin API ask of a shard's leader, and its replies.
//
// session::Store::CallStream() takes a call to the leader, on any node, and repeats it to each new
// leader until it has its reply or is cancelled. The reply comes through
// StoreEvents::OnStreamReply(). A partition that does not exist counts as empty.

#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "broker/streams/catalog.h"
#include "broker/streams/record.h"
#include "storage/base/shared_bytes.h"

namespace tern::streams {

// Records of one partition that a queue has in flight, retrying or waiting.
inline constexpr std::size_t kOpenJobsMax = 65'536;

// A record that a queue has not finished.
struct Job {
  std::uint64_t offset = 0;
  std::uint32_t failures = 0;  // attempts before the current one

  auto operator<=>(const Job&) const = default;  // NOLINT(modernize-use-nullptr)
};

// How a delivery to a member has ended. The values are part of the format.
enum class Outcome : std::uint8_t {
  kFinished = 0,
  kRejected = 1,        // becomes a dead letter
  kFailed = 2,          // retried after a pause
  kTooLarge = 3,        // likewise
  kTimedOut = 4,        // likewise
  kConnectionLost = 5,  // retried at once
  kDenied = 6,          // costs no attempt
  kLast = kDenied,
};

// The part of a target's cursor that the shard remembers.
struct SinkMark {
  std::uint64_t generation = 0;  // see QualifyGeneration(); 0: there is none
  std::uint64_t offset = 0;

  auto operator<=>(const SinkMark&) const = default;  // NOLINT(modernize-use-nullptr)
};

// It also rises when a sink is deleted and defined again.
[[nodiscard]] constexpr std::uint64_t QualifyGeneration(Id sink, std::uint32_t generation) {
  return sink << 32U | generation;
}

namespace call {

// Reply: `records`, `message_ms`, `age_clock_ms`, `next` and `has_more`, and as `count` the records
// from `from.offset` on that were already trimmed. A read scans a bounded number of bytes, so there
// may be more although no record has matched.
struct Read {
  PartitionKey key;
  Position from = {};  // the first record that reaches it; offset kNever: the present end
  std::uint64_t before_offset = kNever;
  std::string filter = {};  // empty: all topics
  std::uint32_t records_max = UINT32_MAX;
  std::uint32_t bytes_max = 128U << 10U;  // The last record may exceed it.
  // For a record that matches, also if it wants none. It ends after some seconds if others came.
  bool waits = false;
  // Expired records, those for a single queue and, unless it waits, those that are kept for jobs.
  bool includes_hidden = false;
  // Format 13: `from.time_us` is a time and not a sequence number; older records do not match.
  bool is_by_time = false;
  // Format 13: the page ends before a larger record. If it is empty then, `next_bytes` is that
  // size.
  std::uint32_t record_bytes_max = UINT32_MAX;
};

// From a queue's member, which uses one call ID for a partition until it cancels that. A call with
// `room` gets a reply with `records`, `jobs` and `message_ms`. Unless that `has_more`, the member
// waits for a reply that `is_wakeup`, and answers it with a call, even if it has no room.
// A reply whose `count` is 1 has one job, which must run alone: it may have crashed a worker.
//
// Two outcomes mean something even if the job is no longer the member's, as after its own kDenied.
// kTimedOut: the connection keeps a copy until its next outcome. kConnectionLost: the job was among
// several that were in flight, and must run alone.
struct Work {
  struct Result {
    Job job;
    Outcome outcome = Outcome::kFinished;
  };

  PartitionKey key;
  std::string client_id = {};
  std::string scope = {};  // what the member may read; see session::EncodeScope()
  std::uint32_t room = 0;
  std::vector<Result> results = {};
  std::vector<Job> held = {};  // from an earlier leader; the proxy sets it
};

// Ends the call with the same ID, and has no reply. A member's jobs go to others.
struct Cancel {};

// Logs where a subscription of the connection's durable session resumes. It goes to the session's
// shard, whatever Call::shard says.
struct SavePositions {
  std::string subscription;
  std::vector<std::uint64_t> position;  // see EncodePosition()
};

// Reply: `partitions` and `queues` of the shard. A queue is missing until its start is logged.
struct Describe {
  Id stream = 0;  // 0: all
  bool lists_jobs = false;
};

// Reply: `flagged` (see Catalog::Flag), as soon as that differs from `known`.
struct WatchFlags {
  std::vector<PartitionKey> known;
};

// Deletes all records of a partition, or finishes all of them for a queue. Reply: `count`.
struct Purge {
  PartitionKey key;
  bool is_queue = false;
};

// Moves a page of a queue's or sink's dead letters back into it, or deletes them. Those whose
// message has expired are not retried. Reply: `count`, `expired`, `has_more`, and as `next.offset`
// the `from_offset` of the next call.
struct Retry {
  PartitionKey key;                 // of the queue
  std::uint64_t before_offset = 0;  // in its dead letters
  // The rest needs format 13.
  std::uint64_t from_offset = 0;
  std::string filter = {};  // empty: all topics
  std::string reason = {};  // a part of it; empty: any
  bool deletes = false;
};

// Appends records with their sequence number, message, `only_for`, reason and details, in which
// `original_expires_at_ms` counts from now. Reply: `count`, and as `next` the partition's end.
// Skips those that are not newer than the last imported one, so a repeat is harmless.
struct Import {
  PartitionKey key;
  SharedBytes records;
};

// Replaces a queue's position, for a restore or a sink's seek. Reply: `count` is 0 if the queue is
// not known.
struct SetQueue {
  PartitionKey key;
  std::uint64_t next_offset = 0;
  std::vector<Job> jobs = {};  // below `next_offset`
};

// Reply: the sink as the only one of `queues`, as soon as it has another generation.
struct FollowSink {
  PartitionKey key;
  std::uint32_t generation = 0;
};

// Logs how far a sink's target has the partition, which at format 12 may be less than before.
// Reply: the sink as the only one of `queues`, unless the caller's node no longer leads. This and
// the next three calls do nothing in another generation.
struct AdvanceSink {
  PartitionKey key;
  std::uint32_t generation = 0;
  std::uint64_t next_offset = 0;
  std::uint64_t written = 0;  // records since the last call
  // The rest needs format 13.
  std::uint64_t skipped = 0;
  SinkMark cursor = {};      // the target's, if it keeps one
  bool has_revoked = false;  // RevokeCopies is done from `next_offset` on
  // As the cursor counts them; a decrease is a loss. Not sent to other nodes, which refuse the
  // call.
  std::uint64_t orphans = 0;
};

// Appends records of the partition, with their reasons, to a sink's dead letters. Reply: as for
// AdvanceSink.
struct BuryForSink {
  PartitionKey key;
  std::uint32_t generation = 0;
  SharedBytes records;
};

// Format 13. Begins a generation at the place where the target's cursor was found, because the
// target or the broker has gone back in time. Reply: as for AdvanceSink.
struct RewindSink {
  PartitionKey key;
  std::uint32_t generation = 0;
  std::uint64_t next_offset = 0;  // The records from here on that are gone count as lost.
  std::uint64_t time_us = 0;      // the sequence number there
  SinkMark cursor = {};
  std::uint64_t dead_letters = 0;  // as the target has counted; those that the shard lacks are lost
  bool has_diverged = false;       // The broker has lost a part of the history that the target has.
};

// Format 13. Removes a page of a sink's dead letters, or of their retried copies, whose originals
// will be read again from `start` on. Reply: as for AdvanceSink, and `next` and `has_more`.
struct RevokeCopies {
  PartitionKey key;
  std::uint32_t generation = 0;
  Position start = {};
  Id stream = 0;  // the sink's, or that of its dead letters
  std::uint64_t from_offset = 0;
};

// Format 13. Reply: a page of the stream's durable `readers` whose sessions are in the shard, and
// `has_more`, with the next call's `from_session` as `count`.
struct ListReaders {
  Id stream = 0;
  std::uint64_t from_session = 0;
};

}  // namespace call

struct Call {
  std::uint64_t id = 0;  // unique among the connection's open calls
  std::uint32_t shard = 0;
  // The order is part of the format.
  std::variant<call::Cancel, call::Read, call::Work, call::SavePositions, call::Describe,
               call::WatchFlags, call::Purge, call::Retry, call::Import, call::SetQueue,
               call::FollowSink, call::AdvanceSink, call::BuryForSink, call::ListReaders,
               call::RewindSink, call::RevokeCopies>
      body = {};
};

struct PartitionStatus {
  PartitionKey key;
  Position first = {};  // equals `end` if it is empty
  Position end = {};    // Record::GetEnd() of the last record
  bool is_full = false;
  // The rest exists since format 13. Records before `first` that are kept for open jobs:
  std::uint64_t kept_records = 0;
  std::uint64_t kept_bytes = 0;
  std::uint64_t removed_records = 0;  // from `first` on; their bytes still count
  // By how much the sequence numbers of `first` and `end` are ahead of their times.
  std::uint64_t first_lead_us = 0;
  std::uint64_t end_lead_us = 0;

  [[nodiscard]] std::uint64_t CountRecords() const {
    return end.offset - first.offset + kept_records - removed_records;
  }
  [[nodiscard]] std::uint64_t CountBytes() const { return end.bytes - first.bytes + kept_bytes; }
  // Unless it is empty.
  [[nodiscard]] std::uint64_t GetNewestTimeUs() const { return end.time_us - end_lead_us - 1; }
  [[nodiscard]] std::uint64_t GetOldestTimeUs() const {
    return std::min(first.time_us - first_lead_us, GetNewestTimeUs());
  }
};

struct ReaderStatus {
  std::string client_id;
  std::string subscription;
  bool is_connected = false;
  std::vector<std::uint64_t> position = {};  // see DecodePosition()
};

// What format 13 adds to a SinkPosition; see "Positions" in broker/sink/README.md.
struct SinkHistory {
  // From this place on, the generation's dead letters differ from those of earlier ones.
  struct Fork {
    std::uint32_t generation = 0;
    std::uint64_t offset = 0;
    std::uint64_t time_us = 0;

    bool operator==(const Fork&) const = default;
  };

  SinkMark cursor = {};    // as last seen
  bool is_rewind = false;  // The generation was begun by RewindSink, and not by a seek.
  // After the last original whose dead letter an earlier generation made, and that is not revoked.
  std::uint64_t unrevoked_end = 0;
  std::uint64_t skipped = 0;     // records since the sink was created
  std::vector<Fork> forks = {};  // Generations and offsets rise.

  bool operator==(const SinkHistory&) const = default;
};

// What a sink has in a partition besides a queue's next offset.
struct SinkPosition {
  std::uint32_t generation = 0;    // not 0; each seek and each RewindSink begins a higher one
  std::uint64_t start_offset = 0;  // of this generation
  // For release 0.8: the last seek or refill went to this offset, when the partition had this end.
  std::uint64_t rewound_offset = 0;
  std::uint64_t rewound_end = 0;
  std::uint64_t buried_offset = 0;  // after the last dead letter of this generation
  SinkHistory history = {};

  [[nodiscard]] bool has_history() const { return history != SinkHistory(); }
};

struct QueueStatus {
  struct Member {
    std::string client_id;
    std::uint32_t in_flight = 0;
  };

  PartitionKey key;
  // All records from this one on are unfinished, and so are `jobs`.
  std::uint64_t next_offset = 0;
  std::vector<Job> jobs = {};  // only with Describe::lists_jobs
  // Unfinished records. This and `lost` include those that were not matched against the filter yet.
  std::uint64_t lag = 0;
  std::uint64_t oldest_time_us = 0;  // of those; 0 if there is none
  std::uint32_t retrying = 0;
  bool is_blocked = false;  // at kOpenJobsMax
  std::vector<Member> members = {};
  // Replicated totals since the queue was created.
  std::uint64_t finished = 0;
  std::uint64_t lost = 0;
  std::uint64_t dead_letters = 0;
  SinkPosition sink = {};
  std::uint64_t newly_lost = 0;  // of `lost`, under this leader; not sent to other nodes
};

struct Reply {
  std::uint64_t id = 0;
  SharedBytes records = {};      // for TakeRecord()
  std::uint64_t message_ms = 0;  // the shard's message time
  Position next = {};            // where the next read begins
  bool has_more = false;
  bool is_wakeup = false;
  std::uint64_t count = 0;
  std::vector<Job> jobs = {};  // one for each record
  std::vector<PartitionKey> flagged = {};
  std::vector<PartitionStatus> partitions = {};
  std::vector<QueueStatus> queues = {};
  // The rest exists since format 13, where the first is never 0.
  std::uint64_t age_clock_ms = 0;  // the present Position::shard_ms
  std::uint32_t next_bytes = 0;
  std::uint64_t expired = 0;
  std::vector<ReaderStatus> readers = {};
};

// Without Call::shard.
void WriteCall(FieldWriter& out, const Call& call);
[[nodiscard]] Call ReadCall(FieldReader& in);
void WriteReply(FieldWriter& out, const Reply& reply);
[[nodiscard]] Reply ReadReply(FieldReader& in);

}  // namespace tern::streams
