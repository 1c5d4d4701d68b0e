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
  return {{"mountpoint", client.tenant}, {"client_id", client.client_id}};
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

void AddListener(const auth::ConnectDetails& details, json& body) {
  const auth::ListenerEndpoint& listener = details.listener;
  body["listener_addr"] = listener.host.empty() ? "local" : listener.host;
  body["listener_port"] = listener.port;
  body["listener_type"] =
      std::string(listener.websocket ? "mqttws" : "mqtt") + (listener.tls ? "s" : "");
  if (listener.tls)
    body["tls_sni"] = details.server_name.empty() ? json() : json(details.server_name);
}

// A decoded CONNECT does not tell a property with its default value from an absent one.
void AddConnectProperties(const Login& login, json& out) {
  const auth::ConnectDetails defaults;
  const auto add = [&](const char* name, auto member) {
    if (login.details.*member != defaults.*member) out[name] = login.details.*member;
  };
  add("p_session_expiry_interval", &auth::ConnectDetails::session_expiry_s);
  add("p_max_packet_size", &auth::ConnectDetails::maximum_packet_size);
  add("p_receive_max", &auth::ConnectDetails::receive_maximum);
  add("p_topic_alias_max", &auth::ConnectDetails::topic_alias_maximum);
  add("p_request_response_info", &auth::ConnectDetails::request_response_information);
  add("p_request_problem_info", &auth::ConnectDetails::request_problem_information);
  for (const auto& [key, value] : login.user_properties) AddUserProperty(key, value, out);
}

json DescribeRegistration(const Event& event, Dialect dialect) {
  json body = DescribeConnection(*event.client, dialect);
  if (!dialect.m5 || event.client->version != mqtt::Version::k5) return body;
  json& out = body["properties"];
  const ConnackChoices& connack = event.connack;
  if (connack.client_id_assigned) out["p_assigned_client_id"] = event.client->client_id;
  if (connack.keep_alive_s) out["p_server_keep_alive"] = *connack.keep_alive_s;
  if (connack.session_expiry_s) out["p_session_expiry_interval"] = *connack.session_expiry_s;
  return body;
}

// With an empty list of topics.
json DescribeFilterPacket(const ClientInfo& client, const FilterProperties& properties,
                          Dialect dialect) {
  json body = DescribeClient(client, dialect);
  body["topics"] = json::array();
  if (!dialect.m5) return body;
  json& out = body["properties"];
  if (properties.subscription_id != 0)
    out["p_subscription_id"].push_back(properties.subscription_id);
  for (const auto& [key, value] : properties.user_properties) AddUserProperty(key, value, out);
  return body;
}

json DescribeSubscribe(const ClientInfo& client, const std::vector<TopicAccess>& topics,
                       const FilterProperties& properties, Dialect dialect) {
  json body = DescribeFilterPacket(client, properties, dialect);
  for (const TopicAccess& access : topics) {
    json entry = {{"topic", access.topic}, {"qos", static_cast<int>(access.qos)}};
    if (dialect.m5) {
      entry["no_local"] = access.options.no_local;
      entry["rap"] = access.options.retain_as_published;
      entry["retain_handling"] = kRetainHandlingNames.at(access.options.retain_handling);
    }
    body["topics"].push_back(std::move(entry));
  }
  return body;
}

json DescribePublish(const ClientInfo& client, const Message& message, Dialect dialect) {
  json body = DescribeClient(client, dialect);
  body["topic"] = message.topic;
  body["qos"] = static_cast<int>(message.qos);
  body["retain"] = message.retain;
  body["payload"] =
      dialect.base64 ? auth::EncodeBase64(mqtt::AsBytes(message.payload)) : message.payload;
  if (dialect.m5) AddMessageProperties(message, body["properties"]);
  return body;
}

}  // namespace

std::string EncodeLogin(const Login& login, Dialect dialect) {
  json body = DescribeConnection(login.client, dialect);
  // As with VerneMQ's use_identity_as_username.
  if (!login.transport_user.empty()) body["username"] = login.transport_user;
  body["password"] = TextOrNull(login.password);
  body[dialect.m5 ? "clean_start" : "clean_session"] = login.client.clean_start;
  AddListener(login.details, body);
  if (dialect.m5) AddConnectProperties(login, body["properties"]);
  return Serialize(body);
}

std::string EncodeSubscribe(const AccessRequest& request, Dialect dialect) {
  return Serialize(DescribeSubscribe(*request.client, request.topics, request.properties, dialect));
}

std::string EncodeUnsubscribe(const AccessRequest& request, Dialect dialect) {
  json body = DescribeFilterPacket(*request.client, request.properties, dialect);
  for (const TopicAccess& access : request.topics) body["topics"].push_back(access.topic);
  return Serialize(body);
}

std::string EncodePublish(const Publish& publish, Dialect dialect) {
  json body = DescribePublish(*publish.client, publish.message, dialect);
  if (dialect.m5 && publish.will_delay_s != 0) {
    body["properties"]["p_will_delay_interval"] = publish.will_delay_s;
  }
  return Serialize(body);
}

std::string EncodeEvent(const Event& event, std::string_view hook_name, Dialect dialect) {
  const ClientInfo& client = *event.client;
  if (hook_name == "on_register") return Serialize(DescribeRegistration(event, dialect));
  if (hook_name == "on_publish") return Serialize(DescribePublish(client, event.message, dialect));
  if (hook_name != "on_subscribe") return Serialize(DescribeSession(client));
  json body = DescribeSubscribe(client, event.topics, event.properties, dialect);
  for (const TopicAccess& access : event.refused) {
    body["topics"].push_back({{"topic", access.topic}, {"qos", 128}});
  }
  return Serialize(body);
}

}  // namespace tern::hook::vernemq
