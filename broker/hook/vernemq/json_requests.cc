#include "broker/hook/vernemq/json_requests.h"

#include <nlohmann/json.hpp>

#include "broker/auth/base64.h"
#include "broker/mqtt/message.h"
#include "broker/mqtt/wire.h"

namespace tern::hook::vernemq {
namespace {

using nlohmann::json;

std::string Serialize(const json& body) {
  return body.dump(-1, ' ', false, json::error_handler_t::replace);
}

json TextOrNull(const std::optional<std::string>& text) {
  return text ? json(*text) : json();
}

json DescribeSession(const ClientInfo& client) {
  return {{"mountpoint", ""}, {"client_id", client.client_id}};
}

json DescribeClient(const ClientInfo& client, Dialect dialect) {
  json body = DescribeSession(client);
  body["username"] = TextOrNull(client.user_name);
  if (dialect.m5) body["properties"] = json::object();
  return body;
}

json DescribeConnection(const ClientInfo& client, Dialect dialect) {
  json body = DescribeClient(client, dialect);
  body["peer_addr"] = client.address;
  body["peer_port"] = client.port;
  return body;
}

// VerneMQ encodes user properties whatever its setting for payloads.
void AddUserProperty(std::string_view key, std::string_view value, json& properties) {
  properties["p_user_property"].push_back({{"key", auth::EncodeBase64(mqtt::AsBytes(key))},
                                           {"val", auth::EncodeBase64(mqtt::AsBytes(value))}});
}

void AddMessageProperties(const Message& message, json& out) {
  if (message.expiry_s != mqtt::kNoExpiry) out["p_message_expiry_interval"] = message.expiry_s;
  const auto properties = mqtt::DecodeForwarded(mqtt::AsBytes(message.properties));
  if (!properties) return;
  if (properties->payload_format) {
    out["p_payload_format_indicator"] = *properties->payload_format == 1 ? "utf8" : "unspecified";
  }
  if (properties->content_type) out["p_content_type"] = *properties->content_type;
  if (properties->response_topic) out["p_response_topic"] = *properties->response_topic;
  if (properties->correlation_data) {
    out["p_correlation_data"] = mqtt::AsText(*properties->correlation_data);
  }
  for (const mqtt::UserProperty& user : properties->user_properties) {
    AddUserProperty(user.key, user.value, out);
  }
}

}  // namespace

std::string EncodeLogin(const Login& login, Dialect dialect) {
  json body = DescribeConnection(login.client, dialect);
  // As with VerneMQ's use_identity_as_username.
  if (!login.transport_user.empty()) body["username"] = login.transport_user;
  body["password"] = TextOrNull(login.password);
  body[dialect.m5 ? "clean_start" : "clean_session"] = login.client.clean_start;
  if (dialect.m5) {
    for (const auto& [key, value] : login.user_properties) {
      AddUserProperty(key, value, body["properties"]);
    }
  }
  return Serialize(body);
}

std::string EncodeSubscribe(const ClientInfo& client, const std::vector<TopicAccess>& topics,
                            Dialect dialect) {
  json body = DescribeClient(client, dialect);
  json& list = body["topics"] = json::array();
  for (const TopicAccess& access : topics) {
    list.push_back({{"topic", access.topic}, {"qos", static_cast<int>(access.qos)}});
  }
  return Serialize(body);
}

std::string EncodePublish(const ClientInfo& client, const Message& message, Dialect dialect) {
  json body = DescribeClient(client, dialect);
  body["topic"] = message.topic;
  body["qos"] = static_cast<int>(message.qos);
  body["retain"] = message.retain;
  body["payload"] =
      dialect.base64 ? auth::EncodeBase64(mqtt::AsBytes(message.payload)) : message.payload;
  if (dialect.m5) AddMessageProperties(message, body["properties"]);
  return Serialize(body);
}

std::string EncodeEvent(const Event& event, std::string_view hook_name, Dialect dialect) {
  const ClientInfo& client = *event.client;
  if (hook_name == "on_register") return Serialize(DescribeConnection(client, dialect));
  if (hook_name == "on_publish") return EncodePublish(client, event.message, dialect);
  if (hook_name == "on_subscribe") return EncodeSubscribe(client, event.topics, dialect);
  if (hook_name != "on_unsubscribe") return Serialize(DescribeSession(client));
  json body = DescribeClient(client, dialect);
  json& list = body["topics"] = json::array();
  for (const TopicAccess& access : event.topics) list.push_back(access.topic);
  return Serialize(body);
}

}  // namespace tern::hook::vernemq
