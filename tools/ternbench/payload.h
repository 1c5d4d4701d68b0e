// What a test message carries, so that its receiver can tell whether it is the right one.
//
//     offset  bytes  field
//     0       4      stream: number of the (publisher, topic) pair, counted over the whole run
//     4       8      sequence number in that stream, from 0
//     12      8      intended send time, nanoseconds of CLOCK_MONOTONIC
//     20      4      check: mixes the run's number, stream and sequence number
//     24      rest   filler, the same bytes in every message of a run unless it varies
//
// All fields are in the machine's own byte order: sender and receiver are one process. The check
// word finds messages of another run and fields that do not belong together; the filler finds
// bytes that were changed or moved.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <vector>

namespace tern::bench {

struct Stamp {
  std::uint32_t stream = 0;
  std::uint64_t sequence = 0;
  std::uint64_t intended_ns = 0;
};

class Payload {
 public:
  static constexpr std::size_t kMinBytes = 24;

  // `bytes` is the size of every payload of the run, at least kMinBytes; `run` tells runs apart.
  Payload(std::size_t bytes, std::uint64_t run, bool varies = false);

  [[nodiscard]] std::size_t Size() const noexcept { return bytes_.size(); }
  // A payload with filler and an empty stamp, for a publisher's template.
  [[nodiscard]] std::span<const std::uint8_t> Blank() const noexcept { return bytes_; }

  // Writes the stamp into a payload of Size() bytes at `at`; the filler must be there already.
  void Write(std::uint8_t* at, const Stamp& stamp) const noexcept {
    std::memcpy(at, &stamp.stream, 4);
    std::memcpy(at + 4, &stamp.sequence, 8);
    std::memcpy(at + 12, &stamp.intended_ns, 8);
    const std::uint32_t check = Check(stamp.stream, stamp.sequence);
    std::memcpy(at + 20, &check, 4);
    if (!noise_.empty()) std::memcpy(at + kMinBytes, GetFiller(check), Size() - kMinBytes);
  }

  // The stamp of a received payload, or nothing if size, check word or filler are wrong.
  [[nodiscard]] std::optional<Stamp> Read(std::span<const std::uint8_t> payload) const noexcept {
    if (payload.size() != bytes_.size()) return std::nullopt;
    Stamp stamp;
    std::uint32_t check = 0;
    std::memcpy(&stamp.stream, payload.data(), 4);
    std::memcpy(&stamp.sequence, payload.data() + 4, 8);
    std::memcpy(&stamp.intended_ns, payload.data() + 12, 8);
    std::memcpy(&check, payload.data() + 20, 4);
    if (check != Check(stamp.stream, stamp.sequence)) return std::nullopt;
    if (std::memcmp(payload.data() + kMinBytes, GetFiller(check), bytes_.size() - kMinBytes) != 0) {
      return std::nullopt;
    }
    return stamp;
  }

 private:
  // Far more than the window of a block compressor.
  static constexpr std::size_t kNoiseOffsets = 4U << 20U;

  [[nodiscard]] const std::uint8_t* GetFiller(std::uint32_t check) const noexcept {
    return noise_.empty() ? bytes_.data() + kMinBytes : noise_.data() + check % kNoiseOffsets;
  }
  [[nodiscard]] std::uint32_t Check(std::uint32_t stream, std::uint64_t sequence) const noexcept {
    std::uint64_t mixed = (run_ ^ sequence ^ (std::uint64_t{stream} << 32)) * 0x9E3779B97F4A7C15ULL;
    mixed ^= mixed >> 29;
    return static_cast<std::uint32_t>(mixed >> 16);
  }

  std::uint64_t run_;
  std::vector<std::uint8_t> bytes_;
  std::vector<std::uint8_t> noise_;  // A filler that varies is a part of this.
};

}  // namespace tern::bench
