#include "storage/journal/frame.h"

#include <cstring>

#include "storage/base/crc32c.h"
#include "storage/base/little_endian.h"
#include "storage/journal/record.h"

namespace tern::journal {
namespace {

constexpr std::array<std::uint8_t, 4> kFrameMagic = {'F', 'R', 'A', 'M'};

std::uint32_t HeaderChecksum(std::uint64_t salt, const std::uint8_t* header) {
  std::array<std::uint8_t, 8> salt_bytes;
  PutLittle(salt_bytes.data(), salt);
  return ExtendCrc32c(Crc32c(salt_bytes), {header + 8, kFrameHeaderBytes - 8});
}

std::optional<FrameHeader> ParseFrameHeader(const SegmentKey& segment,
                                            std::span<const std::uint8_t> bytes) {
  if (bytes.size() < kFrameHeaderBytes) return std::nullopt;
  const std::uint8_t* const in = bytes.data();
  if (std::memcmp(in, kFrameMagic.data(), kFrameMagic.size()) != 0) return std::nullopt;
  if (GetLittle<std::uint64_t>(in + 16) != segment.number.raw()) return std::nullopt;
  if (GetLittle<std::uint32_t>(in + 4) != HeaderChecksum(segment.salt, in)) return std::nullopt;
  FrameHeader header;
  header.bytes = GetLittle<std::uint32_t>(in + 8);
  header.records = GetLittle<std::uint32_t>(in + 12);
  header.number = FrameNumber(GetLittle<std::uint64_t>(in + 24));
  header.synced = FrameNumber(GetLittle<std::uint64_t>(in + 32));
  header.records_checksum = GetLittle<std::uint32_t>(in + 40);
  return header;
}

}  // namespace

std::uint32_t ExtendRecordsChecksum(std::uint32_t checksum,
                                    std::span<const std::uint32_t> checksums) {
  std::array<std::uint8_t, 256> bytes;
  while (!checksums.empty()) {
    std::uint8_t* out = bytes.data();
    const std::size_t count = std::min(checksums.size(), bytes.size() / 4);
    for (const std::uint32_t one : checksums.first(count)) out = PutLittle(out, one);
    checksum = ExtendCrc32c(checksum, {bytes.data(), 4 * count});
    checksums = checksums.subspan(count);
  }
  return checksum;
}

std::array<std::uint8_t, kFrameHeaderBytes> EncodeFrameHeader(const SegmentKey& segment,
                                                              const FrameHeader& header) {
  std::array<std::uint8_t, kFrameHeaderBytes> bytes{};
  std::memcpy(bytes.data(), kFrameMagic.data(), kFrameMagic.size());
  std::uint8_t* out = PutLittle(bytes.data() + 8, header.bytes);
  out = PutLittle(out, header.records);
  out = PutLittle(out, segment.number.raw());
  out = PutLittle(out, header.number.raw());
  out = PutLittle(out, header.synced.raw());
  PutLittle(out, header.records_checksum);
  PutLittle(bytes.data() + 4, HeaderChecksum(segment.salt, bytes.data()));
  return bytes;
}

std::optional<FrameView> ParseFrame(const SegmentKey& segment,
                                    std::span<const std::uint8_t> bytes) {
  const auto header = ParseFrameHeader(segment, bytes);
  if (!header || header->bytes < kFrameHeaderBytes || header->bytes > bytes.size()) {
    return std::nullopt;
  }
  const FrameView frame{*header,
                        bytes.subspan(kFrameHeaderBytes, header->bytes - kFrameHeaderBytes)};
  std::span<const std::uint8_t> rest = frame.records;
  std::uint32_t checksum = 0;
  std::uint32_t records = 0;
  while (!rest.empty()) {
    const auto record = TakeRecord(rest);
    if (!record) return std::nullopt;
    const std::uint32_t one[] = {record->checksum};
    checksum = ExtendRecordsChecksum(checksum, one);
    ++records;
  }
  if (records != header->records || checksum != header->records_checksum) return std::nullopt;
  return frame;
}

}  // namespace tern::journal
