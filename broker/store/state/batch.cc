#include "broker/store/state/batch.h"

namespace tern::replica {
namespace {

constexpr std::uint8_t kBatchVersion = 7;
constexpr std::uint8_t kBatchKind = 255;

}  // namespace

void WriteBatchHeader(FieldWriter& out) {
  out.Put(kBatchVersion);
  out.Put(kBatchKind);
}

void WriteBatchTrailer(FieldWriter& out, std::span<const std::size_t> ends) {
  TERN_CHECK(!ends.empty() && ends.back() <= UINT16_MAX, "a batch is small and not empty");
  for (const std::size_t end : ends) out.Put(static_cast<std::uint16_t>(end));
  out.Put(static_cast<std::uint16_t>(ends.size()));
}

BatchReader::BatchReader(std::span<const std::uint8_t> bytes) : bytes_(bytes) {
  if (bytes.size() < kBatchHeaderBytes || bytes[0] != kBatchVersion || bytes[1] != kBatchKind) {
    size_ = 1;
    return;
  }
  const std::size_t count = GetLittle<std::uint16_t>(&bytes[bytes.size() - 2]);
  const std::size_t trailer_bytes = 2 * count + 2;
  if (kBatchHeaderBytes + trailer_bytes > bytes.size()) return;
  ends_ = bytes.last(trailer_bytes);
  std::size_t end = kBatchHeaderBytes;
  for (std::size_t index = 0; index < count; ++index) {
    if (GetEnd(index) <= end) return;
    end = GetEnd(index);
  }
  if (end + trailer_bytes == bytes.size()) size_ = count;
}

Status BatchReader::status() const {
  if (size_ != 0) return {};
  return {Status::Kind::kCorrupt, "a batch of shard log entries is corrupted"};
}

}  // namespace tern::replica
