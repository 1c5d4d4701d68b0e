#include "broker/store/state/stream_log.h"

#include <algorithm>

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

}  // namespace

std::size_t StreamLog::Append(streams::Record record, FieldWriter& scratch) {
  record.position.offset = head_.end.offset;
  record.position.bytes = head_.end.bytes;
  record.position.time_us = std::max(record.position.time_us, head_.end.time_us);
  scratch.Clear();
  streams::WriteRecord(scratch, record);
  record.encoded = AsBytes(scratch.text());
  if (head_.first.offset == head_.end.offset) head_.first = record.position;
  head_.end = record.GetEnd();
  head_.checksum = ExtendCrc32c(head_.checksum, record.encoded);

  if (dirty_.empty() || dirty_.back().end.offset == checkpoint_.end.offset) {
    dirty_.emplace_back();
  } else if (dirty_.back().bytes.size() + record.encoded.size() >= kStreamBlockBytes) {
    dirty_.emplace_back().bytes.reserve(kStreamBlockBytes - 1);
  }
  Block& block = dirty_.back();
  block.last = record.position;
  block.end = head_.end;
  block.bytes += scratch.text();
  if (record.encoded.size() > kBlockRowBytesMax) scratch = FieldWriter();
  return record.encoded.size();
}

std::size_t StreamLog::Trim(const streams::Position& first) {
  head_.first = first;
  return EvictBefore(first.offset);
}

std::size_t StreamLog::EvictBefore(std::uint64_t offset) {
  std::size_t bytes = 0;
  for (; !dirty_.empty() && dirty_.front().end.offset <= offset; dirty_.pop_front()) {
    stored_end_ = dirty_.front().end;
    bytes += dirty_.front().bytes.size();
  }
  return bytes;
}

bool StreamLog::Scan(StreamScan& scan) const {
  if (!scan.is_done()) scan.SkipTo(head_.first);
  if (scan.is_done()) return true;
  if (scan.from().offset < stored_end_.offset && scan.StopsAt(stored_end_)) return false;
  while (!scan.is_done()) {
    const auto block = std::ranges::partition_point(dirty_, [&scan](const Block& each) {
      return each.last.offset < scan.from().offset || !scan.StopsAt(each.last);
    });
    scan.SkipTo(block == dirty_.begin() ? stored_end_ : std::prev(block)->end);
    if (block == dirty_.end()) break;
    const bool is_valid = scan.AddBlock(AsBytes(block->bytes));
    TERN_CHECK(is_valid, "a block in memory holds the records that were appended to it");
  }
  return true;
}

void StreamLog::WriteBlocks(streams::PartitionKey key, table::Batch& batch) {
  checkpoint_ = head_;
  if (deleted_before_ < head_.first.offset) {
    batch.DeleteRange(table::Table::kStreamBlocks, MakeBlockKey(key, 0),
                      MakeBlockKey(key, head_.first.offset));
  }
  FieldWriter row;
  for (const Block& block : dirty_) {
    std::uint16_t part = 0;
    for (std::size_t at = 0; at < block.bytes.size(); at += kBlockRowBytesMax) {
      const std::string_view rest = std::string_view(block.bytes).substr(at);
      row.Clear();
      row.Append(AsBytes(rest.size() > kBlockRowBytesMax ? kInnerRowHeader : kLastRowHeader));
      row.Append(AsBytes(rest.substr(0, kBlockRowBytesMax)));
      batch.Put(table::Table::kStreamBlocks, MakeBlockKey(key, block.last.offset, part++),
                row.text());
    }
  }
}

std::size_t StreamLog::FinishCheckpoint(bool durable) {
  if (!durable) return 0;
  deleted_before_ = checkpoint_.first.offset;
  return EvictBefore(checkpoint_.end.offset);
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
