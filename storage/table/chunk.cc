#include "storage/table/chunk.h"

#include <utility>

#include "storage/base/crc32c.h"
#include "storage/base/fields.h"
#include "storage/base/little_endian.h"

namespace tern::table {
namespace {

constexpr std::uint32_t kVersion = 1;
constexpr std::size_t kHeaderBytes = 24;
constexpr std::size_t kRowHeaderBytes = 8;

}  // namespace

void ChunkWriter::Clear() {
  bytes_.assign(kHeaderBytes, 0);
}

bool ChunkWriter::Empty() const {
  return bytes_.size() == kHeaderBytes;
}

std::size_t ChunkWriter::RowBytes(std::string_view key, std::string_view value) {
  return kRowHeaderBytes + key.size() + value.size();
}

void ChunkWriter::Add(std::string_view key, std::string_view value) {
  AppendLittle(bytes_, static_cast<std::uint32_t>(key.size()));
  AppendLittle(bytes_, static_cast<std::uint32_t>(value.size()));
  bytes_.insert(bytes_.end(), key.begin(), key.end());
  bytes_.insert(bytes_.end(), value.begin(), value.end());
}

std::vector<std::uint8_t> ChunkWriter::Take(std::uint64_t number, bool last) {
  PutLittle(bytes_.data() + 4, kVersion);
  PutLittle(bytes_.data() + 8, number);
  bytes_[16] = last ? 1 : 0;
  PutLittle(bytes_.data(), Crc32c(std::span(bytes_).subspan(4)));
  std::vector<std::uint8_t> chunk = std::exchange(bytes_, {});
  Clear();
  return chunk;
}

Status ChunkReader::Open(std::span<const std::uint8_t> bytes, ChunkReader& reader) {
  if (bytes.size() < kHeaderBytes ||
      GetLittle<std::uint32_t>(bytes.data()) != Crc32c(bytes.subspan(4))) {
    return {Status::Kind::kCorrupt, "a snapshot chunk is corrupted"};
  }
  if (GetLittle<std::uint32_t>(bytes.data() + 4) != kVersion) {
    return {Status::Kind::kNotSupported, "a snapshot chunk has a newer format version"};
  }
  reader.number_ = GetLittle<std::uint64_t>(bytes.data() + 8);
  reader.last_ = bytes[16] != 0;
  reader.rest_ = bytes.subspan(kHeaderBytes);
  reader.ok_ = true;
  return {};
}

std::optional<ChunkReader::Row> ChunkReader::Next() {
  if (rest_.empty()) return std::nullopt;
  if (rest_.size() >= kRowHeaderBytes) {
    const std::uint64_t key_bytes = GetLittle<std::uint32_t>(rest_.data());
    const std::uint64_t value_bytes = GetLittle<std::uint32_t>(rest_.data() + 4);
    if (key_bytes > 0 && rest_.size() - kRowHeaderBytes >= key_bytes + value_bytes) {
      const Row row{AsText(rest_.subspan(kRowHeaderBytes, key_bytes)),
                    AsText(rest_.subspan(kRowHeaderBytes + key_bytes, value_bytes))};
      rest_ = rest_.subspan(kRowHeaderBytes + key_bytes + value_bytes);
      return row;
    }
  }
  ok_ = false;
  rest_ = {};
  return std::nullopt;
}

}  // namespace tern::table
