#include "broker/store/state/stream_log.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "broker/streams/fields.h"
#include "storage/base/check.h"
#include "storage/base/crc32c.h"

namespace tern::replica {
namespace {

// A queue reads a whole block for a few jobs, so blocks are small.
constexpr std::size_t kStreamBlockBytes = std::size_t{32} << 10U;
// The block of a larger record takes several rows.
constexpr std::size_t kBlockRowBytesMax = std::size_t{256} << 10U;
// The version, and whether the block continues in the next row.
constexpr std::string_view kLastRowHeader{"\1\0", 2};
constexpr std::string_view kInnerRowHeader{"\1\1", 2};

// A seek finds the block that holds `offset`, because a block's key has its last offset.
std::string MakeBlockKey(streams::PartitionKey key, std::uint64_t offset, std::uint16_t part = 0) {
  std::string text = table::NumberKey(key.id);
  table::AppendBig(text, std::uint64_t{key.partition});
  table::AppendBig(text, offset);
  table::AppendBig(text, part);
  return text;
}

Status MakeBadBlockError() {
  return {Status::Kind::kCorrupt, "a block of a stream is missing or corrupted"};
}

// Visits the blocks from the one that holds `offset`, until `visit` returns false.
Status VisitBlocks(const table::Engine& engine, table::ShardId shard, streams::PartitionKey key,
                   std::uint64_t offset, const auto& visit) {
  std::string joined;
  bool has_stopped = false;
  const auto take_row = [&](std::string_view /*key*/, std::string_view value) {
    const bool is_last = value.starts_with(kLastRowHeader);
    if (!is_last && !value.starts_with(kInnerRowHeader)) return MakeBadBlockError();
    value.remove_prefix(kLastRowHeader.size());
    if (!is_last || !joined.empty()) value = joined.append(value);
    if (!is_last) return Status();
    has_stopped = !visit(AsBytes(value));
    joined.clear();
    return has_stopped ? Status(Status::Kind::kNotFound, {}) : Status();
  };
  const Status status = engine.Scan(shard, table::Table::kStreamBlocks, take_row,
                                    MakeBlockKey(key, offset), MakeBlockKey(key, UINT64_MAX));
  if (has_stopped) return {};
  return status.ok() ? MakeBadBlockError() : status;
}

// Moves the scan to the last block whose first record is too early for it.
Status BisectBlocks(const table::Engine& engine, table::ShardId shard, std::uint64_t high,
                    StreamScan& scan) {
  for (std::uint64_t low = scan.from().offset; low < high;) {
    const std::uint64_t middle = low + (high - low) / 2;
    streams::Record first;
    bool is_valid = false;
    Status status = VisitBlocks(engine, shard, scan.key(), middle, [&](auto block) {
      is_valid = streams::TakeRecord(block, first) && first.position.offset <= middle;
      return false;
    });
    if (!is_valid) return status.ok() ? MakeBadBlockError() : status;
    if (scan.StopsAt(first.position)) {
      high = first.position.offset;
    } else {
      scan.SkipTo(first.position);
      low = middle + 1;
    }
  }
  return {};
}

void WriteBlock(streams::PartitionKey key, std::uint64_t last_offset, std::string_view bytes,
                FieldWriter& row, table::Batch& batch) {
  std::uint16_t part = 0;
  for (std::size_t at = 0; at < bytes.size(); at += kBlockRowBytesMax) {
    const std::string_view rest = bytes.substr(at);
    row.Clear();
    row.Append(AsBytes(rest.size() > kBlockRowBytesMax ? kInnerRowHeader : kLastRowHeader));
    row.Append(AsBytes(rest.substr(0, kBlockRowBytesMax)));
    batch.Put(table::Table::kStreamBlocks, MakeBlockKey(key, last_offset, part++), row.text());
  }
}

constexpr std::uint64_t MakeRemovedBit(std::uint64_t offset) {
  return std::uint64_t{1} << offset % 64;
}

}  // namespace

void StreamLog::Append(streams::Record record, bool is_upgraded, bool is_dated,
                       FieldWriter& scratch) {
  const std::uint64_t clock_us = record.position.time_us;
  record.position.offset = head_.end.offset;
  record.position.bytes = head_.end.bytes;
  if (clock_us < head_.end.time_us) {
    record.position.time_us = head_.end.time_us;
    const std::uint64_t behind_us = head_.end.time_us - clock_us;
    const bool follows_clock =
        is_upgraded && !is_dated &&
        (behind_us < head_.lead_us || behind_us - head_.lead_us > streams::kClockSkewUs);
    record.details.lead_us = follows_clock ? behind_us : head_.lead_us;
  }
  scratch.Clear();
  streams::WriteRecord(scratch, record);
  record.encoded = AsBytes(scratch.text());
  if (head_.first.offset == head_.end.offset) head_.first = record.position;
  head_.end = record.GetEnd();
  head_.checksum = ExtendCrc32c(head_.checksum, record.encoded);
  head_.lead_us = record.details.lead_us;
  if (is_upgraded && 2 * record.encoded.size() >= head_.largest_bytes) {
    head_.largest_bytes = std::max<std::uint64_t>(head_.largest_bytes, record.encoded.size());
    head_.largest_offset = record.position.offset;
  }

  if (dirty_.empty() || dirty_.back().end.offset == checkpoint_.end.offset) {
    dirty_.emplace_back();
  } else if (dirty_.back().bytes.size() + record.encoded.size() >= kStreamBlockBytes) {
    dirty_.emplace_back().bytes.reserve(kStreamBlockBytes - 1);
  }
  Block& block = dirty_.back();
  block.last = record.position;
  block.end = head_.end;
  block.bytes += scratch.text();
  dirty_bytes_ += record.encoded.size();
  if (record.encoded.size() > kBlockRowBytesMax) scratch = FieldWriter();
}

void StreamLog::Trim(const streams::Position& first) {
  head_.first = first;
  EvictBefore(first.offset);
  if (first.offset > head_.largest_offset) head_.largest_bytes = head_.largest_offset = 0;
  for (auto word = removed_.begin(); word != removed_.end() && word->first <= first.offset / 64;) {
    const std::uint64_t passed = word->first < first.offset / 64
                                     ? word->second
                                     : word->second & (MakeRemovedBit(first.offset) - 1);
    removed_count_ -= static_cast<std::uint64_t>(std::popcount(passed));
    word = (word->second ^= passed) == 0 ? removed_.erase(word) : std::next(word);
  }
}

void StreamLog::Keep(const streams::Record& record) {
  Trim(record.GetEnd());
  kept_[record.position.offset] = static_cast<std::uint32_t>(record.encoded.size());
  kept_bytes_ += record.encoded.size();
  dirty_kept_[record.position.offset] = AsText(record.encoded);
  dirty_bytes_ += record.encoded.size();
}

bool StreamLog::Remove(std::uint64_t offset) {
  if (offset >= head_.first.offset) {
    if (offset >= head_.end.offset || IsRemoved(offset)) return false;
    removed_[offset / 64] |= MakeRemovedBit(offset);
    ++removed_count_;
    return true;
  }
  const auto kept = kept_.extract(offset);
  if (!kept) return false;
  kept_bytes_ -= kept.mapped();
  dirty_bytes_ -= dirty_kept_.erase(offset) * kept.mapped();
  released_.push_back(offset);
  return true;
}

void StreamLog::RemoveAllKept() {
  while (!kept_.empty()) Remove(kept_.begin()->first);
}

bool StreamLog::IsRemoved(std::uint64_t offset) const {
  const auto word = removed_.find(offset / 64);
  return word != removed_.end() && (word->second & MakeRemovedBit(offset)) != 0;
}

std::uint64_t StreamLog::SkipRemoved() const {
  std::uint64_t offset = head_.first.offset;
  for (const auto& [number, bits] : removed_) {
    if (number != offset / 64) break;
    offset += static_cast<std::uint64_t>(std::countr_one(bits >> offset % 64));
  }
  return offset;
}

void StreamLog::EvictBefore(std::uint64_t offset) {
  for (; !dirty_.empty() && dirty_.front().end.offset <= offset; dirty_.pop_front()) {
    stored_end_ = dirty_.front().end;
    dirty_bytes_ -= dirty_.front().bytes.size();
  }
}

std::uint64_t StreamLog::Scan(StreamScan& scan) const {
  const auto add_block = [&scan](const std::string& bytes) {
    const bool is_valid = scan.AddBlock(AsBytes(bytes));
    TERN_CHECK(is_valid, "a block in memory holds the records that were appended to it");
  };
  while (scan.wants_kept() && !scan.is_done()) {
    const auto kept = kept_.lower_bound(scan.from().offset);
    if (kept == kept_.end()) break;
    scan.SkipTo({.offset = kept->first});
    if (scan.is_done() || scan.from().offset != kept->first) continue;
    const auto dirty = dirty_kept_.find(kept->first);
    if (dirty == dirty_kept_.end()) return kept->first + 1;
    add_block(dirty->second);
  }
  if (!scan.is_done()) scan.SkipTrimmed(head_.first);
  if (scan.is_done()) return 0;
  if (scan.from().offset < stored_end_.offset && scan.StopsAt(stored_end_)) {
    return stored_end_.offset;
  }
  while (!scan.is_done()) {
    const auto block = std::ranges::partition_point(dirty_, [&scan](const Block& each) {
      return each.last.offset < scan.from().offset || !scan.StopsAt(each.last);
    });
    scan.SkipTo(block == dirty_.begin() ? stored_end_ : std::prev(block)->end);
    if (block == dirty_.end()) break;
    add_block(block->bytes);
  }
  return 0;
}

// A record is kept only at or after `deleted_before_`, and is in `dirty_kept_` until that passes
// it. So the range deletes no kept record that is not written again here.
void StreamLog::WriteBlocks(streams::PartitionKey key, table::Batch& batch) {
  const auto delete_range = [&](std::uint64_t from, std::uint64_t to) {
    batch.DeleteRange(table::Table::kStreamBlocks, MakeBlockKey(key, from), MakeBlockKey(key, to));
  };
  checkpoint_ = head_;
  released_in_checkpoint_ = released_.size();
  std::ranges::sort(released_);
  std::uint64_t deleted = 0;
  for (const std::uint64_t offset : released_) {
    if (offset < deleted || offset >= deleted_before_) continue;
    const auto next = kept_.upper_bound(offset);
    deleted = next == kept_.end() ? head_.first.offset : next->first;
    delete_range(offset, deleted);
  }
  if (deleted_before_ < head_.first.offset) delete_range(deleted_before_, head_.first.offset);
  FieldWriter row;
  for (const auto& [offset, bytes] : dirty_kept_) WriteBlock(key, offset, bytes, row, batch);
  for (const Block& block : dirty_) WriteBlock(key, block.last.offset, block.bytes, row, batch);
}

void StreamLog::FinishCheckpoint(bool durable) {
  const auto released = static_cast<std::ptrdiff_t>(std::exchange(released_in_checkpoint_, 0));
  if (!durable) return;
  released_.erase(released_.begin(), released_.begin() + released);
  deleted_before_ = checkpoint_.first.offset;
  EvictBefore(checkpoint_.end.offset);
  while (!dirty_kept_.empty() && dirty_kept_.begin()->first < deleted_before_) {
    dirty_bytes_ -= dirty_kept_.begin()->second.size();
    dirty_kept_.erase(dirty_kept_.begin());
  }
}

bool StreamLog::HasExtension() const {
  return head_.lead_us != 0 || head_.largest_bytes != 0 || !kept_.empty() || !removed_.empty();
}

void StreamLog::WriteExtension(FieldWriter& out) const {
  out.Put(head_.lead_us, head_.largest_bytes, head_.largest_offset);
  out.Put(static_cast<std::uint32_t>(kept_.size()));
  for (const auto& [offset, bytes] : kept_) out.Put(offset, bytes);
  out.Put(static_cast<std::uint32_t>(removed_.size()));
  for (const auto& [number, bits] : removed_) out.Put(number, bits);
}

void StreamLog::ReadExtension(FieldReader& in) {
  streams::GetFields(in, head_.lead_us, head_.largest_bytes, head_.largest_offset);
  for (std::size_t left = in.GetCount(8 + 4); left > 0; --left) {
    const auto offset = in.Get<std::uint64_t>();
    in.Demand(offset < head_.first.offset);
    kept_bytes_ += kept_[offset] = in.Get<std::uint32_t>();
  }
  for (std::size_t left = in.GetCount(8 + 8); left > 0; --left) {
    std::uint64_t& bits = removed_[in.Get<std::uint64_t>()];
    bits = in.Get<std::uint64_t>();
    removed_count_ += static_cast<std::uint64_t>(std::popcount(bits));
  }
}

Status ReadStoredBlocks(const table::Engine& engine, table::ShardId shard, std::uint64_t stored_end,
                        StreamScan& scan) {
  const auto wants_more = [&] { return !scan.is_done() && scan.from().offset < stored_end; };
  Status status;
  for (bool has_bisected = false; status.ok() && wants_more();) {
    bool is_valid = true;
    status = VisitBlocks(engine, shard, scan.key(), scan.from().offset, [&](auto block) {
      is_valid = scan.AddBlock(block);
      // Otherwise the next record may be many blocks ahead.
      return is_valid && wants_more() && !scan.is_searching() &&
             scan.from().offset == scan.next().offset;
    });
    if (!is_valid) return MakeBadBlockError();
    if (status.ok() && scan.is_searching() && !std::exchange(has_bisected, true)) {
      status = BisectBlocks(engine, shard, stored_end, scan);
    }
  }
  return status;
}

}  // namespace tern::replica
