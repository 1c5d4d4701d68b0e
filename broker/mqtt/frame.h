// Cuts the stream of one connection into packets: first byte, remaining length, body.
//
// Pure functions over the bytes that have arrived; the caller keeps the buffer. A frame is judged
// as early as its bytes allow: a length that is too long or badly written is refused before a byte
// of the body is awaited, and the first byte of a connection before anything else.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "broker/mqtt/protocol.h"
#include "broker/mqtt/result.h"

namespace tern::mqtt {

enum class FrameStatus : std::uint8_t {
  kComplete,   // `out` is the packet
  kNeedMore,   // out->size bytes are needed in total (see Frame::size)
  kMalformed,  // not a packet, whatever follows; out->error says why
  kTooLarge,   // longer than the limit; out->size is its size
};

struct Frame {
  std::uint8_t first = 0;              // type in the high four bits, flags in the low four
  std::span<const std::uint8_t> body;  // what follows the fixed header; a view into the input
  // Bytes of the whole packet with its fixed header. With kNeedMore: exact if size_known, else the
  // smallest total that is possible after what has arrived (always more than has arrived).
  std::size_t size = 0;
  bool size_known = false;
  Malformed error;  // with kMalformed and kTooLarge only

  [[nodiscard]] PacketType type() const noexcept { return static_cast<PacketType>(first >> 4); }
  [[nodiscard]] std::uint8_t flags() const noexcept { return first & 0x0F; }
};

// Looks at the front of `in`, which may be empty, for one packet of at most `max_packet_size` bytes
// with its fixed header (the unit of Maximum Packet Size, section 3.1.2.11.4). Refuses the
// reserved type 0 and a remaining length of more than four bytes or in more bytes than needed
// [MQTT-1.5.5-1]; see NextClientFrame() for 3.1 and 3.1.1, which do not forbid the latter.
[[nodiscard]] FrameStatus NextFrame(std::span<const std::uint8_t> in, std::uint32_t max_packet_size,
                                    Frame* out) noexcept;

// The largest CONNECT that is read from a peer that nobody knows yet, by default: a full will,
// topic and credentials fit.
inline constexpr std::uint32_t kDefaultMaxConnectSize = 128 * 1024;

// May this be the first byte of a connection? Only CONNECT with its reserved flags zero may
// [MQTT-3.1.0-1]. To be asked as soon as one byte is there, so that no unknown peer makes the
// broker wait for or keep a large packet of another type.
[[nodiscard]] constexpr bool IsConnectFirstByte(std::uint8_t first) noexcept {
  return first == 0x10;
}

// NextFrame() for the first packet of a connection: judges the first byte with IsConnectFirstByte.
[[nodiscard]] FrameStatus NextConnectFrame(std::span<const std::uint8_t> in,
                                           std::uint32_t max_connect_size, Frame* out) noexcept;

// NextFrame() for a connected client, with what its version leaves open: before 5.0 the remaining
// length may have more bytes than it needs, and 3.1 ignores the flags of all packets but PUBLISH.
// Those flags are replaced by the ones that 3.1.1 prescribes.
[[nodiscard]] FrameStatus NextClientFrame(std::span<const std::uint8_t> in, Version version,
                                          std::uint32_t max_packet_size, Frame* out) noexcept;

// NextConnectFrame() with the same leniency, for the version that the CONNECT names.
[[nodiscard]] FrameStatus NextClientConnectFrame(std::span<const std::uint8_t> in,
                                                 std::uint32_t max_connect_size,
                                                 Frame* out) noexcept;

}  // namespace tern::mqtt
