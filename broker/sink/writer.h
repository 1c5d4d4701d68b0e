// Writes the partitions that this node leads to one sink's target: batches, retries, and the search
// for records that the target rejects. It has no thread and no clock of its own.
//
// Dead letters are committed before the target's cursor passes them, and the shard's position
// follows that cursor. A failover therefore skips nothing (G12).

#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/sink/batch_limits.h"
#include "broker/sink/target.h"
#include "broker/streams/calls.h"
#include "storage/base/counter.h"
#include "storage/base/histogram.h"

namespace tern::sink {

struct PartitionState {
  enum class Kind : std::uint8_t { kStarting, kRunning, kRetrying, kPaused, kStopped };

  std::uint32_t partition = 0;
  Kind kind = Kind::kStarting;
  bool is_stuck = false;           // It retries a batch, which Skip() would search.
  std::string last_error = {};     // also after it has recovered
  std::int64_t last_error_ms = 0;  // of the steady clock
};

// What other threads may use.
struct WriterShared {
  static constexpr std::uint32_t kNoShard = UINT32_MAX;
  static constexpr std::size_t kBufferBytesMax = std::size_t{16} << 20U;

  std::atomic<bool> cancelled = false;                      // the target's flag
  std::atomic<std::uint32_t> active_shard = kNoShard;       // whose batch is in flight
  std::atomic<std::size_t> buffer_bytes = kBufferBytesMax;  // for all its partitions on this node
  Counter written;
  Histogram batch_seconds;
};

class Writer {
 public:
  struct Environment {
    const config::Sink& settings;
    Target& target;
    WriterShared& shared;
    std::function<void(streams::Call&&)> call;  // Its reply must come later.
    std::function<std::int64_t()> read_clock_us;
    std::function<std::uint64_t()> read_wall_us;
    std::uint64_t first_call_id = 1;
  };

  explicit Writer(Environment environment)
      : environment_(std::move(environment)), next_call_id_(environment_.first_call_id) {}

  // `led`: by shard; those beyond its end are not led.
  void Assign(const streams::Catalog& catalog, const std::vector<bool>& led);
  void TakeReply(const std::shared_ptr<const streams::Reply>& reply);
  // The record on which each stuck partition fails becomes a dead letter.
  void Skip();
  // Serves one partition, which may block. Returns the time in milliseconds at which the next step
  // is due unless there is input before; INT64_MAX if never.
  [[nodiscard]] std::int64_t Step();

  [[nodiscard]] std::vector<PartitionState> ListStates() const;

 private:
  struct Pending {
    streams::Record record;
    std::int64_t read_ms;
    SharedBytes page = {};  // with the last of its records
  };
  // How far a partition is with finding its position. Each failure leads back to kLoading.
  enum class Phase : std::uint8_t {
    kFollowing,  // It awaits the shard's generation.
    kLoading,    // the target's cursor
    kSyncing,    // It awaits a status that is not older than the cursor.
    kLocating,   // the cursor in the stream
    kDeciding,
    kRewinding,  // It awaits the next generation.
    kWriting,
  };
  struct Partition {
    PartitionState state;
    std::uint32_t shard = 0;
    Phase phase = Phase::kFollowing;
    PositionFacts facts = {};
    std::int64_t seek_fresh_until_ms = 0;
    bool is_attached = false;  // `done` and `facts.cursor` were the target's when it last answered.
    bool is_stopped = false;
    // Not 0: copies in this stream are being revoked, and nothing is read or written.
    streams::Id revoked_stream = 0;
    std::uint64_t revoked_offset = 0;

    streams::Position done = {};  // The target has all records before it.
    streams::Position read = {};
    streams::call::AdvanceSink unlogged = {};  // only the counts, and `has_revoked`
    bool has_unlogged = false;
    std::deque<Pending> pending = {};
    std::size_t pending_bytes = 0;  // of their pages
    // Not 0: the next record exceeds the partition's part of the buffer.
    std::uint32_t next_bytes = 0;

    CulpritSearch search = {};
    std::uint64_t failed_offset = streams::kNever;  // This record has failed alone.
    bool is_skipping = false;
    bool has_write_failed = false;  // The last failure was not one to connect.
    std::uint32_t failures = 0;     // in a row
    std::int64_t retry_ms = 0;
    std::int64_t written_ms = 0;
    // For a record that the target defers.
    std::uint64_t writable_offset = 0;   // The target would take this one.
    std::uint64_t deferred_bytes = 0;    // of those made dead letters, less what was written since
    std::uint64_t sampled_offset = 0;    // the newest of the last sample that was mostly writable
    std::uint32_t writable_samples = 0;  // such samples in a row, each of new records
    std::size_t probed = 0;              // of `pending`
    SharedBytes newest = {};             // a few records from the partition's end

