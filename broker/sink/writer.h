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
#include <string>
#include <vector>

#include "broker/sink/target.h"
#include "broker/streams/calls.h"
#include "storage/base/counter.h"
#include "storage/base/histogram.h"

namespace tern::sink {

struct PartitionState {
  enum class Kind : std::uint8_t { kStarting, kRunning, kRetrying, kPaused };

  std::uint32_t partition = 0;
  Kind kind = Kind::kStarting;
  bool is_stuck = false;           // It retries a batch, whose first record Skip() would remove.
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
    std::uint64_t first_call_id = 1;
  };

  explicit Writer(Environment environment)
      : environment_(std::move(environment)), next_call_id_(environment_.first_call_id) {}

  // `led`: by shard; those beyond its end are not led.
  void Assign(const streams::Catalog& catalog, const std::vector<bool>& led);
  void TakeReply(const std::shared_ptr<const streams::Reply>& reply);
  // The first record of each stuck partition becomes a dead letter.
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
  struct Partition {
    PartitionState state;
    std::uint32_t shard = 0;
    streams::SinkPosition position = {};  // generation 0: not known yet
    std::uint64_t target_offset = 0;      // of the target's cursor
    std::uint64_t logged_offset = 0;      // as last sent to the shard
    std::uint64_t read_offset = 0;
    std::uint64_t cursor_max = 0;                  // No writer can have moved the cursor further.
    bool is_rewinding = false;                     // It reads on when the shard has logged that.
    std::optional<std::uint64_t> rewound_us = {};  // the time at `position.rewound_offset`
    std::uint64_t unlogged_records = 0;
    std::deque<Pending> pending = {};
    std::size_t pending_bytes = 0;  // of their pages
    std::uint32_t next_bytes =
        0;                     // not 0: the next record exceeds the partition's part of the buffer
    std::size_t suspects = 0;  // Among so many first records, one is probably rejected.
    std::uint64_t skipped_offset = streams::kNever;
    bool has_format_13 = false;
    bool has_cursor = false;
    bool has_write_failed = false;  // The last failure was not one to connect.
    std::uint32_t failures = 0;     // in a row
    std::int64_t retry_ms = 0;
    std::int64_t written_ms = 0;
    // The open calls, or 0.
    std::uint64_t follow_call = 0;
    std::uint64_t read_call = 0;
    std::uint64_t bury_call = 0;
    std::uint64_t advance_call = 0;
  };

  // The shard (writer_source.cc).
  void Call(const Partition& partition, std::uint64_t& id, decltype(streams::Call::body) body);
  void Cancel(const Partition& partition, std::uint64_t& id);
  void CancelAll(Partition& partition);
  void MakeCalls(Partition& partition);
  [[nodiscard]] std::size_t GetPartBytes() const;
  [[nodiscard]] bool HasRoomForLargeRecord(const Partition& partition) const;
  void TakePage(Partition& partition, const streams::Reply& reply);
  void ReadFrom(Partition& partition, std::uint64_t offset);
  static void PopRecords(Partition& partition, std::size_t count);
  // It has two batches, or its part of the memory.
  [[nodiscard]] bool IsBufferFull(const Partition& partition) const;

  // The target.
  [[nodiscard]] std::int64_t GetDueMs(const Partition& partition) const;
  void Serve(Partition& partition);
  void LoadCursor(Partition& partition);
  void WriteBatch(Partition& partition);
  // Returns the number of records in it.
  [[nodiscard]] std::size_t FillBatch(Partition& partition);
  // Makes dead letters of as many first records.
  void Bury(Partition& partition, const std::vector<std::string>& reasons);
  void Fail(Partition& partition, const Result& result);
  void Recover(Partition& partition);
  [[nodiscard]] Cursor MakeCursor(const Partition& partition, std::uint64_t offset) const;

  [[nodiscard]] const config::Sink& settings() const { return environment_.settings; }
  [[nodiscard]] std::int64_t now_ms() const { return environment_.read_clock_us() / 1000; }

  const Environment environment_;
  streams::Queue definition_;
  std::string stream_id_;
  std::map<std::uint32_t, Partition> partitions_;
  std::uint32_t last_served_ = 0;
  std::uint64_t next_call_id_;
  std::int64_t retry_after_ms_ = 0;  // The target has asked all partitions to wait.
  bool is_open_ = false;
  bool has_warned_ = false;
  std::int64_t next_failure_line_ms_ = 0;
  std::int64_t next_dead_letter_line_ms_ = 0;
};

}  // namespace tern::sink
