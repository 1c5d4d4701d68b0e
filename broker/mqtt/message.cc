#include "broker/mqtt/message.h"

#include "broker/mqtt/property_reader.h"
#include "broker/mqtt/wire.h"

namespace tern::mqtt {
namespace {

std::uint8_t* PutText(std::uint8_t* out, std::string_view text) noexcept {
  out = PutU16(out, static_cast<std::uint16_t>(text.size()));
  return PutBytes(out, AsBytes(text));
}

constexpr PropertySet kForwardedSet{Property::kPayloadFormatIndicator, Property::kContentType,
                                    Property::kResponseTopic, Property::kCorrelationData};

}  // namespace

std::size_t ForwardedSize(const MessageProperties& properties) noexcept {
  std::size_t size = 0;
  if (properties.payload_format) size += 2;
  if (properties.content_type) size += 3 + properties.content_type->size();
  if (properties.response_topic) size += 3 + properties.response_topic->size();
  if (properties.correlation_data) size += 3 + properties.correlation_data->size();
  for (const UserProperty& user : properties.user_properties) {
    size += 5 + user.key.size() + user.value.size();
  }
  return size;
}

std::uint8_t* EncodeForwarded(const MessageProperties& properties, std::uint8_t* out) noexcept {
  if (properties.payload_format) {
    out = PutId(out, Property::kPayloadFormatIndicator);
    out = PutByte(out, *properties.payload_format);
  }
  if (properties.content_type) {
    out = PutText(PutId(out, Property::kContentType), *properties.content_type);
  }
  if (properties.response_topic) {
    out = PutText(PutId(out, Property::kResponseTopic), *properties.response_topic);
  }
  if (properties.correlation_data) {
    out = PutText(PutId(out, Property::kCorrelationData), AsText(*properties.correlation_data));
  }
  for (const UserProperty& user : properties.user_properties) {
    out = PutText(PutId(out, Property::kUserProperty), user.key);
    out = PutText(out, user.value);
  }
  return out;
}

Result<MessageProperties> DecodeForwarded(std::span<const std::uint8_t> properties) noexcept {
  Result<MessageProperties> result;
  MessageProperties& out = result.value();
  Reader in(properties);
  Malformed error;
  out.user_properties = ReadPropertyList(
      in, kForwardedSet, {},
      [&out, &error](const RawProperty& property) { TakeMessageProperty(property, &out, &error); });
  if (error.rule != nullptr) in.Fail(error);
  if (!in.ok()) result.Fail(in.error());
  return result;
}

}  // namespace tern::mqtt
