#include "broker/mqtt/frame_builder.h"

#include "broker/mqtt/wire.h"

namespace tern::mqtt {
namespace {

// The sizes that make up one frame.
struct Layout {
  std::size_t properties = 0;  // without the length in front
  std::size_t remaining = 0;
  std::size_t head = 0;  // with the fixed header, without the payload
};

constexpr std::size_t kExpirySize = 5;
constexpr std::size_t kAliasSize = 3;

Layout LayoutOf(const MessageView& message, const FrameBuilder::Variant& variant) noexcept {
  Layout layout;
  const bool v5 = variant.version == Version::k5;
  std::size_t variable = 2 + (v5 && variant.alias_known ? 0 : message.topic.size());
  if (variant.qos != QoS::k0) variable += 2;
  if (v5) {
    layout.properties = message.properties.size();
    if (variant.expiry_s != kNoExpiry) layout.properties += kExpirySize;
    if (variant.topic_alias != 0) layout.properties += kAliasSize;
    for (const std::uint32_t id : variant.subscription_ids) {
      layout.properties += 1 + VarintSize(id);
    }
    variable += VarintSize(layout.properties) + layout.properties;
  }
  layout.remaining = variable + message.payload.size();
  layout.head = 1 + VarintSize(layout.remaining) + variable;
  return layout;
}

std::uint8_t* PutProperties(std::uint8_t* out, const MessageView& message,
                            const FrameBuilder::Variant& variant, std::size_t size) noexcept {
  out = PutVarint(out, size);
  if (size == 0) return out;
  if (variant.expiry_s != kNoExpiry) {
    out = PutU32(PutId(out, Property::kMessageExpiryInterval), variant.expiry_s);
  }
  if (variant.topic_alias != 0) {
    out = PutU16(PutId(out, Property::kTopicAlias), variant.topic_alias);
  }
  for (const std::uint32_t id : variant.subscription_ids) {
    out = PutVarint(PutId(out, Property::kSubscriptionIdentifier), id);
  }
  return PutBytes(out, message.properties);
}

FrameBuilder::Variant CommonVariant(const MessageView& message, Version version, QoS qos) noexcept {
  FrameBuilder::Variant variant;
  variant.version = version;
  variant.qos = qos;
  variant.expiry_s = message.expiry_s;
  return variant;
}

}  // namespace

std::uint8_t* FrameBuilder::Scratch::Room(std::size_t size) {
  if (size > capacity) {
    // Grown by halves, so that slowly growing messages do not allocate each time.
    const std::size_t wanted = size + size / 2;
    bytes.reset(new std::uint8_t[wanted]);
    capacity = wanted;
  }
  return bytes.get();
}

void FrameBuilder::Start(const MessageView& message) noexcept {
  message_ = message;
  ready_ = 0;
  if (large_) [[unlikely]] {
    for (Scratch& scratch : scratch_) {
      if (scratch.capacity > kScratchKept) scratch = Scratch{};
    }
    large_ = false;
  }
}

std::size_t FrameBuilder::Size(Version version, QoS qos) const noexcept {
  return Size(CommonVariant(message_, version, qos));
}

std::size_t FrameBuilder::Size(const Variant& variant) const noexcept {
  return LayoutOf(message_, variant).head + message_.payload.size();
}

[[gnu::flatten]] void FrameBuilder::MakeCommon(unsigned which) {
  const Version version = (which & 2) != 0 ? Version::k5 : Version::k311;
  const QoS qos = (which & 1) != 0 ? QoS::k1 : QoS::k0;
  Make(CommonVariant(message_, version, qos), &scratch_[which], &common_[which]);
  ready_ |= 1U << which;
}

const FrameBuilder::Encoded& FrameBuilder::Encode(const Variant& variant) {
  Make(variant, &scratch_[kCommon], &special_);
  return special_;
}

void FrameBuilder::Make(const Variant& variant, Scratch* scratch, Encoded* out) {
  const Layout layout = LayoutOf(message_, variant);
  const std::size_t payload_size = message_.payload.size();
  *out = Encoded{};
  if (layout.remaining > kMaxRemainingLength) return;
  const bool with_payload = payload_size <= kInlinePayloadMax;
  std::uint8_t* const frame = scratch->Room(layout.head + (with_payload ? payload_size : 0));
  if (scratch->capacity > kScratchKept) large_ = true;

  std::uint8_t* at = frame + 1;
  PatchFirstByte(frame, variant.qos, false, false);
  at = PutVarint(at, layout.remaining);
  const std::string_view topic =
      variant.version == Version::k5 && variant.alias_known ? std::string_view() : message_.topic;
  at = PutU16(at, static_cast<std::uint16_t>(topic.size()));
  at = PutBytes(at, AsBytes(topic));
  if (variant.qos != QoS::k0) {
    out->packet_id_at = static_cast<std::uint32_t>(at - frame);
    at = PutU16(at, 0);
  }
  if (variant.version == Version::k5) at = PutProperties(at, message_, variant, layout.properties);
  out->head = {frame, layout.head};
  if (with_payload) {
    PutBytes(at, message_.payload);
    out->whole = {frame, layout.head + payload_size};
  }
}

}  // namespace tern::mqtt
