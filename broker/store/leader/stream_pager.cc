#include "broker/store/leader/stream_pager.h"

#include <algorithm>

#include "broker/store/leader/stream_appender.h"
#include "storage/base/damage.h"

namespace tern::replica {
namespace {

// What a scan costs besides its bytes.
constexpr std::size_t kScanOverheadBytes = 2048;

}  // namespace

std::uint64_t ReadWallTimeUs(const LeaderContext& context) {
  const auto read_clock = context.node.options.read_wall_us;
  return read_clock != nullptr ? read_clock() : static_cast<std::uint64_t>(context.now_ms) * 1000;
}

std::uint64_t GetAgeClock(const LeaderContext& context) {
  if (context.state == nullptr || !context.state->streams().is_upgraded()) return 0;
  const std::uint64_t message_ms = std::max(context.message_ms, context.state->message_ms());
  return std::max<std::uint64_t>(context.state->streams().GetAgeClock(0, message_ms), 1);
}

std::uint32_t MakeSinkGeneration(const LeaderContext& context) {
  if (context.node.format < life::kUpgradesStreams) return 0;
  // A wrong clock must leave room for further generations.
  constexpr std::uint64_t kSecondsMax = 4'000'000'000;
  return static_cast<std::uint32_t>(
      std::clamp<std::uint64_t>(ReadWallTimeUs(context) / 1'000'000, 1, kSecondsMax));
}

std::uint64_t EstimateTimeUs(const LeaderContext& context, const streams::Position& position) {
  const std::uint64_t now_us = ReadWallTimeUs(context);
  const std::uint64_t clock_ms = GetAgeClock(context);
  if (clock_ms == 0 || position.time_us <= now_us + streams::kClockSkewUs) return position.time_us;
  return now_us - std::min(now_us, (clock_ms - std::min(clock_ms, position.shard_ms)) * 1000);
}

void SendStreamReply(LeaderContext& context, CallKey call, streams::Reply reply) {
  reply.id = call.id;
  reply.message_ms = context.message_ms;
  reply.age_clock_ms = GetAgeClock(context);
  context.events.OnStreamReply(call.handle(),
                               std::make_shared<const streams::Reply>(std::move(reply)));
}

void StreamPager::Read(streams::call::Read read, Done done, std::vector<std::uint64_t> offsets) {
  const std::uint64_t since_us = read.is_by_time ? read.from.time_us : 0;
  const auto scan =
      std::make_shared<StreamScan>(std::move(read), std::move(offsets), context_.message_ms);
  if (since_us != 0) {
    const std::uint64_t latest_us = ReadWallTimeUs(context_) + streams::kClockSkewUs;
    const std::uint64_t clock_ms = GetAgeClock(context_);
    if (since_us <= latest_us) {
      scan->DistrustAbove(latest_us, clock_ms - std::min(clock_ms, (latest_us - since_us) / 1000));
    }
  }
  runnable_.emplace_back(scan, std::move(done));
}

void StreamPager::ReadToCopy(streams::call::Read read, Done done,
                             std::vector<std::uint64_t> offsets) {
  copies_.push_back({std::move(read), std::move(done), std::move(offsets)});
  if (copies_.size() == 1) BeginCopy();
}

void StreamPager::BeginCopy() {
  const auto copy = [this](const StreamScan& scan) {
    copies_.front().done(scan);
    appender_.Await([this] {
      copies_.pop_front();
      if (!copies_.empty()) BeginCopy();
    });
  };
  Read(std::move(copies_.front().read), copy, std::move(copies_.front().offsets));
}

void StreamPager::Run(std::int64_t& budget) {
  while (is_busy() && budget > 0) {
    Scans& scans = runnable_.empty() ? awaiting_tables_ : runnable_;
    auto [scan, done] = std::move(scans.front());
    scans.pop_front();
    const StreamLog& log = context_.state->streams().GetLog(scan->key());
    if (const std::uint64_t stored_end = log.Scan(*scan); stored_end != 0) {
      if (in_tables_.size() >= kStoredScansMax ||
          (&scans == &runnable_ && !awaiting_tables_.empty())) {
        awaiting_tables_.emplace_back(std::move(scan), std::move(done));
        continue;
      }
      context_.output.page_reads.push_back({.session = {}, .last = stored_end - 1, .stream = scan});
      in_tables_.emplace(std::move(scan), StoredScan{std::move(done), log.first().offset});
      continue;
    }
    budget -= static_cast<std::int64_t>(scan->scanned_bytes() + kScanOverheadBytes);
    if (log.removed_count() != 0) scan->Erase(std::bind_front(&StreamLog::IsRemoved, &log));
    done(*scan);
  }
}

void StreamPager::TakePage(const Status& status, const std::shared_ptr<StreamScan>& scan) {
  auto waiting = in_tables_.extract(scan);
  if (!waiting) return;
  const StreamLog& log = context_.state->streams().GetLog(scan->key());
  const std::uint64_t offset = scan->from().offset;
  const bool was_kept = offset < waiting.mapped().first_offset && log.kept().contains(offset);
  const bool was_deleted = context_.node.catalog->FindStream(scan->key().id) == nullptr ||
                           (offset < log.first().offset && !was_kept);
  if (!status.ok() && !was_deleted) {
    ExitOnError(ExitCode::kFailure, "cannot read a stream; exiting", status);
  }
  context_.store_counters.pages.Add();
  runnable_.emplace_front(scan, std::move(waiting.mapped().done));
}

void StreamPager::Clear() {
  copies_.clear();
  runnable_.clear();
  awaiting_tables_.clear();
  in_tables_.clear();
}

}  // namespace tern::replica