    // The open calls, or 0.
    std::uint64_t follow_call = 0;
    std::uint64_t phase_call = 0;
    std::uint64_t read_call = 0;
    std::uint64_t bury_call = 0;
    std::uint64_t advance_call = 0;
    std::uint64_t end_call = 0;
    std::uint64_t newest_call = 0;
  };
  // What the target has encoded.
  struct Batch {
    const Partition* partition = nullptr;
    std::uint64_t first_offset = 0;
    std::size_t taken = 0;  // records, including those that are skipped
    std::size_t count = 0;
    std::size_t bytes = 0;
    std::optional<streams::Position> retried_end = {};  // of its last retried dead letter
  };

  // The shard (writer_source.cc).
  void Call(const Partition& partition, std::uint64_t& id, decltype(streams::Call::body) body);
  void Cancel(const Partition& partition, std::uint64_t& id);
  void CancelAll(Partition& partition);
  void MakeCalls(Partition& partition);
  void LogProgress(Partition& partition);
  void ReadPage(Partition& partition);
  [[nodiscard]] std::size_t GetPartBytes() const;
  [[nodiscard]] bool HasRoomForLargeRecord(const Partition& partition) const;
  void TakePage(Partition& partition, const streams::Reply& reply);
  [[nodiscard]] bool IsForSink(const streams::Record& record) const;
  static void PopRecords(Partition& partition, std::size_t count);
  // It has two batches, or its part of the memory.
  [[nodiscard]] bool IsBufferFull(const Partition& partition) const;

  // The position (writer_position.cc).
  void Follow(Partition& partition, const streams::QueueStatus& status);
  void LoadCursor(Partition& partition);
  void MakePhaseCall(Partition& partition);
  void TakePhaseReply(Partition& partition, const streams::Reply& reply);
  // False if the shard has refused the call. The partition begins anew then.
  [[nodiscard]] bool TakeStatus(Partition& partition, const streams::Reply& reply);
  void Decide(Partition& partition);
  [[nodiscard]] bool StoreCursor(Partition& partition, const Cursor& cursor);
  void Attach(Partition& partition);
  void Detach(Partition& partition);

  // The batches (writer_batches.cc).
  [[nodiscard]] std::size_t GetBatchLimit(const Partition& partition) const;
  [[nodiscard]] Item MakeItem(const Partition& partition, const streams::Record& record) const;
  // Adds to `batch_`, which begins with the record `first` of those that are pending.
  void FillBatch(const Partition& partition, std::size_t first);
  void PrepareNextBatch(const Partition& current, std::size_t taken);
  void WriteBatch(Partition& partition);
  void HandleFailedBatch(Partition& partition, const Batch& batch, const Result& result);
  // Whether the target would take a record after the first one.
  [[nodiscard]] bool FindWritableRecord(Partition& partition, std::size_t reason_bytes);
  void BuryUnencodable(Partition& partition);
  // Makes dead letters of as many first records.
  void Bury(Partition& partition, const std::vector<std::string>& reasons);

  [[nodiscard]] std::int64_t GetDueMs(const Partition& partition) const;
  // The next one in turn that is due; null if there is none. Lowers `due_ms` to the others' time.
  [[nodiscard]] Partition* FindDue(std::int64_t& due_ms);
  void Serve(Partition& partition);
  // It loads the cursor again after this pause.
  void Reload(Partition& partition, std::int64_t pause_ms);
  void Fail(Partition& partition, const Result& result);
  void Recover(Partition& partition);
  [[nodiscard]] streams::PartitionKey MakeKey(const Partition& partition) const {
    return {definition_.id, partition.state.partition};
  }
  [[nodiscard]] static std::string MakePrintable(std::string_view error);

  [[nodiscard]] const config::Sink& settings() const { return environment_.settings; }
  [[nodiscard]] std::int64_t now_ms() const { return environment_.read_clock_us() / 1000; }

  const Environment environment_;
  streams::Queue definition_;
  std::uint64_t dead_letter_bytes_ = 0;  // the limit of each partition
  std::string stream_id_;
  std::map<std::uint32_t, Partition> partitions_;
  Batch batch_;
  BatchLimit batch_limit_;
  std::uint32_t last_served_ = 0;
  std::uint64_t next_call_id_;
  std::int64_t retry_after_ms_ = 0;  // The target has asked all partitions to wait.
  bool is_open_ = false;
  bool has_warned_ = false;
  static constexpr std::int64_t kLineIntervalMs = 30'000;
  std::int64_t next_failure_line_ms_ = 0;
  std::int64_t next_dead_letter_line_ms_ = 0;
};

}  // namespace tern::sink
