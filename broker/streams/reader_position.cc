#include "broker/streams/reader_position.h"

namespace tern::streams {
namespace {

// The lost records, the stream's ID and UID, and kNever, which is no sequence number.
constexpr std::size_t kPositionTrailerNumbers = 4;
// In place of an offset.
constexpr std::uint64_t kStartsAtTime = kNever;
constexpr std::uint64_t kStartsAtSequence = kNever - 1;

}  // namespace

std::vector<std::uint64_t> EncodePosition(const ReaderPosition& position, const Stream& stream,
                                          bool has_format_13) {
  std::vector<std::uint64_t> numbers;
  numbers.reserve(2 * position.partitions.size() + kPositionTrailerNumbers);
  for (const ReaderStart& start : position.partitions) numbers.push_back(start.time_us);
  if (!has_format_13) return numbers;
  for (const ReaderStart& start : position.partitions) {
    const std::uint64_t mark =
        start.kind == ReaderStart::Kind::kTime ? kStartsAtTime : kStartsAtSequence;
    numbers.push_back(start.kind == ReaderStart::Kind::kExact ? start.offset : mark);
  }
  numbers.insert(numbers.end(), {position.lost, stream.id, stream.uid, kNever});
  return numbers;
}

ReaderPosition DecodePosition(std::span<const std::uint64_t> numbers, const Stream& stream) {
  using Kind = ReaderStart::Kind;
  const std::size_t count = stream.partitions;
  ReaderPosition position{std::vector(count, ReaderStart{Kind::kSequence})};
  const bool has_trailer = !numbers.empty() && numbers.back() == kNever;
  if (numbers.size() != (has_trailer ? 2 * count + kPositionTrailerNumbers : count))
    return position;
  if (has_trailer && numbers[2 * count + 1] != stream.id) return position;
  if (has_trailer) position.lost = numbers[2 * count];
  // A recovery keeps the stream's ID, but may reuse offsets.
  const bool has_offsets = has_trailer && numbers[2 * count + 2] == stream.uid;
  for (std::size_t number = 0; number < count; ++number) {
    ReaderStart& start = position.partitions[number];
    start.time_us = numbers[number];
    const std::uint64_t offset = has_trailer ? numbers[count + number] : kStartsAtSequence;
    if (offset == kStartsAtTime) start.kind = Kind::kTime;
    if (offset < kStartsAtSequence && has_offsets) start = {Kind::kExact, offset, start.time_us};
  }
  return position;
}

}  // namespace tern::streams
