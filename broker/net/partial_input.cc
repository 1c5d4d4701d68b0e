#include "broker/net/partial_input.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "storage/base/check.h"

namespace tern::net {
namespace {

constexpr std::size_t kSmallestDirectBuffer = std::size_t{16} << 10;
// Moving more than this would stall the reactor, and double the memory of a large unit meanwhile.
// Pages that nothing has arrived in cost no memory.
constexpr std::size_t kMovedBytesMax = std::size_t{1} << 20;
// The whole unit gets its room only once this fraction of it has arrived.
constexpr std::size_t kReservedPerArrivedByte = 16;

// Twice what has arrived, so that all the moving costs one copy per byte; not past the end of a
// unit of known length.
std::size_t GrownCapacity(std::size_t arrived, std::size_t unit_bytes) {
  const bool reserves_unit =
      arrived >= std::max(kMovedBytesMax, unit_bytes / kReservedPerArrivedByte);
  if (reserves_unit && unit_bytes > arrived) return unit_bytes;
  const std::size_t capacity = std::max(arrived * 2, kSmallestDirectBuffer);
  return unit_bytes > arrived ? std::min(capacity, unit_bytes) : capacity;
}

// A small rest gets exactly its size. The beginning of a large unit gets room to go on.
std::size_t CapacityFor(std::size_t arrived, std::size_t unit_bytes) {
  if (arrived < kSmallestDirectBuffer || unit_bytes <= arrived) return arrived;
  return GrownCapacity(arrived, unit_bytes);
}

}  // namespace

PartialInput::PartialInput(std::span<const std::uint8_t> bytes, std::size_t unit_bytes)
    : capacity_(CapacityFor(bytes.size(), unit_bytes)),
      end_(bytes.size()),
      unit_bytes_(unit_bytes) {
  buffer_ = std::make_unique_for_overwrite<std::uint8_t[]>(capacity_);
  if (!bytes.empty()) std::memcpy(buffer_.get(), bytes.data(), bytes.size());
}

void PartialInput::Consume(std::size_t n, std::size_t unit_bytes) noexcept {
  TERN_CHECK(n <= size(), "no more input is consumed than there is");
  begin_ += n;
  unit_bytes_ = unit_bytes;
}

std::span<std::uint8_t> PartialInput::Room() {
  if (end_ == capacity_) {
    const std::size_t bytes = size();
    const std::size_t capacity = GrownCapacity(bytes, unit_bytes_);
    auto larger = std::make_unique_for_overwrite<std::uint8_t[]>(capacity);
    std::memcpy(larger.get(), buffer_.get() + begin_, bytes);
    buffer_ = std::move(larger);
    capacity_ = capacity;
    begin_ = 0;
    end_ = bytes;
  }
  std::size_t room = capacity_ - end_;
  if (incomplete()) room = std::min(room, unit_bytes_ - size());
  return {buffer_.get() + end_, room};
}

SharedBytes PartialInput::Release() noexcept {
  const SharedBytes whole = SharedBytes::Adopt(std::move(buffer_), end_);
  const SharedBytes rest = whole.Slice(begin_, end_ - begin_);
  capacity_ = begin_ = end_ = unit_bytes_ = 0;
  return rest;
}

}  // namespace tern::net
