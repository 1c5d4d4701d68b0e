// How a Writer encodes and writes batches, and what it does when one fails.
//
// Only a partition's first pending record ever becomes a dead letter. So each record before the
// last dead letter is written, skipped or a dead letter itself.

#include <algorithm>
#include <utility>

#include "broker/auth/publisher.h"
#include "broker/sink/writer.h"
#include "storage/base/log.h"

namespace tern::sink {
namespace {

// At each attempt to write a deferred record, from each end of the backlog.
constexpr std::size_t kProbedRecords = 8;
constexpr std::uint32_t kWritableSamplesMin = 3;

}  // namespace

std::size_t Writer::GetBatchLimit(const Partition& partition) const {
  return std::min<std::size_t>({settings().batch_messages, environment_.target.batch_items_max(),
                                batch_limit_.limit(), partition.search.limit()});
}

Item Writer::MakeItem(const Partition& partition, const streams::Record& record) const {
  const auth::Names publisher = auth::ReadPublisher(record.message.publisher);
  return LocalizeItem(settings(), {record.message, publisher.client_id, publisher.user_name,
                                   record.GetOriginalTimeUs(), stream_id_,
                                   partition.state.partition, record.position.offset,
                                   /*tenant=*/{}, /*is_retry=*/record.only_for != 0});
}

void Writer::FillBatch(const Partition& partition, std::size_t first) {
  const std::deque<Pending>& pending = partition.pending;
  const std::size_t limit = std::min(GetBatchLimit(partition), pending.size() - first);
  const std::uint64_t first_offset = limit == 0 ? 0 : pending[first].record.position.offset;
  if (batch_.partition != &partition || batch_.first_offset != first_offset ||
      batch_.taken > limit) {
    batch_ = {&partition, first_offset};
    environment_.target.ClearBatch();
  }
  for (; batch_.taken < limit; ++batch_.taken) {
    const streams::Record& record = pending[first + batch_.taken].record;
    if (batch_.count != 0 && batch_.bytes + record.encoded.size() > settings().batch_bytes) return;
    const Item item = MakeItem(partition, record);
    if (IsExcluded(settings(), item)) continue;
    if (const std::optional<Refusal> refusal = environment_.target.Add(item)) {
      if (IsSkipped(settings(), *refusal)) continue;
      return;
    }
    ++batch_.count;
    batch_.bytes += record.encoded.size();
    if (item.is_retry) batch_.retried_end = record.GetEnd();
  }
}

void Writer::PrepareNextBatch(const Partition& current, std::size_t taken) {
  std::int64_t due_ms = INT64_MAX;
  const Partition* const next = FindDue(due_ms);
  if (next == nullptr || next->phase != Phase::kWriting || next->search.is_active()) return;
  FillBatch(*next, next == &current ? taken : 0);
}

void Writer::WriteBatch(Partition& partition) {
  std::deque<Pending>& pending = partition.pending;
  if (partition.is_skipping && !pending.empty() &&
      pending.front().record.position.offset == partition.failed_offset) {
    return Bury(partition, {"skipped: " + partition.state.last_error});
  }
  const std::int64_t start_us = environment_.read_clock_us();
  FillBatch(partition, 0);
  const Batch batch = std::exchange(batch_, {});
  if (batch.taken == 0 && !pending.empty()) return BuryUnencodable(partition);
  if (batch.taken != 0 && batch.count == 0) {
    partition.unlogged.skipped += batch.taken;
    return PopRecords(partition, batch.taken);
  }
  const streams::Position next =
      batch.taken < pending.size() ? pending[batch.taken].record.position : partition.read;
  const std::optional<Cursor>& from = partition.facts.cursor;
  Cursor to = from.value_or(Cursor());
  to = {partition.facts.GetGeneration(),
        next.offset,
        next.time_us,
        partition.facts.status.dead_letters,
        batch.retried_end ? batch.retried_end->offset : to.retried_offset,
        batch.retried_end ? batch.retried_end->time_us : to.retried_us,
        Stop(),
        to.orphans};
  if (batch.count != 0 || from) {
    const Result result =
        environment_.target.Write({{stream_id_, partition.state.partition}, from, to, [&] {
                                     PrepareNextBatch(partition, batch.taken);
                                   }});
    if (!result.ok()) return HandleFailedBatch(partition, batch, result);
  }
  if (from) partition.facts.cursor = to;
  PopRecords(partition, batch.taken);
  partition.deferred_bytes -= std::min<std::uint64_t>(partition.deferred_bytes, batch.bytes);
  partition.done = next;
  partition.unlogged.written += batch.count;
  partition.unlogged.skipped += batch.taken - batch.count;
  partition.has_unlogged = true;
  partition.written_ms = now_ms();
  Recover(partition);
  if (batch.count == 0) return;
  const std::int64_t took_us = environment_.read_clock_us() - start_us;
  batch_limit_.RecordSuccess(batch.taken, took_us / 1000 < settings().timeout.count() / 2);
  environment_.shared.written.Add(batch.count);
  environment_.shared.batch_seconds.Observe(static_cast<double>(took_us) * 1e-6);
}

void Writer::HandleFailedBatch(Partition& partition, const Batch& batch, const Result& result) {
  batch_ = {};
  if (result.kind == Result::Kind::kMoved) return Reload(partition, settings().retry_min.count());
  if (batch.taken == 0 || environment_.shared.cancelled) return Fail(partition, result);
  partition.search.RecordFailure(batch.taken);
  if (result.kind != Result::Kind::kRetry && batch.taken > 1) return;
  // A deferred record waits only while it holds up nothing that could be written. A retried one
  // has been given up before.
  const streams::Record& first = partition.pending.front().record;
  const bool is_deferred = result.kind == Result::Kind::kDeferred;
  if (result.kind == Result::Kind::kRejected ||
      (is_deferred && (first.only_for != 0 || partition.writable_offset > first.position.offset))) {
    if (is_deferred) partition.deferred_bytes += first.encoded.size() + result.error.size();
    partition.search.RecordRejection();
    Bury(partition, {result.error});
    return Recover(partition);
  }
  // It is tried once more, because what makes a later record writable may have come just now.
  if (is_deferred && FindWritableRecord(partition, result.error.size())) return;
  if (result.retry_after_ms == 0) batch_limit_.RecordFailure(batch.taken);
  if (batch.taken == 1) partition.failed_offset = first.position.offset;
  Fail(partition, result);
  partition.has_write_failed = true;
  if (partition.is_skipping) partition.retry_ms = retry_after_ms_ = 0;
}

// It tries only a sample each time: the newest records, and the others in turn.
bool Writer::FindWritableRecord(Partition& partition, std::size_t reason_bytes) {
  const std::deque<Pending>& pending = partition.pending;
  const std::uint64_t first_offset = pending.front().record.position.offset;
  std::map<std::uint64_t, streams::Record, std::greater<>> sample;  // by offset
  const auto add = [&sample](const streams::Record& one) { sample[one.position.offset] = one; };
  for (std::size_t i = 0; i < std::min(kProbedRecords, pending.size()); ++i) {
    add(pending[pending.size() - 1 - i].record);
    add(pending[partition.probed++ % pending.size()].record);
  }
  const SharedBytes newest = std::exchange(partition.newest, {});
  streams::Record record;
  for (auto rest = newest.bytes(); streams::TakeRecord(rest, record);) {
    if (IsForSink(record)) add(record);
  }
  Target& target = environment_.target;
  std::optional<std::uint64_t> writable;  // the newest
  std::size_t probes = 0;
  std::size_t successes = 0;
  for (const auto& [offset, each] : sample) {
    const Item item = MakeItem(partition, each);
    target.ClearBatch();
    if (offset <= first_offset || IsExcluded(settings(), item) || target.Add(item)) continue;
    const Result result = target.Probe();
    if (result.kind == Result::Kind::kRetry) break;
    ++probes;
    if (!result.ok()) continue;
    writable = writable.value_or(offset);
    // A device's late readings must not push a backlog out through the limit of the dead letters.
    // Then most new records must be writable for a while, to show that the deferred ones are the
    // strays.
    const std::uint64_t bytes = each.position.bytes - pending.front().record.position.bytes +
                                (offset - first_offset) * reason_bytes;
    const bool fits = partition.deferred_bytes + bytes <= dead_letter_bytes_ / 2;
    if (!fits && (probes > kProbedRecords || ++successes <= kProbedRecords / 2)) continue;
    if (!fits && offset > partition.sampled_offset) {
      partition.sampled_offset = *writable;
      ++partition.writable_samples;
    }
    if (!fits && partition.writable_samples < kWritableSamplesMin) break;
    partition.writable_offset = fits ? offset : *writable;
    partition.writable_samples = 0;
    return true;
  }
  if (successes <= kProbedRecords / 2) partition.writable_samples = 0;
  if (partition.read_call == 0 && partition.end_call == 0 && partition.newest_call == 0) {
    Call(partition, partition.end_call,
         streams::call::Read{.key = {definition_.stream, partition.state.partition},
                             .from = {streams::kNever},
                             .records_max = 0});
  }
  return false;
}

void Writer::BuryUnencodable(Partition& partition) {
  std::vector<std::string> reasons;
  for (const Pending& pending : partition.pending) {
    const Item item = MakeItem(partition, pending.record);
    if (IsExcluded(settings(), item)) break;
    std::optional<Refusal> refusal = environment_.target.Add(item);
    if (!refusal || IsSkipped(settings(), *refusal)) break;
    reasons.push_back(std::move(refusal->reason));
  }
  Bury(partition, reasons);
}

void Writer::Bury(Partition& partition, const std::vector<std::string>& reasons) {
  FieldWriter records;
  streams::Record record;
  for (std::size_t i = 0; i < reasons.size(); ++i) {
    record = partition.pending[i].record;
    const std::string reason = MakePrintable(reasons[i]);
    record.reason = reason;
    streams::WriteRecord(records, record);
  }
  // A reason may quote the payload, which is neither for the log nor for a read token.
  partition.state.last_error =
      "a message became a dead letter; " + settings().source.name + ".dead has the reason";
  partition.state.last_error_ms = now_ms();
  if (now_ms() >= next_dead_letter_line_ms_) {
    next_dead_letter_line_ms_ = now_ms() + kLineIntervalMs;
    log::Warn("a message became a dead letter; 'ternctl stream read NAME.dead' shows why",
              {{"sink", definition_.name}, {"topic", record.message.topic}});
  }
  batch_ = {};
  PopRecords(partition, reasons.size());
  // Otherwise the shard could not tell that a restored target lacks the records before these.
  LogProgress(partition);
  Call(partition, partition.bury_call,
       streams::call::BuryForSink{MakeKey(partition), partition.facts.status.sink.generation,
                                  SharedBytes::Copy(AsBytes(records.text()))});
}

}  // namespace tern::sink
