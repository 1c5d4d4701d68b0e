// Publishing: the checks that a client's PUBLISH has to pass, then the way of one (StoreClient).
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/publish_request.h"
#include "broker/admin/calls/stored_message.h"
#include "broker/mqtt/control_characters.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "storage/base/fields.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

const char* StringRule(const std::string& text) {
  if (text.size() > mqtt::kMaxStringSize) return "must not exceed 65535 bytes";
  return mqtt::ValidUtf8String(text) ? nullptr : "must be valid UTF-8 without U+0000";
}

}  // namespace

std::string CheckMessageFields(const v1::PublishRequest& request, const NodeCalls& node) {
  const config::Mqtt& settings = node.settings();
  if (const char* rule = mqtt::TopicNameRule(request.topic())) return std::string("topic: ") + rule;
  if (mqtt::LevelCount(node.SplitTopic(request.topic()).local) > settings.max_topic_levels) {
    return "topic: more levels than mqtt.max_topic_levels";
  }
  if (request.qos() > 2) return "qos: expected 0, 1 or 2";
  if (request.qos() > settings.max_qos) return "qos: above mqtt.max_qos";
  if (request.retain() && !settings.retain_available)
    return "retain: disabled by mqtt.retain_available";
  if (const char* rule = StringRule(request.content_type())) {
    return std::string("content_type: ") + rule;
  }
  if (!request.response_topic().empty()) {
    if (const char* rule = mqtt::TopicNameRule(request.response_topic())) {
      return std::string("response_topic: ") + rule;
    }
  }
  if (request.correlation_data().size() > mqtt::kMaxStringSize) {
    return "correlation_data: at most 65535 bytes";
  }
  if (request.user_properties_size() > settings.max_user_properties) {
    return "user_properties: more than mqtt.max_user_properties";
  }
  for (const v1::UserProperty& user : request.user_properties()) {
    const char* rule = StringRule(user.name());
    if (rule == nullptr) rule = StringRule(user.value());
    if (rule != nullptr) return std::string("user_properties: ") + rule;
  }
  if (settings.reject_control_characters) {
    const std::vector<std::uint8_t> encoded = EncodeMessageProperties(request);
    const auto properties = mqtt::DecodeForwarded(encoded);
    if (properties && mqtt::HasControlCharacter(request.topic(), *properties)) {
      return mqtt::kControlCharacterRule;
    }
  }
  return {};
}

std::vector<std::uint8_t> EncodeMessageProperties(const v1::PublishRequest& request) {
  mqtt::MessageProperties properties;
  if (!request.content_type().empty()) properties.content_type = request.content_type();
  if (!request.response_topic().empty()) properties.response_topic = request.response_topic();
  if (!request.correlation_data().empty()) {
    properties.correlation_data = AsBytes(request.correlation_data());
  }
  std::vector<mqtt::UserProperty> users;
  for (const v1::UserProperty& user : request.user_properties()) {
    users.push_back({user.name(), user.value()});
  }
  properties.user_properties = mqtt::UserProperties(users);
  std::vector<std::uint8_t> encoded(mqtt::ForwardedSize(properties));
  mqtt::EncodeForwarded(properties, encoded.data());
  return encoded;
}

