// One message to the PUBLISH frames of all its subscribers: encoded once for each variant.
//
// Most subscribers of a message get one of four encodings: {3.x, 5.0} x {QoS 0, QoS above 0}. Each
// is made when first asked for and kept until the next Start(). What differs between two
// subscribers of one variant is the first byte (DUP, QoS, RETAIN) and the packet identifier: the
// caller copies the frame to its own buffer and patches them there. Subscribers with a subscription
// identifier, an outgoing topic alias or another expiry take the slower Encode().
//
// Life: one per thread that delivers (a reactor, a worker), used from that thread only. Start()
// keeps views: topic, payload and properties must stay alive and unchanged until the next Start().
// The scratch memory is reused; in the steady state nothing is allocated. After an unusually large
// message (more than kScratchKept bytes of topic and properties) its scratch is given back.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "broker/mqtt/message.h"
#include "broker/mqtt/protocol.h"

namespace tern::mqtt {

// Payloads of up to this many bytes are put behind the head, so that the whole frame is one copy.
// Larger ones are gathered when written (measured: below, copying is cheaper than another iovec).
inline constexpr std::size_t kInlinePayloadMax = 2048;

// DUP, QoS and RETAIN of one subscriber, into the copy of a frame whose first byte is at `first`.
inline void PatchFirstByte(std::uint8_t* first, QoS qos, bool dup, bool retain) noexcept {
  *first = static_cast<std::uint8_t>(0x30 | (dup ? 0x08 : 0) | static_cast<unsigned>(qos) << 1 |
                                     (retain ? 0x01 : 0));
}

// The packet identifier, into the copy of a frame that begins at `frame`; `at` is packet_id_at of
// the frame and not 0.
inline void PatchPacketId(std::uint8_t* frame, std::uint32_t at, PacketId id) noexcept {
  frame[at] = static_cast<std::uint8_t>(id >> 8);
  frame[at + 1] = static_cast<std::uint8_t>(id);
}

class FrameBuilder {
 public:
  struct Encoded {
    std::span<const std::uint8_t> head;   // fixed header up to and with the properties
    std::span<const std::uint8_t> whole;  // head and payload; empty if the payload is not inline
    std::uint32_t packet_id_at = 0;       // offset from the start of head; 0: no packet identifier
  };

  // What one subscriber gets besides the message.
  struct Variant {
    Version version = Version::k5;
    QoS qos = QoS::k0;                   // the effective one
    std::uint32_t expiry_s = kNoExpiry;  // what is left now; ignored before 5.0, like all below
    std::span<const std::uint32_t> subscription_ids;  // each 1..kMaxRemainingLength
    std::uint16_t topic_alias = 0;                    // 0: none
    bool alias_known = false;  // the receiver has the alias: send no topic name
  };

  FrameBuilder() = default;
  FrameBuilder(const FrameBuilder&) = delete;
  FrameBuilder& operator=(const FrameBuilder&) = delete;

  // Begins a message and forgets the frames of the one before.
  void Start(const MessageView& message) noexcept;
  // Right after Start().
  void RemoveTopicPrefix(std::size_t size) noexcept { message_.topic.remove_prefix(size); }

  [[nodiscard]] const MessageView& message() const noexcept { return message_; }

  // The size of the whole packet, for the receiver's Maximum Packet Size, without encoding it.
  // Above kMaxPacketSize there is no such packet.
  [[nodiscard]] std::size_t Size(Version version, QoS qos) const noexcept;
  [[nodiscard]] std::size_t Size(const Variant& variant) const noexcept;

  // The frame for `version` and the effective `qos`, with DUP and RETAIN 0, QoS 1 for every QoS
  // above 0, and packet identifier 0: to be patched in the caller's copy. Valid until the next
  // Start(). `head` is empty when Size() is above kMaxPacketSize.
  [[nodiscard]] const Encoded& Get(Version version, QoS qos) {
    const unsigned which = (version == Version::k5 ? 2U : 0U) + (qos != QoS::k0 ? 1U : 0U);
    if ((ready_ & (1U << which)) == 0) [[unlikely]]
      MakeCommon(which);
    return common_[which];
  }

  // The same with what is special for one subscriber. Valid until the next Encode() or Start().
  [[nodiscard]] const Encoded& Encode(const Variant& variant);

 private:
  // Bytes of scratch that are kept between messages, for each variant.
  static constexpr std::size_t kScratchKept = 64 * 1024;
  static constexpr unsigned kCommon = 4;

  struct Scratch {
    std::unique_ptr<std::uint8_t[]> bytes;
    std::size_t capacity = 0;
    std::uint8_t* Room(std::size_t size);
  };

  void MakeCommon(unsigned which);
  void Make(const Variant& variant, Scratch* scratch, Encoded* out);

  MessageView message_;
  unsigned ready_ = 0;  // bit per common variant
  bool large_ = false;  // some scratch may be above kScratchKept
  std::array<Encoded, kCommon> common_;
  Encoded special_;
  std::array<Scratch, kCommon + 1> scratch_;  // the last one is for special_
};

}  // namespace tern::mqtt
