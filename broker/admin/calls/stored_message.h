// Messages as a backup has them, and back.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "broker/mqtt/message.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// Pages of an export end when they have grown to this: each is an answer, and in memory as a whole.
// With one message of any size behind it a page can still be sent between nodes.
inline constexpr std::size_t kExportBytes = std::size_t{512} << 10;

// Everything but what a queue says of it.
void ShowStored(const mqtt::MessageView& message, ternmq::admin::v1::StoredMessage& shown);

// `shown` is any API message with the fields of the MQTT 5.0 properties.
template <typename Shown>
void ShowProperties(std::span<const std::uint8_t> encoded, Shown& shown) {
  const auto properties = mqtt::DecodeForwarded(encoded);
  if (!properties) return;
  shown.set_content_type(std::string(properties->content_type.value_or("")));
  shown.set_response_topic(std::string(properties->response_topic.value_or("")));
  if (const auto& data = properties->correlation_data) {
    shown.set_correlation_data(std::string(data->begin(), data->end()));
  }
  for (const mqtt::UserProperty& property : properties->user_properties) {
    ternmq::admin::v1::UserProperty& added = *shown.add_user_properties();
    added.set_name(std::string(property.key));
    added.set_value(std::string(property.value));
  }
}

// The sentence for the first field that no message could have.
[[nodiscard]] std::string ProblemOf(const ternmq::admin::v1::StoredMessage& message);
// A client could publish it here: it is no larger than mqtt.max_packet_size.
[[nodiscard]] bool FitsIntoPacket(const mqtt::MessageView& message, std::uint32_t max_packet_size);
// Views into `message`, which has no problem.
[[nodiscard]] mqtt::MessageView ViewOf(const ternmq::admin::v1::StoredMessage& message);

}  // namespace tern::admin
