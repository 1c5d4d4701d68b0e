// Puts groups into the tables, so that their log can go: when, which, and one after the other.
//
//   due -> [group: rows -> batch -> commit on the I/O pool] for each -> flush -> all: log compacted
//
// A round takes every group that has applied something since its last checkpoint, because an old
// entry of one group alone keeps a segment of the journal. One batch is in memory at a time, and
// one flush makes all of them durable. A round is due when the groups' logs or the machines' young
// rows have grown by much, after an interval (so that a restart replays little), and at the end.
//
// A full device ends the round and it is tried again later; any other error is the end of the
// process, which the host sees to. Home thread: the host's; only the tasks that it gives away run
// elsewhere, one at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "cluster/group/hosted_group.h"
#include "cluster/group/io_task.h"
#include "cluster/raft/types.h"
#include "storage/base/counter.h"
#include "storage/base/histogram.h"
#include "storage/base/status.h"
#include "storage/table/engine.h"

namespace tern::group {

struct CheckpointOptions {
  // Of all groups together: entries in memory and journal, rows that the tables do not have.
  std::uint64_t log_bytes_max = 256ULL << 20U;
  std::uint64_t young_bytes_max = 128ULL << 20U;
  // Dirty rows of one group that make a round due. They become one batch, which takes several times
  // their size in memory. From twice as much the group's proposals stall, as with `stall_bytes`.
  std::uint64_t group_dirty_bytes = UINT64_MAX;
  // Log growth from which a checkpoint starts early if it is cheap (CheckpointPolicy::IsCheap).
  std::uint64_t early_log_bytes = 16ULL << 20U;
  // Entries that the tables have already and that stay because a member lacks them; of all groups
  // together, and never more than a quarter of log_bytes_max. A member that needs older ones gets
  // the whole state instead. Too small: a short absence costs that; too large: memory and journal.
  // While members catch up, the total can approach twice this.
  std::uint64_t keep_bytes_max = 64ULL << 20U;
  // While a round runs and the logs are this large, large proposals wait for its end; from one and
  // a half times as much, all proposals and appends do. Only for GroupSetup::may_stall.
  std::uint64_t stall_bytes = UINT64_MAX;
  // After the last one, where anything was applied since. 0: never for this reason.
  std::uint64_t interval_ms = 60'000;
  // After one that found no room.
  std::uint64_t retry_ms = 2'000;
};

struct CheckpointCounters {
  Gauge table_bytes;     // on disk after the last round
  Counter rounds;        // that ended well
  Counter groups;        // put into the tables by them
  Counter bytes;         // of rows
  Counter without_room;  // rounds that ended for that
  Gauge blocked;         // 1 from such an end to the next good one
  Histogram seconds;     // of good rounds
};

class Checkpoints {
 public:
  // `wake` is called when a task has ended, on its thread.
  Checkpoints(table::Engine& engine, const CheckpointOptions& options, IoTask::RunIo run_io,
              std::function<void()> wake);

  [[nodiscard]] bool Running() const { return stage_ != Stage::kIdle; }
  // The interval begins.
  void StartClock(std::uint64_t now_ms) { begun_ms_ = now_ms; }
  // Somebody waits for the next round; one that is under way does not count.
  void Hasten() { wanted_ = true; }
  // Whether a round is due, given what has grown; and when to look again if nothing grows.
  [[nodiscard]] bool Due(std::uint64_t now_ms, std::uint64_t log_bytes,
                         std::uint64_t young_bytes) const;
  [[nodiscard]] std::optional<std::uint64_t> NextLook(std::uint64_t now_ms) const;

  // Takes those that have something; ends at once where none has. Not while one is running.
  void Begin(std::uint64_t now_ms, const std::vector<HostedGroup*>& groups);
  // Goes on as far as it can. At the end of a round its groups come in `done`, with what their
  // checkpoints are called: their log can go. One with each call, because letting go of all logs in
  // one turn can take longer than an election timeout. An error is fatal, except kFull, which is
  // told once and then waits for its retry.
  struct Done {
    HostedGroup* group;
    raft::SnapshotMeta meta;
  };
  Status Continue(std::uint64_t now_ms, std::optional<Done>& done);

  [[nodiscard]] const CheckpointCounters& counters() const { return counters_; }

 private:
  enum class Stage : std::uint8_t { kIdle, kNext, kCommitting, kFlushing, kEnding };
  struct Part {
    HostedGroup* group;
    std::optional<raft::SnapshotMeta> meta;  // of what was committed
  };

  void StartNext();
  [[nodiscard]] std::optional<Done> EndPart();
  void EndRound(std::uint64_t now_ms);
  void GiveUp(std::uint64_t now_ms, const Status& status);

  table::Engine& engine_;
  const CheckpointOptions options_;
  IoTask task_;
  CheckpointCounters counters_;

  Stage stage_ = Stage::kIdle;
  std::vector<Part> parts_;
  std::size_t next_ = 0;  // of parts_
  std::uint64_t begun_ms_ = 0;
  std::uint64_t not_before_ms_ = 0;
  bool wanted_ = false;
};

}  // namespace tern::group
