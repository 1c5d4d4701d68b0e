// A Raft entry that holds several shard entries (FORMAT.md). From cluster format 11 on.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "storage/base/fields.h"
#include "storage/base/status.h"

namespace tern::replica {

inline constexpr std::size_t kBatchHeaderBytes = 2;

// The entries follow the header. `ends` has the offset after each; the last is below 64 KiB.
void WriteBatchHeader(FieldWriter& out);
void WriteBatchTrailer(FieldWriter& out, std::span<const std::size_t> ends);

// The shard entries of a Raft entry: those of a batch, or else that entry alone.
class BatchReader {
 public:
  explicit BatchReader(std::span<const std::uint8_t> bytes);

  // If this is not ok, there are no entries.
  [[nodiscard]] Status status() const;
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::span<const std::uint8_t> operator[](std::size_t index) const {
    if (ends_.empty()) return bytes_;
    const std::size_t begin = index == 0 ? kBatchHeaderBytes : GetEnd(index - 1);
    return bytes_.subspan(begin, GetEnd(index) - begin);
  }

 private:
  [[nodiscard]] std::size_t GetEnd(std::size_t index) const {
    return GetLittle<std::uint16_t>(&ends_[2 * index]);
  }

  std::span<const std::uint8_t> bytes_;
  std::span<const std::uint8_t> ends_;
  std::size_t size_ = 0;
};

}  // namespace tern::replica
