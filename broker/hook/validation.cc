#include "broker/hook/validation.h"

#include <cstdint>

#include "broker/auth/identity.h"
#include "broker/hook/footprint.h"
#include "broker/mqtt/control_characters.h"
#include "broker/mqtt/decoder.h"
#include "broker/mqtt/encoder.h"
#include "broker/mqtt/message.h"
#include "broker/mqtt/reserved_topics.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "broker/mqtt/wire.h"
#include "broker/tenancy/names.h"

namespace tern::hook {

namespace {

const char* FindTopicFault(const std::string& topic, const config::Mqtt& limits) {
  if (!mqtt::ValidTopicName(topic)) return "the new topic is not a valid topic name";
  if (mqtt::IsReservedTopic(topic)) return "the new topic is reserved for the broker";
  // As auth::CountLocalLevels, but a hook's thread does not know whether there are tenants.
  const std::size_t prefix_levels = tenancy::HasPrefix(topic) ? 2 : 0;
  if (mqtt::LevelCount(topic) > limits.max_topic_levels + prefix_levels) {
    return "the new topic has more levels than mqtt.max_topic_levels";
  }
  return nullptr;
}

// What the client's own message was allowed to have is not held against the service.
const char* FindReplacementFault(const Message& original, const Message& message,
                                 const config::Mqtt& limits) {
  if (message.qos != original.qos) return "the QoS of a message cannot be changed";
  if (message.retain && !limits.retain_available) return "retained messages are disabled";
  if (message.topic != original.topic) {
    if (const char* fault = FindTopicFault(message.topic, limits)) return fault;
  }
  const auto properties = mqtt::DecodeForwarded(mqtt::AsBytes(message.properties));
  if (!properties) return "the new properties are not valid";
  if (limits.reject_control_characters && mqtt::HasControlCharacter(message.topic, *properties)) {
    return mqtt::kControlCharacterRule;
  }
  const auto before = mqtt::DecodeForwarded(mqtt::AsBytes(original.properties));
  const std::size_t user_properties = properties->user_properties.size();
  if (user_properties > limits.max_user_properties &&
      user_properties > before->user_properties.size()) {
    return "the new message has more user properties than mqtt.max_user_properties";
  }
  if (!mqtt::PayloadMatchesFormat(*properties, mqtt::AsBytes(message.payload)) &&
      mqtt::PayloadMatchesFormat(*before, mqtt::AsBytes(original.payload))) {
    return "the new payload is not UTF-8, although its format indicator says so";
  }
  if (limits.ExceedsPayloadLimit(message.payload.size())) {
    return "the new payload is larger than mqtt.max_payload_size";
  }
  mqtt::Publish packet;
  packet.topic = message.topic;
  packet.payload = mqtt::AsBytes(message.payload);
  packet.qos = message.qos;
  packet.packet_id = message.qos == mqtt::QoS::k0 ? 0 : 1;
  packet.properties = *properties;
  if (message.expiry_s != mqtt::kNoExpiry) packet.properties.message_expiry_s = message.expiry_s;
  const bool plain = message.properties.empty() && message.expiry_s == mqtt::kNoExpiry;
  const mqtt::Version version = plain ? mqtt::Version::k311 : mqtt::Version::k5;
  if (mqtt::EncodedSize(packet, version, limits.max_packet_size) == 0) {
    return "the new message is larger than mqtt.max_packet_size";
  }
  return nullptr;
}

}  // namespace

const char* FindFault(const Login& /*login*/, const LoginResult& result,
                      const config::Mqtt& /*limits*/) {
  if (result.verdict == LoginResult::Verdict::kDeny) return nullptr;
  if (result.verdict == LoginResult::Verdict::kNext) return nullptr;
  if (result.verdict != LoginResult::Verdict::kAllow) return "unknown verdict";
  if (result.user_name && !auth::ValidUserName(*result.user_name)) {
    return "the user name is not a valid MQTT string";
  }
  const std::optional<std::string>& client_id = result.overrides.client_id;
  if (client_id && (client_id->empty() || !auth::ValidUserName(*client_id))) {
    return "the new client identifier is empty or not a valid MQTT string";
  }
  if (result.valid_for.count() < 0) return "valid_for is negative";
  if (CountBytes(result.attributes) > kAttributeBytesMax) return "the attributes exceed 16 KiB";
  for (const auto& [name, value] : result.attributes) {
    if (!mqtt::ValidUtf8String(name) || !mqtt::ValidUtf8String(value)) {
      return "an attribute is not valid UTF-8";
    }
  }
  if (!result.rules) return nullptr;
  if (result.rules->size() > kRulesMax) return "more than 10000 rules";
  for (const auth::AccessRule& rule : *result.rules) {
    if (rule.access > auth::Access::kReadWrite) return "a rule has an unknown access";
    if (!mqtt::ValidTopicFilter(rule.filter)) return "a rule has an invalid topic filter";
  }
  return nullptr;
}

const char* FindFault(const AccessRequest& request, const AccessResult& result,
                      const config::Mqtt& limits) {
  if (result.topics.size() != request.topics.size()) {
    return "the number of decisions differs from the number of topics";
  }
  std::size_t unsubscribe_bytes = 0;
  for (const TopicAccess& access : result.unsubscribe_from) {
    if (!mqtt::ValidTopicFilter(access.topic)) return "the new topic filter is not valid";
    unsubscribe_bytes += 2 + access.topic.size();
  }
  if (unsubscribe_bytes > limits.max_packet_size) {
    return "the new topic filters are larger than mqtt.max_packet_size";
  }
  for (const TopicDecision& decision : result.topics) {
    if (!decision.allowed || !decision.replacement) continue;
    if (request.action != auth::Action::kSubscribe) return "only a subscription can be replaced";
    if (decision.replacement->qos > mqtt::QoS::k2) return "the new QoS is not 0, 1 or 2";
    if (!mqtt::ValidTopicFilter(decision.replacement->topic)) {
      return "the new topic filter is not valid";
    }
  }
  return nullptr;
}

const char* FindFault(const Publish& publish, const PublishResult& result,
                      const config::Mqtt& limits) {
  switch (result.action) {
    case PublishResult::Action::kPass:
    case PublishResult::Action::kDrop:
      return nullptr;
    case PublishResult::Action::kReplace:
      if (publish.will && (result.replacement.payload.size() > mqtt::kMaxStringSize ||
                           CountBytes(result.replacement) > mqtt::kDefaultMaxConnectSize)) {
        return "the new will is larger than a CONNECT packet allows";
      }
      return FindReplacementFault(publish.message, result.replacement, limits);
    case PublishResult::Action::kRefuse:
      if (mqtt::IsError(result.reason) &&
          mqtt::ReasonAllowed(mqtt::PacketType::kPuback, mqtt::Sender::kServer,
                              static_cast<std::uint8_t>(result.reason))) {
        return nullptr;
      }
      return "the reason of a refusal is not an error code of PUBACK";
  }
  return "unknown action";
}

}  // namespace tern::hook
