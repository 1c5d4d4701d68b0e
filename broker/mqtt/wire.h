// Inside the codec: reading and writing the data types of section 1.5.
//
// Reader walks bytes of a peer: it never reads past their end, and the first failure sticks: every
// later read gives zero or nothing, so that a decoder may read several fields and look once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>

#include "broker/mqtt/properties.h"
#include "broker/mqtt/protocol.h"
#include "broker/mqtt/result.h"
#include "broker/mqtt/utf8.h"

namespace tern::mqtt {

inline std::string_view AsText(std::span<const std::uint8_t> bytes) noexcept {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}
inline std::span<const std::uint8_t> AsBytes(std::string_view text) noexcept {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

// Bytes of `value` as a Variable Byte Integer (section 1.5.5); 5 for what is too large for one.
constexpr std::size_t VarintSize(std::size_t value) noexcept {
  return value < 128 ? 1 : value < 16'384 ? 2 : value < 2'097'152 ? 3 : value < 268'435'456 ? 4 : 5;
}

inline std::uint16_t LoadU16(const std::uint8_t* at) noexcept {
  return static_cast<std::uint16_t>(at[0] << 8 | at[1]);
}
inline std::uint32_t LoadU32(const std::uint8_t* at) noexcept {
  return std::uint32_t{at[0]} << 24 | std::uint32_t{at[1]} << 16 | std::uint32_t{at[2]} << 8 |
         at[3];
}

// Each writes at `out`, which has room, and returns the end of what it wrote.
inline std::uint8_t* PutByte(std::uint8_t* out, std::uint8_t value) noexcept {
  *out = value;
  return out + 1;
}
inline std::uint8_t* PutU16(std::uint8_t* out, std::uint16_t value) noexcept {
  out[0] = static_cast<std::uint8_t>(value >> 8);
  out[1] = static_cast<std::uint8_t>(value);
  return out + 2;
}
inline std::uint8_t* PutU32(std::uint8_t* out, std::uint32_t value) noexcept {
  out = PutU16(out, static_cast<std::uint16_t>(value >> 16));
  return PutU16(out, static_cast<std::uint16_t>(value));
}
inline std::uint8_t* PutVarint(std::uint8_t* out, std::size_t value) noexcept {
  while (value >= 128) {
    *out++ = static_cast<std::uint8_t>(value | 0x80);
    value >>= 7;
  }
  *out = static_cast<std::uint8_t>(value);
  return out + 1;
}
inline std::uint8_t* PutBytes(std::uint8_t* out, std::span<const std::uint8_t> bytes) noexcept {
  if (!bytes.empty()) std::memcpy(out, bytes.data(), bytes.size());
  return out + bytes.size();
}

class Reader {
 public:
  explicit Reader(std::span<const std::uint8_t> bytes) noexcept
      : at_(bytes.data()), end_(bytes.data() + bytes.size()) {}

  [[nodiscard]] bool ok() const noexcept { return error_.rule == nullptr; }
  [[nodiscard]] const Malformed& error() const noexcept { return error_; }
  [[nodiscard]] std::size_t left() const noexcept { return static_cast<std::size_t>(end_ - at_); }
  [[nodiscard]] const std::uint8_t* at() const noexcept { return at_; }

  // The first failure counts; nothing is left afterwards.
  void Fail(Malformed error) noexcept {
    if (ok()) error_ = error;
    at_ = end_;
  }
  void Fail(Reason reason, const char* rule) noexcept { Fail(Malformed{reason, rule}); }

  std::uint8_t Byte() noexcept { return Has(1) ? *at_++ : std::uint8_t{0}; }
  std::uint16_t U16() noexcept {
    if (!Has(2)) return 0;
    at_ += 2;
    return LoadU16(at_ - 2);
  }
  std::uint32_t U32() noexcept {
    if (!Has(4)) return 0;
    at_ += 4;
    return LoadU32(at_ - 4);
  }
  // A Variable Byte Integer in as few bytes as it needs [MQTT-1.5.5-1].
  std::uint32_t Varint() noexcept {
    std::uint32_t value = 0;
    for (unsigned shift = 0; shift < 28; shift += 7) {
      if (!Has(1)) return 0;
      const std::uint8_t byte = *at_++;
      value |= static_cast<std::uint32_t>(byte & 0x7F) << shift;
      if (byte < 0x80) {
        if (byte == 0 && shift > 0) break;
        return value;
      }
    }
    Fail(Reason::kMalformedPacket,
         "a variable byte integer must have at most four bytes, and no more than needed "
         "[MQTT-1.5.5-1]");
    return 0;
  }
  std::span<const std::uint8_t> Bytes(std::size_t size) noexcept {
    if (!Has(size)) return {};
    at_ += size;
    return {at_ - size, size};
  }
  std::span<const std::uint8_t> Rest() noexcept { return Bytes(left()); }
  // Binary data (section 1.5.6); also a string whose text is judged elsewhere.
  std::span<const std::uint8_t> Binary() noexcept {
    const std::size_t size = U16();
    return Bytes(size);
  }
  std::string_view String() noexcept {
    const std::string_view text = AsText(Binary());
    if (!ValidUtf8String(text)) {
      Fail(Reason::kMalformedPacket,
           "a string must be well-formed UTF-8 without U+0000 [MQTT-1.5.4-1] [MQTT-1.5.4-2]");
      return {};
    }
    return text;
  }
  // To be called when the packet should have been read to its end.
  void ExpectEnd() noexcept {
    if (left() != 0) {
      Fail(Reason::kMalformedPacket, "the packet has bytes after its last field (section 2.1.4)");
    }
  }

 private:
  bool Has(std::size_t size) noexcept {
    if (left() >= size) [[likely]]
      return true;
    Fail(Reason::kMalformedPacket, "the packet ends inside a field (section 2.1.4)");
    return false;
  }

  const std::uint8_t* at_;
  const std::uint8_t* end_;
  Malformed error_;
};

inline std::uint8_t* PutId(std::uint8_t* out, Property property) noexcept {
  return PutByte(out, static_cast<std::uint8_t>(property));
}

}  // namespace tern::mqtt
