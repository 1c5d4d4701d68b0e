#include "broker/session/streams/stream_feed.h"

#include <algorithm>
#include <utility>

#include "storage/base/log.h"

namespace tern::session {
namespace {

// A reader holds or awaits so many pages. With more
// partitions than that, it waits at their ends with reads that return no record.
constexpr std::size_t kReaderPagesMax = 4;
// How often a reader asks for the memory for a large record.
constexpr std::uint64_t kReserveRecordMs = 20;
// A partition does not know what a member holds of the others. So a member that has acknowledged
// nothing for this long asks for one job in each such interval, and idle members come first.
constexpr std::uint64_t kJobPaceMs = 10;

// Once a minute on each reactor.
void WarnOfWaitingReader(const std::string& client_id, std::uint32_t bytes, std::uint64_t now_ms) {
  thread_local std::uint64_t next_line_ms = 0;
  if (now_ms < next_line_ms) return;
  next_line_ms = now_ms + 60'000;
  log::Warn(
      "memory is short, so a stream's reader waits for a large message; disconnect readers that "
      "have stalled, or raise node.memory",
      {{"client", client_id}, {"bytes", bytes}});
}

}  // namespace

StreamFeed::StreamFeed(Setup setup, const streams::Target& target,
                       const streams::ReaderPosition& position, std::uint64_t now_us)
    : setup_(std::move(setup)),
      id_(target.queue != nullptr ? target.queue->id : target.stream->id),
      uid_(target.stream->uid),
      is_member_(target.queue != nullptr),
      filter_(target.filter),
      partitions_(target.stream->partitions),
      last_asked_(is_member_ ? setup_.seed % target.stream->partitions : 0),
      lost_(position.lost) {
  if (!is_member_)
    pages_claim_ = setup_.budget.AddReader(std::min(partitions_.size(), kReaderPagesMax));
  for (std::uint32_t number = 0; number < partitions_.size(); ++number) {
    partitions_[number].shard = target.stream->ShardOf(number, setup_.shards);
    if (is_member_) continue;
    partitions_[number].cursor = StreamCursor(position.partitions[number], now_us, has_format_13());
    partitions_[number].may_have_jobs = !partitions_[number].cursor.is_seeking();
  }
}

void StreamFeed::TakeReply(const std::shared_ptr<const streams::Reply>& reply,
                           std::uint64_t now_ms) {
  const auto number = static_cast<std::uint32_t>(reply->id);
  Partition& partition = partitions_.at(number);
  if (reply->is_wakeup) {
    if (std::ranges::none_of(partitions_, &Partition::may_ask)) next_ask_ms_ = now_ms + kJobPaceMs;
    partition.may_have_jobs = partition.must_call = true;
    return;
  }
  if (is_member_) {
    claimed_ = claimed_ - partition.asked + static_cast<std::uint32_t>(reply->jobs.size());
    if (reply->jobs.empty()) {
      next_ask_ms_ = 0;
    } else {
      received_ms_ = now_ms;
    }
  }
  partition.may_have_jobs =
      reply->has_more ||
      (!is_member_ && (partitions_.size() <= kReaderPagesMax || partition.cursor.is_seeking()));
  if (!is_member_) lost_ += partition.cursor.Advance(*reply);
  partition.asked = 0;
  partition.next_bytes = reply->next_bytes;
  partition.record_claim = {};
  partition.page = reply;
  partition.rest = reply->records.bytes();
  partition.taken = 0;
  if (!partition.rest.empty()) with_records_.push_back(number);
}

bool StreamFeed::Next(Item& item) {
  if (with_records_.empty()) return false;
  item.partition = with_records_.front();
  Partition& partition = partitions_[item.partition];
  const bool is_valid = streams::TakeRecord(partition.rest, item.record);
  TERN_CHECK(is_valid, "a reply holds whole records");
  item.page = partition.page.get();
  if (is_member_) item.job = partition.page->jobs.at(partition.taken++);
  if (partition.rest.empty()) with_records_.pop_front();
  return true;
}

std::uint64_t StreamFeed::Pull(std::uint32_t& room, bool has_room, std::uint64_t now_ms) {
  if (!is_member_) return PullPages(has_room, now_ms);
  const auto count = static_cast<std::uint32_t>(partitions_.size());
  auto askable =
      static_cast<std::uint32_t>(std::ranges::count_if(partitions_, &Partition::may_ask));
  std::uint32_t wanted = std::min(room, window_.limit() - std::min(window_.limit(), claimed_));
  if (setup_.budget.is_memory_short()) {
    // Any job may be large, so the next one is fetched only when this one is written.
    const bool is_fetching = std::ranges::any_of(partitions_, &Partition::asked);
    wanted = is_fetching || !with_records_.empty() ? 0 : std::min(wanted, 1U);
  }
  const bool is_paced = count > 1 && now_ms >= paced_from_ms_ && wanted != 0 && askable != 0;
  if (is_paced) {
    wanted = claimed_ == 0 || now_ms >= next_ask_ms_ ? 1 : 0;
    if (wanted != 0) next_ask_ms_ = now_ms + kJobPaceMs;
  }
  // In turn, because the room may not suffice for all.
  for (std::uint32_t step = 0, first = last_asked_ + 1; step < count; ++step) {
    const std::uint32_t number = (first + step) % count;
    Partition& partition = partitions_[number];
    if (partition.rest.empty()) partition.page.reset();
    if (partition.may_ask() && wanted != 0 && askable != 0) {
      AskForJobs(number, (wanted + askable - 1) / askable);
      wanted -= partition.asked;
      room -= partition.asked;
      --askable;
      last_asked_ = number;
    } else if (partition.must_call) {
      AskForJobs(number, 0);
    }
  }
  return is_paced && askable != 0 ? next_ask_ms_ : streams::kNever;
}

std::uint64_t StreamFeed::PullPages(bool has_room, std::uint64_t now_ms) {
  std::uint64_t due_ms = streams::kNever;
  const auto count = static_cast<std::uint32_t>(partitions_.size());
  auto pages =
      static_cast<std::size_t>(std::ranges::count_if(partitions_, [](const Partition& each) {
        return !each.rest.empty() || (each.asked != 0 && each.may_have_jobs);
      }));
  for (std::uint32_t step = 0, first = last_asked_ + 1; step < count; ++step) {
    const std::uint32_t number = (first + step) % count;
    Partition& partition = partitions_[number];
    if (partition.rest.empty()) partition.page.reset();
    if (partition.asked != 0 || !partition.rest.empty()) continue;
    if (partition.may_have_jobs && pages >= kReaderPagesMax) continue;
    if (partition.next_bytes != 0) {
      const auto has_claim = [](const Partition& each) { return bool{each.record_claim}; };
      if (!has_room || !with_records_.empty() || std::ranges::any_of(partitions_, has_claim))
        continue;
      partition.record_claim = setup_.budget.ReserveRecord(partition.next_bytes, now_ms);
      if (!partition.record_claim) {
        if (setup_.budget.is_memory_short())
          WarnOfWaitingReader(setup_.client_id, partition.next_bytes, now_ms);
        due_ms = now_ms + kReserveRecordMs;
        continue;
      }
    }
    if (partition.may_have_jobs) {
      ++pages;
      last_asked_ = number;
    }
    AskForPage(number);
  }
  return due_ms;
}

void StreamFeed::AskForPage(std::uint32_t number) {
  Partition& partition = partitions_[number];
  streams::call::Read read{
      .key = {id_, number},
      .filter = filter_,
      .records_max = partition.may_have_jobs ? UINT32_MAX : 0,
      .bytes_max = setup_.budget.GetPageBytes(),
      .waits = !partition.may_have_jobs || partitions_.size() <= kReaderPagesMax};
  partition.cursor.Aim(read, has_format_13());
  if (has_format_13()) read.record_bytes_max = setup_.budget.GetRecordBytes();
  if (partition.next_bytes != 0) {
    // It must not wait with its claim if the record has been trimmed meanwhile.
    read.waits = false;
    read.record_bytes_max = partition.next_bytes;
  }
  partition.asked = 1;
  Call(number, std::move(read));
}

void StreamFeed::AskForJobs(std::uint32_t number, std::uint32_t room) {
  Partition& partition = partitions_[number];
  partition.must_call = false;
  partition.asked += room;
  claimed_ += room;
  Call(number,
       streams::call::Work{
           {id_, number}, setup_.client_id, scope_, room, std::exchange(partition.results, {})});
}

void StreamFeed::Close() {
  for (std::uint32_t number = 0; number < partitions_.size(); ++number) {
    if (!partitions_[number].results.empty()) AskForJobs(number, 0);
    Call(number, streams::call::Cancel());
  }
}

void StreamFeed::Call(std::uint32_t partition, decltype(streams::Call::body) body) {
  setup_.store.CallStream(setup_.connection, {std::uint64_t{setup_.number} << 32U | partition,
                                              partitions_[partition].shard, std::move(body)});
}

std::optional<streams::ReaderPosition> StreamFeed::GetPosition() const {
  streams::ReaderPosition position{{}, lost_};
  position.partitions.reserve(partitions_.size());
  for (const Partition& partition : partitions_) {
    streams::ReaderStart& start = position.partitions.emplace_back(partition.cursor.start());
    if (start.kind == streams::ReaderStart::Kind::kOffset) return std::nullopt;
    streams::Record first;
    if (auto rest = partition.rest; streams::TakeRecord(rest, first)) {
      start = {.offset = first.position.offset, .time_us = first.position.time_us};
    }
  }
  return position;
}

std::vector<std::uint64_t> StreamFeed::Encode(const streams::ReaderPosition& position) const {
  return streams::EncodePosition(position, {.id = id_, .uid = uid_}, has_format_13());
}

void StreamFeed::Settle(std::uint32_t partition, streams::Job job, streams::Outcome outcome) {
  --claimed_;
  Report(partition, job, outcome);
}

void StreamFeed::ReturnUnwritten() {
  for (Item item; is_member_ && Next(item);) {
    Settle(item.partition, item.job, streams::Outcome::kDenied);
  }
}

void StreamFeed::RecordAck(std::uint64_t sent_ms, std::uint32_t depth, std::uint64_t now_ms) {
  window_.RecordAck(now_ms - sent_ms, depth);
  paced_from_ms_ = now_ms + kJobPaceMs;
}

void StreamFeed::Report(std::uint32_t partition, streams::Job job, streams::Outcome outcome) {
  partitions_[partition].results.push_back({job, outcome});
  partitions_[partition].must_call = true;
}

void StreamFeed::SetScope(std::string scope) {
  if (scope == scope_) return;
  scope_ = std::move(scope);
  for (Partition& partition : partitions_) partition.must_call = true;
}

}  // namespace tern::session
