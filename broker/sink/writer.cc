#include "broker/sink/writer.h"

#include <algorithm>
#include <utility>

#include "broker/auth/publisher.h"
#include "broker/mqtt/utf8.h"
#include "storage/base/log.h"

namespace tern::sink {
namespace {

// The cursor passes records that are not written at most this much later.
constexpr std::int64_t kCursorDelayMs = 500;
// An idle sink notices within this time that its database is gone, or was restored.
constexpr std::int64_t kCursorCheckMs = 10'000;
constexpr std::int64_t kSinkLineIntervalMs = 30'000;
constexpr std::size_t kSinkErrorBytesMax = 500;

// An error may quote a payload, and becomes an MQTT string, in which clients refuse control
// characters.
std::string MakePrintableError(std::string_view error) {
  std::string text(mqtt::TruncateUtf8(error, kSinkErrorBytesMax));
  for (char& each : text) {
    const auto byte = static_cast<unsigned char>(each);
    if (byte < ' ' || byte > '~') each = byte < ' ' ? ' ' : '?';
  }
  return text;
}

}  // namespace

std::int64_t Writer::Step() {
  for (auto& [number, partition] : partitions_) MakeCalls(partition);
  const std::int64_t start_ms = now_ms();
  if (start_ms < retry_after_ms_) return retry_after_ms_;
  std::int64_t due_ms = INT64_MAX;
  auto next = partitions_.upper_bound(last_served_);
  for (std::size_t left = partitions_.size(); left > 0; --left, ++next) {
    if (next == partitions_.end()) next = partitions_.begin();
    due_ms = std::min(due_ms, GetDueMs(next->second));
    if (due_ms > start_ms) continue;
    last_served_ = next->first;
    environment_.shared.active_shard = next->second.shard;
    Serve(next->second);
    environment_.shared.active_shard = WriterShared::kNoShard;
    MakeCalls(next->second);
    return start_ms;
  }
  return due_ms;
}

std::int64_t Writer::GetDueMs(const Partition& partition) const {
  if (partition.position.generation == 0 || partition.bury_call != 0) return INT64_MAX;
  const bool keeps_cursor = environment_.target.keeps_cursor();
  if (!partition.has_cursor && (keeps_cursor || !definition_.is_paused)) return partition.retry_ms;
  if (definition_.is_paused) return INT64_MAX;
  if (partition.pending.empty()) {
    if (partition.target_offset < partition.read_offset)
      return partition.written_ms + kCursorDelayMs;
    return keeps_cursor ? partition.written_ms + kCursorCheckMs : INT64_MAX;
  }
  const std::size_t items_max =
      std::min<std::size_t>(settings().batch_messages, environment_.target.batch_items_max());
  const bool is_complete = partition.pending.size() >= items_max || partition.suspects != 0 ||
                           partition.pending_bytes >= settings().batch_bytes ||
                           IsBufferFull(partition);
  return is_complete ? 0 : partition.pending.front().read_ms + settings().batch_wait.count();
}

void Writer::Serve(Partition& partition) {
  if (!is_open_) {
    const Result result = environment_.target.Open();
    if (!result.ok()) {
      for (auto& [number, each] : partitions_) Fail(each, result);
      return;
    }
    is_open_ = true;
  }
  if (!partition.has_cursor || partition.target_offset == partition.read_offset) {
    return LoadCursor(partition);
  }
  if (!partition.pending.empty() &&
      partition.pending.front().record.position.offset == partition.skipped_offset) {
    return Bury(partition, {"skipped: " + partition.state.last_error});
  }
  WriteBatch(partition);
}

Cursor Writer::MakeCursor(const Partition& partition, std::uint64_t offset) const {
  return {stream_id_, partition.state.partition,
          definition_.id << 32U | partition.position.generation, offset};
}

void Writer::LoadCursor(Partition& partition) {
  if (environment_.target.keeps_cursor()) {
    Cursor cursor = MakeCursor(partition, partition.position.start_offset);
    if (const Result result = environment_.target.LoadCursor(cursor); !result.ok()) {
      return Fail(partition, result);
    }
    if (cursor.offset > partition.cursor_max) {
      return Fail(partition, {Result::Kind::kRetry,
                              "the database is ahead of the stream, as after restoring a copy of "
                              "the data directory; pause the sink, seek and resume"});
    }
    if (cursor.offset < partition.logged_offset) {
      partition.is_rewinding = true;
      log::Warn(
          "a sink's database is behind its position, and gets what the stream still has",
          {{"sink", definition_.name}, {"partition", cursor.partition}, {"offset", cursor.offset}});
    }
    if (cursor.offset != partition.target_offset) ReadFrom(partition, cursor.offset);
  }
  partition.has_cursor = true;
  partition.written_ms = now_ms();
  if (partition.target_offset == partition.read_offset) Recover(partition);
}

std::size_t Writer::FillBatch(Partition& partition) {
  Target& target = environment_.target;
  const std::size_t items_max =
      std::min<std::size_t>({settings().batch_messages, target.batch_items_max(),
                             partition.suspects == 0 ? SIZE_MAX : (partition.suspects + 1) / 2});
  std::vector<std::string> errors;  // of the first records
  std::size_t count = 0;
  std::size_t bytes = 0;
  target.ClearBatch();
  for (const Pending& pending : partition.pending) {
    const streams::Record& record = pending.record;
    bytes += record.encoded.size();
    if (count == items_max || (count != 0 && bytes > settings().batch_bytes)) break;
    const auth::Names publisher = auth::ReadPublisher(record.message.publisher);
    std::optional<std::string> error = target.Add(LocalizeItem(
        settings(),
        {record.message, publisher.client_id, publisher.user_name, record.GetOriginalTimeUs(),
         stream_id_, partition.state.partition, record.position.offset}));
    if (error ? count != 0 : !errors.empty()) break;
    if (error) {
      errors.push_back(std::move(*error));
    } else {
      ++count;
    }
  }
  if (!errors.empty()) Bury(partition, errors);
  return count;
}

void Writer::WriteBatch(Partition& partition) {
  const std::int64_t start_us = environment_.read_clock_us();
  const std::size_t count = FillBatch(partition);
  if (partition.bury_call != 0) return;
  const std::uint64_t next_offset = count < partition.pending.size()
                                        ? partition.pending[count].record.position.offset
                                        : partition.read_offset;
  partition.cursor_max = std::max(partition.cursor_max, next_offset);
  Result result;
  if (count != 0 || environment_.target.keeps_cursor()) {
    result = environment_.target.Write(MakeCursor(partition, partition.target_offset), next_offset);
  }
  if (result.kind == Result::Kind::kMoved) {
    partition.has_cursor = false;
    partition.retry_ms = now_ms() + settings().retry_min.count();
  } else if (result.kind == Result::Kind::kRejected && count != 0) {
    if (count == 1) Bury(partition, {result.error});
    // After a dead letter, the next record goes alone, because all of them may be bad.
    partition.suspects = count;
    Recover(partition);
  } else if (!result.ok()) {
    Fail(partition, result);
    partition.has_write_failed = true;
  } else {
    PopRecords(partition, count);
    partition.target_offset = next_offset;
    partition.unlogged_records += count;
    partition.written_ms = now_ms();
    Recover(partition);
    if (count == 0) return;
    environment_.shared.written.Add(count);
    environment_.shared.batch_seconds.Observe(
        static_cast<double>(environment_.read_clock_us() - start_us) * 1e-6);
  }
}

void Writer::Bury(Partition& partition, const std::vector<std::string>& reasons) {
  FieldWriter records;
  streams::Record record;
  for (std::size_t i = 0; i < reasons.size(); ++i) {
    record = partition.pending[i].record;
    const std::string reason = MakePrintableError(reasons[i]);
    record.reason = reason;
    streams::WriteRecord(records, record);
  }
  // A reason may quote the payload, which is neither for the log nor for a read token.
  partition.state.last_error =
      "a message became a dead letter; " + settings().source.name + ".dead has the reason";
  partition.state.last_error_ms = now_ms();
  if (now_ms() >= next_dead_letter_line_ms_) {
    next_dead_letter_line_ms_ = now_ms() + kSinkLineIntervalMs;
    log::Warn("a message became a dead letter; 'ternctl stream read NAME.dead' shows why",
              {{"sink", definition_.name}, {"topic", record.message.topic}});
  }
  PopRecords(partition, reasons.size());
  Call(partition, partition.bury_call,
       streams::call::BuryForSink{{definition_.id, partition.state.partition},
                                  partition.position.generation,
                                  SharedBytes::Copy(AsBytes(records.text()))});
}

void Writer::Fail(Partition& partition, const Result& result) {
  is_open_ = partition.has_cursor = partition.has_write_failed = false;
  if (environment_.shared.cancelled) return;
  const std::int64_t pause_ms = settings().retry_min.count() << std::min(partition.failures++, 24U);
  partition.retry_ms =
      now_ms() + std::min(std::max(pause_ms, result.retry_after_ms), settings().retry_max.count());
  if (result.retry_after_ms != 0) retry_after_ms_ = partition.retry_ms;
  partition.state.last_error = MakePrintableError(result.error);
  partition.state.last_error_ms = now_ms();
  if (now_ms() < next_failure_line_ms_) return;
  next_failure_line_ms_ = now_ms() + kSinkLineIntervalMs;
  has_warned_ = true;
  log::Warn("a sink cannot write, and will retry",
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
    partition.skipped_offset = partition.pending.front().record.position.offset;
    partition.retry_ms = retry_after_ms_ = 0;
  }
}

std::vector<PartitionState> Writer::ListStates() const {
  using Kind = PartitionState::Kind;
  std::vector<PartitionState> states;
  for (const auto& [number, partition] : partitions_) {
    PartitionState& state = states.emplace_back(partition.state);
    state.kind = partition.has_cursor ? Kind::kRunning : Kind::kStarting;
    if (partition.failures != 0) state.kind = Kind::kRetrying;
    if (definition_.is_paused) state.kind = Kind::kPaused;
    state.is_stuck =
        state.kind == Kind::kRetrying && partition.has_write_failed && !partition.pending.empty();
  }
  return states;
}

}  // namespace tern::sink
