#include "broker/mqtt/frame.h"

#include "broker/mqtt/decoder.h"

namespace tern::mqtt {
namespace {

FrameStatus Refuse(Frame* out, Malformed error) noexcept {
  out->error = error;
  return FrameStatus::kMalformed;
}

FrameStatus CutFrame(std::span<const std::uint8_t> in, std::uint32_t max_packet_size,
                     bool shortest_length, Frame* out) noexcept {
  *out = Frame{};
  if (in.empty()) {
    out->size = 2;
    return FrameStatus::kNeedMore;
  }
  out->first = in[0];
  if (in[0] >> 4 == 0) {
    return Refuse(out, {Reason::kMalformedPacket, "packet type 0 is reserved (section 2.1.2)"});
  }
  std::uint32_t remaining = 0;
  std::size_t at = 1;
  for (unsigned shift = 0;; shift += 7) {
    if (at == 5) {
      return Refuse(out, {Reason::kMalformedPacket,
                          "the remaining length has more than four bytes (section 2.1.4)"});
    }
    if (at == in.size()) {
      out->size = at + 1;
      return FrameStatus::kNeedMore;
    }
    const std::uint8_t byte = in[at++];
    remaining |= static_cast<std::uint32_t>(byte & 0x7F) << shift;
    if (byte < 0x80) {
      if (byte == 0 && shift > 0 && shortest_length) {
        return Refuse(out, {Reason::kMalformedPacket,
                            "the remaining length has more bytes than it needs [MQTT-1.5.5-1]"});
      }
      break;
    }
  }
  out->size = at + remaining;
  out->size_known = true;
  if (out->size > max_packet_size) {
    out->error = {Reason::kPacketTooLarge, "the packet is larger than the limit [MQTT-3.1.2-24]"};
    return FrameStatus::kTooLarge;
  }
  if (in.size() < out->size) return FrameStatus::kNeedMore;
  out->body = in.subspan(at, remaining);
  return FrameStatus::kComplete;
}

void NormalizeFlags(Frame& frame) noexcept {
  const PacketType type = frame.type();
  if (type == PacketType::kPublish) return;
  const bool qos1 = type == PacketType::kSubscribe || type == PacketType::kUnsubscribe ||
                    type == PacketType::kPubrel;
  frame.first = static_cast<std::uint8_t>((frame.first & 0xF0U) | (qos1 ? 0x02U : 0U));
}

}  // namespace

FrameStatus NextFrame(std::span<const std::uint8_t> in, std::uint32_t max_packet_size,
                      Frame* out) noexcept {
  return CutFrame(in, max_packet_size, true, out);
}

FrameStatus NextConnectFrame(std::span<const std::uint8_t> in, std::uint32_t max_connect_size,
                             Frame* out) noexcept {
  if (!in.empty() && !IsConnectFirstByte(in[0])) {
    *out = Frame{};
    out->first = in[0];
    return Refuse(out, {Reason::kProtocolError,
                        "the first packet must be CONNECT with its reserved flags zero "
                        "[MQTT-3.1.0-1] [MQTT-2.1.3-1]"});
  }
  return NextFrame(in, max_connect_size, out);
}

FrameStatus NextClientFrame(std::span<const std::uint8_t> in, Version version,
                            std::uint32_t max_packet_size, Frame* out) noexcept {
  const FrameStatus status = CutFrame(in, max_packet_size, version == Version::k5, out);
  if (version == Version::k31) [[unlikely]]
    NormalizeFlags(*out);
  return status;
}

FrameStatus NextClientConnectFrame(std::span<const std::uint8_t> in, std::uint32_t max_connect_size,
                                   Frame* out) noexcept {
  const FrameStatus strict = NextConnectFrame(in, max_connect_size, out);
  if (strict != FrameStatus::kMalformed || out->type() != PacketType::kConnect) return strict;
  Frame frame;
  const FrameStatus status = CutFrame(in, max_connect_size, false, &frame);
  if (status == FrameStatus::kComplete) {
    const Version version = AnswerVersion(frame).value_or(Version::k5);
    if (version == Version::k31) NormalizeFlags(frame);
    if (version == Version::k5 || frame.flags() != 0) return strict;
  } else if (status != FrameStatus::kNeedMore) {
    return strict;
  }
  *out = frame;
  return status;
}

}  // namespace tern::mqtt
