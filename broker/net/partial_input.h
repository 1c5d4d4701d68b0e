// Input that could not be parsed yet: the beginning of a unit, or whole units behind a pause.
//
// Small rests are kept in a buffer of exactly their size and copied in front of the next read. A
// large unit is gathered in this buffer directly. The buffer grows with what has arrived (at most
// twice that), never by what the peer announced: an announced length costs the peer the bytes
// themselves (CVE-2017-7651 is the classic failure). After 16 MiB it takes the unit's size, so that
// it is not moved again. Belongs to one connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "storage/base/shared_bytes.h"

namespace tern::net {

class PartialInput {
 public:
  // A copy of `bytes`, the beginning of a unit of `unit_bytes` (0: length unknown).
  PartialInput(std::span<const std::uint8_t> bytes, std::size_t unit_bytes);

  [[nodiscard]] std::span<const std::uint8_t> bytes() const noexcept {
    return {buffer_.get() + begin_, end_ - begin_};
  }
  [[nodiscard]] std::size_t size() const noexcept { return end_ - begin_; }
  // Memory held.
  [[nodiscard]] std::size_t capacity() const noexcept { return capacity_; }
  [[nodiscard]] std::size_t unit_bytes() const noexcept { return unit_bytes_; }
  // The unit is known to be incomplete.
  [[nodiscard]] bool incomplete() const noexcept { return size() < unit_bytes_; }

  // Forgets the first `n` bytes; what follows begins a unit of `unit_bytes` (0: unknown).
  void Consume(std::size_t n, std::size_t unit_bytes) noexcept;

  // Room behind the bytes, at least 1 byte and at most up to the end of the unit when that is
  // known. Moves or enlarges the buffer when there is none.
  [[nodiscard]] std::span<std::uint8_t> Room();
  // The first `n` bytes of Room() have arrived.
  void Arrived(std::size_t n) noexcept { end_ += n; }

  // Hands the buffer out; [begin, end) of it are bytes(). Empty afterwards.
  [[nodiscard]] SharedBytes Release() noexcept;

 private:
  std::unique_ptr<std::uint8_t[]> buffer_;
  std::size_t capacity_ = 0;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t unit_bytes_ = 0;
};

}  // namespace tern::net
