// Where a subscription resumes its reading of a stream. The session store keeps it as a list of
// numbers (FORMAT.md).

#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "broker/streams/catalog.h"

namespace tern::streams {

// Where a reader begins in one partition.
struct ReaderStart {
  enum class Kind : std::uint8_t {
    kExact,     // at `offset`, which `time_us` is the sequence number of
    kSequence,  // at the first record whose sequence number reaches `time_us`
    kTime,      // at the first record that was stored at `time_us` or later
    kOffset,    // at `offset`, or at the end if that comes first
  };

  Kind kind = Kind::kExact;
  std::uint64_t offset = 0;
  std::uint64_t time_us = 0;

  bool operator==(const ReaderStart&) const = default;
};

struct ReaderPosition {
  std::vector<ReaderStart> partitions;
  std::uint64_t lost = 0;  // records that were trimmed before it had read them
};

// No partition may be of kOffset. Without `has_format_13`, only `time_us` is kept.
[[nodiscard]] std::vector<std::uint64_t> EncodePosition(const ReaderPosition& position,
                                                        const Stream& stream, bool has_format_13);
// The position of an earlier stream with this name becomes the beginning of `stream`.
[[nodiscard]] ReaderPosition DecodePosition(std::span<const std::uint64_t> numbers,
                                            const Stream& stream);

}  // namespace tern::streams