namespace {

// A publish in the tenant's name counts against its rates; any publish against its stored bytes.
Outcome ChargeTenant(NodeCalls& node, const mqtt::MessageView& message, bool is_own) {
  namespace figure = tenancy::figure;
  tenancy::Ledger& ledger = node.store().shared().ledger;
  const auto [tenant, local] = tenancy::SplitTopic(message.topic);
  const auto tally = ledger.Find(tenant);
  if (tally == nullptr) return {};
  // The loops run on the steady clock.
  const auto now_ms = static_cast<std::uint64_t>(
      std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1));
  const std::uint64_t bytes = local.size() + message.properties.size() + message.payload.size();
  tenancy::FullTenants full;
  ledger.Refresh(full);
  tenancy::Credit credit{.batch_ms = 0};
  tenancy::Figures change = {};
  Outcome outcome;
  if (tenancy::NeedsStorage(message) && full.Contains(message.topic)) {
    change[figure::kRejected + tenancy::kStoredBytes] = 1;
    outcome = {Outcome::Kind::kUnavailable, tenancy::kTenantIsFull};
  } else if (is_own && ledger.Draw(*tally, credit, {1, bytes}, now_ms) != 0) {
    change[figure::kRejected + credit.exhausted] = 1;
    outcome = {Outcome::Kind::kUnavailable, "the tenant has reached its " +
                                                std::string(tenancy::kQuotaKeys[credit.exhausted]) +
                                                "; try again later"};
  } else if (is_own) {
    ledger.CountApiMessage(*tally, bytes, now_ms);
  }
  ledger.Add(*tally, change, now_ms);
  return outcome;
}

Outcome Publish(NodeCalls& node, const v1::PublishRequest& request, v1::PublishResponse& answer) {
  if (std::string problem = CheckMessageFields(request, node); !problem.empty()) {
    return {Kind::kInvalid, std::move(problem)};
  }
  if (Outcome writable = node.CheckWritable(request.topic()); !writable.done()) return writable;
  if (node.IsBridgeStateTopic(request.topic())) {
    return {Kind::kInvalid,
            "topic: it is the state topic of a bridge, which only the bridge writes"};
  }
  const std::string& payload = request.has_text() ? request.text() : request.payload();
  const std::vector<std::uint8_t> properties = EncodeMessageProperties(request);
  mqtt::MessageView view;
  view.topic = request.topic();
  view.payload = AsBytes(payload);
  view.properties = properties;
  if (request.has_message_expiry_s()) view.expiry_s = request.message_expiry_s();
  view.qos = static_cast<mqtt::QoS>(request.qos());
  view.retain = request.retain();
  if (!FitsIntoPacket(view, node.max_packet_size())) {
    return {Kind::kTooLarge, "the message is larger than mqtt.max_packet_size"};
  }
  if (node.settings().ExceedsPayloadLimit(payload.size())) {
    return {Kind::kTooLarge, "the payload is larger than mqtt.max_payload_size"};
  }
  if (request.qos() != 0 && node.disk().Rejects(payload.size(), view.retain)) {
    return {Kind::kUnavailable, "cannot store the message: the disk is full"};
  }
  if (Outcome charged = ChargeTenant(node, view, !request.tenant().empty()); !charged.done()) {
    return charged;
  }
  const bool large = payload.size() > mqtt::kInlinePayloadMax;
  session::MessageRef message(view, large ? SharedBytes::Copy(view.payload) : SharedBytes());

  using Published = StoreClient::Published;
  const auto published = Await<Published>(
      node.client().loop(),
      [&client = node.client(), message = std::move(message)](auto promise) mutable {
        auto reply = std::make_shared<std::promise<Published>>(std::move(promise));
        const bool begun = client.Publish(std::move(message),
                                          [reply](Published became) { reply->set_value(became); });
        if (!begun) reply->set_value({mqtt::Reason::kServerBusy, false});
      });
  if (!published) return TooSlow();
  if (published->refusal == session::DropReason::kNotAuthorized) {
    return {Kind::kInvalid,
            "topic: $stream/ and $queue/ are reserved while a stream or queue exists"};
  }
  if (published->refusal == session::DropReason::kTenantFull) {
    return {Kind::kUnavailable, tenancy::kStreamShareIsFull};
  }
  if (published->refusal) {
    return {Kind::kUnavailable, "cannot store the message: a matching stream is full"};
  }
  if (mqtt::IsError(published->reason)) {
    return {Kind::kUnavailable,
            "the broker rejected the request: " + std::string(mqtt::Name(published->reason))};
  }
  answer.set_matched(published->matched);
  return {};
}

}  // namespace

void AddPublishCalls(NodeCalls& node, Cluster& cluster) {
  cluster.Add(rpc::Publish, node.Bind(Publish));
}

}  // namespace tern::admin
