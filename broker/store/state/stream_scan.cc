#include "broker/store/state/stream_scan.h"

#include <algorithm>

#include "broker/mqtt/topic.h"

namespace tern::replica {
namespace {

// Bounds the work for a filter that matches little.
constexpr std::size_t kScannedBytesMax = std::size_t{512} << 10U;

}  // namespace

StreamScan::StreamScan(streams::call::Read read, std::vector<std::uint64_t> offsets,
                       std::uint64_t message_ms)
    : read_(std::move(read)), offsets_(std::move(offsets)), message_ms_(message_ms) {
  if (!offsets_.empty()) read_.from.offset = offsets_.front();
}

void StreamScan::SkipTrimmed(const streams::Position& first) {
  trimmed_ += first.offset - std::min(first.offset, read_.from.offset);
  SkipTo(first);
}

void StreamScan::Erase(const std::function<bool(std::uint64_t)>& is_removed) {
  const std::vector<std::uint8_t> page = std::exchange(records_, {});
  streams::Record record;
  for (std::span<const std::uint8_t> rest = page; streams::TakeRecord(rest, record);) {
    if (is_removed(record.position.offset)) continue;
    records_.insert(records_.end(), record.encoded.begin(), record.encoded.end());
  }
}

void StreamScan::SkipTo(const streams::Position& position) {
  if (position.offset >= next_.offset) next_ = position;
  read_.from.offset = std::max(read_.from.offset, position.offset);
  if (offsets_.empty()) return;
  while (next_listed_ < offsets_.size() && offsets_[next_listed_] < position.offset) ++next_listed_;
  is_done_ = next_listed_ == offsets_.size();
  if (!is_done_) read_.from.offset = offsets_[next_listed_];
}

bool StreamScan::Wants(const streams::Record& record) const {
  const bool is_hidden = record.only_for != 0 || record.expires_at_ms <= message_ms_;
  return (read_.includes_hidden || !is_hidden) && IsInTime(record) &&
         (read_.filter.empty() || mqtt::Matches(read_.filter, record.message.topic));
}

bool StreamScan::AddBlock(std::span<const std::uint8_t> block) {
  streams::Record record;
  streams::SkipRecords(block, read_.from.offset);
  // A page that goes on into a second block probably gets full.
  if (!records_.empty() && offsets_.empty()) {
    records_.reserve(std::min<std::size_t>(read_.bytes_max, kScannedBytesMax) / 8 * 9);
  }
  do {
    if (!streams::TakeRecord(block, record) || record.position.offset != read_.from.offset) {
      return false;
    }
    is_searching_ = !StopsAt(record.position);
    if (!is_searching_) {
      next_ = record.position;
      is_done_ =
          record.position.offset >= read_.before_offset ||
          (count_ == read_.records_max && (read_.waits ? Wants(record) : IsInTime(record))) ||
          records_.size() >= read_.bytes_max || scanned_bytes_ >= kScannedBytesMax;
      if (!is_done_ && record.encoded.size() > read_.record_bytes_max && Wants(record)) {
        is_done_ = true;
        if (records_.empty()) next_bytes_ = static_cast<std::uint32_t>(record.encoded.size());
      }
      if (is_done_) break;
      scanned_bytes_ += record.encoded.size();
      if (Wants(record)) {
        records_.insert(records_.end(), record.encoded.begin(), record.encoded.end());
        ++count_;
      }
    }
    SkipTo(record.GetEnd());
    streams::SkipRecords(block, read_.from.offset);
  } while (!block.empty() && !is_done_);
  return true;
}

}  // namespace tern::replica
