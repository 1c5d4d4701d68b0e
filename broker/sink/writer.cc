#include "broker/sink/writer.h"

#include <algorithm>
#include <utility>

#include "broker/mqtt/utf8.h"
#include "storage/base/log.h"

namespace tern::sink {
namespace {

// The cursor passes records that are not written at most this much later.
constexpr std::int64_t kCursorDelayMs = 500;
// An idle sink notices within this time that its database is gone, or was restored.
constexpr std::int64_t kCursorCheckMs = 10'000;
constexpr std::size_t kSinkErrorBytesMax = 500;

}  // namespace

// An error may quote a payload, and becomes an MQTT string, in which clients refuse control
// characters.
std::string Writer::MakePrintable(std::string_view error) {
  std::string text(mqtt::TruncateUtf8(error, kSinkErrorBytesMax));
  for (char& each : text) {
    const auto byte = static_cast<unsigned char>(each);
    if (byte < ' ' || byte > '~') each = byte < ' ' ? ' ' : '?';
  }
  return text;
}

std::int64_t Writer::Step() {
  for (auto& [number, partition] : partitions_) MakeCalls(partition);
  const std::int64_t start_ms = now_ms();
  if (start_ms < retry_after_ms_) return retry_after_ms_;
  std::int64_t due_ms = INT64_MAX;
  Partition* const partition = FindDue(due_ms);
  if (partition == nullptr) return due_ms;
  last_served_ = partition->state.partition;
  environment_.shared.active_shard = partition->shard;
  Serve(*partition);
  environment_.shared.active_shard = WriterShared::kNoShard;
  MakeCalls(*partition);
  return start_ms;
}

Writer::Partition* Writer::FindDue(std::int64_t& due_ms) {
  const std::int64_t time_ms = now_ms();
  auto next = partitions_.upper_bound(last_served_);
  for (std::size_t left = partitions_.size(); left > 0; --left, ++next) {
    if (next == partitions_.end()) next = partitions_.begin();
    due_ms = std::min(due_ms, GetDueMs(next->second));
    if (due_ms <= time_ms) return &next->second;
  }
  return nullptr;
}

std::int64_t Writer::GetDueMs(const Partition& partition) const {
  if (partition.bury_call != 0) return INT64_MAX;
  const bool keeps_cursor = environment_.target.keeps_cursor();
  // A seek reaches the cursor even during a pause.
  if (partition.phase == Phase::kLoading && (keeps_cursor || !definition_.is_paused))
    return partition.retry_ms;
  if (partition.phase == Phase::kDeciding) return 0;
  if (partition.phase != Phase::kWriting || definition_.is_paused || partition.revoked_stream != 0)
    return INT64_MAX;
  if (partition.pending.empty()) {
    if (partition.done.offset < partition.read.offset) return partition.written_ms + kCursorDelayMs;
    return keeps_cursor ? partition.written_ms + kCursorCheckMs : INT64_MAX;
  }
  const bool is_complete =
      partition.pending.size() >= GetBatchLimit(partition) || partition.search.is_active() ||
      partition.pending_bytes >= settings().batch_bytes || IsBufferFull(partition);
  return is_complete ? 0 : partition.pending.front().read_ms + settings().batch_wait.count();
}

void Writer::Serve(Partition& partition) {
  if (!is_open_) {
    batch_ = {};
    const Result result = environment_.target.Open();
    if (!result.ok()) {
      for (auto& [number, each] : partitions_) Fail(each, result);
      return;
    }
    is_open_ = true;
  }
  if (partition.phase == Phase::kDeciding) return Decide(partition);
  if (partition.phase == Phase::kLoading || partition.done.offset >= partition.read.offset)
    return LoadCursor(partition);
  WriteBatch(partition);
}

void Writer::Reload(Partition& partition, std::int64_t pause_ms) {
  partition.retry_ms = now_ms() + pause_ms;
  if (partition.phase == Phase::kFollowing) return;
  Cancel(partition, partition.phase_call);
  partition.phase = Phase::kLoading;
}

void Writer::Fail(Partition& partition, const Result& result) {
  is_open_ = partition.has_write_failed = false;
  if (environment_.shared.cancelled) return Reload(partition, 0);
  const std::int64_t pause_ms = settings().retry_min.count() << std::min(partition.failures++, 24U);
  Reload(partition,
         std::min(std::max(pause_ms, result.retry_after_ms), settings().retry_max.count()));
  if (result.retry_after_ms != 0) retry_after_ms_ = partition.retry_ms;
  // A stop's advice stays while the target is unreachable.
  if (partition.is_stopped && !partition.state.last_error.empty()) return;
  partition.state.last_error = MakePrintable(result.error);
  partition.state.last_error_ms = now_ms();
  if (now_ms() < next_failure_line_ms_) return;
  next_failure_line_ms_ = now_ms() + kLineIntervalMs;
  has_warned_ = true;
  log::Warn(partition.is_stopped ? "a sink has stopped" : "a sink cannot write, and will retry",
            {{"sink", definition_.name}, {"error", partition.state.last_error}});
}

void Writer::Recover(Partition& partition) {
  if (std::exchange(partition.failures, 0) != 0 && std::exchange(has_warned_, false)) {
    log::Info("a sink writes again", {{"sink", definition_.name}});
  }
}

void Writer::Skip() {
  for (const PartitionState& state : ListStates()) {
    if (!state.is_stuck) continue;
    Partition& partition = partitions_.at(state.partition);
    partition.is_skipping = true;
    partition.retry_ms = retry_after_ms_ = 0;
  }
}

std::vector<PartitionState> Writer::ListStates() const {
  using Kind = PartitionState::Kind;
  std::vector<PartitionState> states;
  for (const auto& [number, partition] : partitions_) {
    PartitionState& state = states.emplace_back(partition.state);
    state.kind = partition.is_attached ? Kind::kRunning : Kind::kStarting;
    if (partition.failures != 0) state.kind = Kind::kRetrying;
    if (partition.is_stopped) state.kind = Kind::kStopped;
    if (definition_.is_paused) state.kind = Kind::kPaused;
    state.is_stuck =
        state.kind == Kind::kRetrying && partition.has_write_failed && !partition.pending.empty();
  }
  return states;
}

}  // namespace tern::sink
