#include "storage/journal/segment.h"

#include <charconv>
#include <cstring>

#include "storage/base/crc32c.h"
#include "storage/base/little_endian.h"

namespace tern::journal {
namespace {

constexpr std::array<std::uint8_t, 8> kSegmentMagic = {'T', 'E', 'R', 'N', 'J', 'R', 'N', 'L'};
constexpr std::size_t kNumberDigits = 16;
constexpr std::string_view kSegmentSuffix = ".seg";
constexpr std::string_view kSparePrefix = "spare-";
constexpr std::size_t kCheckedBytes = 60;

std::optional<std::uint64_t> ParseNumber(std::string_view digits, int base) {
  std::uint64_t number = 0;
  const auto [end, error] =
      std::from_chars(digits.data(), digits.data() + digits.size(), number, base);
  if (error != std::errc() || end != digits.data() + digits.size()) return std::nullopt;
  return number;
}

}  // namespace

std::array<std::uint8_t, kSegmentHeaderBytes> EncodeSegmentHeader(const SegmentHeader& header) {
  std::array<std::uint8_t, kSegmentHeaderBytes> bytes{};
  std::memcpy(bytes.data(), kSegmentMagic.data(), kSegmentMagic.size());
  PutLittle(bytes.data() + 8, kSegmentVersion);
  std::uint8_t* out = PutLittle(bytes.data() + 16, header.key.number.raw());
  PutLittle(out, header.key.salt);
  std::memcpy(bytes.data() + 32, header.identity.data(), header.identity.size());
  PutLittle(bytes.data() + 48, header.bytes);
  PutLittle(bytes.data() + kCheckedBytes, Crc32c({bytes.data(), kCheckedBytes}));
  return bytes;
}

Status DecodeSegmentHeader(std::span<const std::uint8_t> bytes, const std::string& name,
                           SegmentHeader& header) {
  const std::uint8_t* const in = bytes.data();
  if (bytes.size() < kCheckedBytes + 4 ||
      std::memcmp(in, kSegmentMagic.data(), kSegmentMagic.size()) != 0 ||
      GetLittle<std::uint32_t>(in + kCheckedBytes) != Crc32c({in, kCheckedBytes})) {
    return {Status::Kind::kCorrupt, name + ": the header at offset 0 is corrupted"};
  }
  const auto version = GetLittle<std::uint32_t>(in + 8);
  if (version != kSegmentVersion) {
    return {Status::Kind::kNotSupported,
            name + ": has journal format version " + std::to_string(version) +
                ", but this TernMQ supports version " + std::to_string(kSegmentVersion) +
                "; run the TernMQ version that wrote it, or a newer one"};
  }
  header.key.number = SegmentNumber(GetLittle<std::uint64_t>(in + 16));
  header.key.salt = GetLittle<std::uint64_t>(in + 24);
  std::memcpy(header.identity.data(), in + 32, header.identity.size());
  header.bytes = GetLittle<std::uint64_t>(in + 48);
  return {};
}

std::string SegmentName(SegmentNumber number) {
  std::array<char, kNumberDigits> digits;
  digits.fill('0');
  std::array<char, kNumberDigits> short_digits;
  const auto [end, error] = std::to_chars(
      short_digits.data(), short_digits.data() + short_digits.size(), number.raw(), 16);
  const auto count = static_cast<std::size_t>(end - short_digits.data());
  std::memcpy(digits.data() + kNumberDigits - count, short_digits.data(), count);
  return std::string(kJournalFolder) + "/" + std::string(digits.data(), kNumberDigits) +
         std::string(kSegmentSuffix);
}

std::string SpareName(std::uint64_t number) {
  return std::string(kJournalFolder) + "/" + std::string(kSparePrefix) + std::to_string(number);
}

std::optional<SegmentNumber> ParseSegmentName(const std::string& name) {
  if (name.size() != kNumberDigits + kSegmentSuffix.size() || !name.ends_with(kSegmentSuffix)) {
    return std::nullopt;
  }
  const auto number = ParseNumber(std::string_view(name).substr(0, kNumberDigits), 16);
  if (!number || *number == 0) return std::nullopt;
  return SegmentNumber(*number);
}

std::optional<std::uint64_t> ParseSpareName(const std::string& name) {
  if (!name.starts_with(kSparePrefix)) return std::nullopt;
  return ParseNumber(std::string_view(name).substr(kSparePrefix.size()), 10);
}

}  // namespace tern::journal
