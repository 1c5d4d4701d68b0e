#include "broker/hook/grpc/requests.h"

#include <google/protobuf/arena.h>

#include "broker/mqtt/message.h"
#include "broker/mqtt/utf8.h"
#include "ternmq/hook/v1/hook.pb.h"

namespace tern::hook {
namespace {

namespace v1 = ternmq::hook::v1;
using google::protobuf::Arena;

void WriteClient(const ClientInfo& client, v1::Client& out) {
  out.set_client_id(EscapeInvalidUtf8(client.client_id));
  if (client.user_name) out.set_user_name(EscapeInvalidUtf8(*client.user_name));
  if (!client.tenant.empty()) out.set_tenant(client.tenant);
  out.set_address(client.address);
  out.set_port(client.port);
  out.set_protocol_level(static_cast<std::uint32_t>(client.version));
  out.set_clean_start(client.clean_start);
  for (const auto& [key, value] : client.attributes) {
    (*out.mutable_attributes())[EscapeInvalidUtf8(key)] = EscapeInvalidUtf8(value);
  }
}

void WriteUserProperty(std::string_view key, std::string_view value, v1::UserProperty& out) {
  out.set_key(key.data(), key.size());
  out.set_value(value.data(), value.size());
}

// The MQTT decoder has validated the strings.
void WriteMessage(const Message& message, v1::Message& out) {
  out.set_topic(message.topic);
  out.set_payload(message.payload);
  out.set_qos(static_cast<std::uint32_t>(message.qos));
  out.set_retain(message.retain);
  if (message.expiry_s != mqtt::kNoExpiry) out.set_expiry_seconds(message.expiry_s);
  if (message.properties.empty()) return;
  const auto properties =
      mqtt::DecodeForwarded({reinterpret_cast<const std::uint8_t*>(message.properties.data()),
                             message.properties.size()});
  if (!properties) return;
  if (const auto& format = properties->payload_format) out.set_payload_is_utf8(*format != 0);
  if (const auto& type = properties->content_type) out.set_content_type(std::string(*type));
  if (const auto& topic = properties->response_topic) out.set_response_topic(std::string(*topic));
  if (const auto& data = properties->correlation_data) {
    out.set_correlation_data(data->data(), data->size());
  }
  for (const mqtt::UserProperty property : properties->user_properties) {
    WriteUserProperty(property.key, property.value, *out.add_user_properties());
  }
}

void WriteTopics(const std::vector<TopicAccess>& topics,
                 google::protobuf::RepeatedPtrField<v1::Topic>& out) {
  for (const TopicAccess& access : topics) {
    v1::Topic& topic = *out.Add();
    topic.set_topic(access.topic);
    topic.set_qos(static_cast<std::uint32_t>(access.qos));
  }
}

v1::Event::Kind ConvertEventKind(Event::Kind kind) {
  switch (kind) {
    case Event::Kind::kConnected:
      return v1::Event::CONNECTED;
    case Event::Kind::kDisconnected:
      return v1::Event::DISCONNECTED;
    case Event::Kind::kSubscribed:
      return v1::Event::SUBSCRIBED;
    case Event::Kind::kUnsubscribed:
      return v1::Event::UNSUBSCRIBED;
    case Event::Kind::kDropped:
      return v1::Event::DROPPED;
    case Event::Kind::kPublished:  // cannot be configured for a gRPC service
      break;
  }
  return v1::Event::KIND_UNSPECIFIED;
}

}  // namespace

std::string EncodeAuthenticateRequest(const Login& login) {
  v1::AuthenticateRequest request;
  WriteClient(login.client, *request.mutable_client());
  if (login.password) request.set_password(*login.password);
  request.set_tls_user_name(EscapeInvalidUtf8(login.transport_user));
  for (const auto& [key, value] : login.user_properties) {
    WriteUserProperty(key, value, *request.add_user_properties());
  }
  return request.SerializeAsString();
}

std::string EncodeAuthorizeRequest(std::span<const AccessRequest> requests) {
  Arena arena;
  auto& request = *Arena::CreateMessage<v1::AuthorizeRequest>(&arena);
  for (const AccessRequest& access : requests) {
    v1::AccessCheck& check = *request.add_checks();
    WriteClient(*access.client, *check.mutable_client());
    check.set_action(access.action == auth::Action::kPublish ? v1::AccessCheck::PUBLISH
                                                             : v1::AccessCheck::SUBSCRIBE);
    WriteTopics(access.topics, *check.mutable_topics());
  }
  return request.SerializeAsString();
}

std::string EncodeInterceptRequest(std::span<const Publish> publishes) {
  Arena arena;
  auto& request = *Arena::CreateMessage<v1::InterceptRequest>(&arena);
  for (const Publish& publish : publishes) {
    v1::Publish& out = *request.add_publishes();
    WriteClient(*publish.client, *out.mutable_client());
    WriteMessage(publish.message, *out.mutable_message());
    out.set_will(publish.will);
  }
  return request.SerializeAsString();
}

std::string EncodeObserveRequest(std::string_view node, std::span<const Event> events) {
  Arena arena;
  auto& request = *Arena::CreateMessage<v1::ObserveRequest>(&arena);
  request.set_node(std::string(node));
  for (const Event& event : events) {
    v1::Event& out = *request.add_events();
    out.set_kind(ConvertEventKind(event.kind));
    out.set_number(event.number);
    out.set_unix_time_ms(event.unix_ms);
    if (event.client != nullptr) WriteClient(*event.client, *out.mutable_client());
    out.set_durable(event.durable);
    out.set_reason(EscapeInvalidUtf8(event.reason));
    out.set_cause(std::string(event.cause));
    out.set_count(event.count);
    WriteTopics(event.topics, *out.mutable_topics());
  }
  return request.SerializeAsString();
}

std::string EscapeInvalidUtf8(std::string_view text) {
  if (mqtt::ValidUtf8(text)) return std::string(text);
  constexpr std::string_view kHex = "0123456789abcdef";
  std::string escaped;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x80) {
      escaped += c;
    } else {
      escaped.append("\\x").append({kHex[byte >> 4U], kHex[byte & 0xFU]});
    }
  }
  return escaped;
}

}  // namespace tern::hook
