#include "broker/admin/calls/stored_message.h"

#include "broker/mqtt/topic.h"
#include "broker/session/reserved_ids.h"
#include "broker/tenancy/names.h"
#include "storage/base/fields.h"

namespace tern::admin {
namespace {

// The smallest header of a PUBLISH, so that whatever a client has published can be restored.
constexpr std::size_t kFrameBytes = 4;

}  // namespace

void ShowStored(const mqtt::MessageView& message, ternmq::admin::v1::StoredMessage& shown) {
  shown.set_topic(std::string(message.topic));
  shown.set_payload(std::string(AsText(message.payload)));
  shown.set_qos(static_cast<std::uint32_t>(message.qos));
  if (message.expiry_s != mqtt::kNoExpiry) shown.set_expires_in_s(message.expiry_s);
  shown.set_properties(std::string(AsText(message.properties)));
  shown.set_publisher(std::string(message.publisher));
}

std::string ProblemOf(const ternmq::admin::v1::StoredMessage& message) {
  if (const char* rule = mqtt::TopicNameRule(message.topic())) return std::string("topic: ") + rule;
  if (message.topic().starts_with(session::kBridgeSessionPrefix)) {
    return "topic: topics that begin with $bridge/ are reserved for the broker";
  }
  if (message.qos() > 2) return "qos: expected 0, 1 or 2";
  if (!mqtt::DecodeForwarded(AsBytes(message.properties()))) {
    return "properties: not valid MQTT 5.0 PUBLISH properties";
  }
  return {};
}

bool FitsIntoPacket(const mqtt::MessageView& message, std::uint32_t max_packet_size) {
  return kFrameBytes + tenancy::SplitTopic(message.topic).local.size() + message.payload.size() +
             message.properties.size() <=
         max_packet_size;
}

mqtt::MessageView ViewOf(const ternmq::admin::v1::StoredMessage& message) {
  mqtt::MessageView view;
  view.topic = message.topic();
  view.payload = AsBytes(message.payload());
  view.properties = AsBytes(message.properties());
  view.publisher = message.publisher();
  if (message.has_expires_in_s()) view.expiry_s = message.expires_in_s();
  view.qos = static_cast<mqtt::QoS>(message.qos());
  return view;
}

}  // namespace tern::admin
