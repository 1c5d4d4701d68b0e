#include "broker/config/bridge_table.h"

namespace tern::config {
namespace {

// clang-format off
constexpr Setting<Bridge> kBridgeSettings[] = {
  {"name", [](Bridge& b) -> Field { return &b.name; }, Form::kName, {}, Reload::kRunning,
   "Unique name of the bridge; required. It identifies the bridge's queue, so a renamed bridge starts with an empty one."},
  {"tenant", [](Bridge& b) -> Field { return &b.tenant; }, Form::kLabel, {}, Reload::kRunning,
   "Tenant whose topics the bridge carries; its rules and state topic are local to that tenant. Changing it discards the bridge's queue. Empty: global."},
  {"addresses", [](Bridge& b) -> Field { return &b.addresses; }, Form::kPlain, {}, Reload::kRunning,
   "Addresses of the remote broker, tried in order; required. Default ports: mqtt 1883, mqtts 8883, ws 80, wss 443. Default WebSocket path: /mqtt. tcp:// or no scheme means mqtt://; ssl:// and tls:// mean mqtts://."},
  {"round_robin", [](Bridge& b) -> Field { return &b.round_robin; }, Form::kPlain, {}, Reload::kRunning,
   "Treat all addresses as equal. false: return to the first address once it is reachable again."},
  {"version", [](Bridge& b) -> Field { return &b.version; }, Form::kPlain, {}, Reload::kRunning,
   "MQTT version to try first; if the remote broker refuses it, the others of 5.0, 3.1.1 and 3.1 follow. auto: like 5.0, but a connection that is closed without CONNACK also counts as a refusal. 5 and mqttv50 mean 5.0; mqttv311 means 3.1.1."},
  {"try_private", [](Bridge& b) -> Field { return &b.try_private; }, Form::kPlain, {}, Reload::kRunning,
   "Before MQTT 5.0, set the bridge bit in CONNECT, which asks the remote broker not to echo the bridge's messages and to keep their RETAIN flag."},
  {"loop_guard", [](Bridge& b) -> Field { return &b.loop_guard; }, Form::kPlain, {}, Reload::kRunning,
   "With MQTT 5.0, mark forwarded messages with the user property ternmq-via, and drop those that return to this cluster."},
  {"client_id", [](Bridge& b) -> Field { return &b.client_id; }, Form::kPlain, {}, Reload::kRunning,
   "Client identifier at the remote broker. Default: the bridge's name."},
  {"user_name", [](Bridge& b) -> Field { return &b.user_name; }, Form::kPlain, {}, Reload::kRunning,
   "User name at the remote broker. Empty: none."},
  {"password", [](Bridge& b) -> Field { return &b.password; }, Form::kSecret, {}, Reload::kRunning,
   "Password for the remote broker, instead of password_file. Never shown."},
  {"password_file", [](Bridge& b) -> Field { return &b.password_file; }, Form::kPath, {}, Reload::kRunning,
   "File that holds the password for the remote broker. Requires user_name unless version is 5.0."},
  {"bind", [](Bridge& b) -> Field { return &b.bind; }, Form::kPlain, {}, Reload::kRunning,
   "Source IP address of the connection, without a port. Empty: chosen by the system."},
  {"local_user", [](Bridge& b) -> Field { return &b.local_user; }, Form::kPlain, {}, Reload::kRunning,
   "Local user whose ACL applies to the bridge. Empty: no ACL applies."},
  {"tls.ca", [](Bridge& b) -> Field { return &b.tls.ca; }, Form::kPath, {}, Reload::kRunning,
   "CA certificates (PEM), or a directory prepared with openssl rehash, that verify the remote broker. Empty: the system's."},
  {"tls.cert", [](Bridge& b) -> Field { return &b.tls.cert; }, Form::kPath, {}, Reload::kRunning,
   "Client certificate chain (PEM) for mutual TLS."},
  {"tls.key", [](Bridge& b) -> Field { return &b.tls.key; }, Form::kPath, {}, Reload::kRunning,
   "Private key (PEM) for the client certificate."},
  {"tls.alpn", [](Bridge& b) -> Field { return &b.tls.alpn; }, Form::kPlain, {}, Reload::kRunning,
   "Protocols to offer with ALPN."},
  {"tls.server_name", [](Bridge& b) -> Field { return &b.tls.server_name; }, Form::kPlain, {}, Reload::kRunning,
   "Name to send with SNI and to expect in the remote broker's certificate. Empty: the host of the address."},
  {"tls.verify_name", [](Bridge& b) -> Field { return &b.tls.verify_name; }, Form::kPlain, {}, Reload::kRunning,
   "Require that the remote broker's certificate is valid for its name. false: any certificate of the trusted CAs is accepted, so its holder can impersonate the remote broker."},
  {"tls.psk_file", [](Bridge& b) -> Field { return &b.tls.psk_file; }, Form::kPath, {}, Reload::kRunning,
   "File with one identity:hexadecimal-key line, for TLS-PSK instead of certificates."},
  {"tls.psk_identity", [](Bridge& b) -> Field { return &b.tls.psk_identity; }, Form::kPlain, {}, Reload::kRunning,
   "TLS-PSK identity, instead of tls.psk_file."},
  {"tls.psk", [](Bridge& b) -> Field { return &b.tls.psk; }, Form::kSecret, {}, Reload::kRunning,
   "Hexadecimal key for tls.psk_identity. Never shown."},
  {"tls.min_version", [](Bridge& b) -> Field { return &b.tls.min_version; }, Form::kPlain, {}, Reload::kRunning,
   "Minimum TLS version."},
  {"session_expiry", [](Bridge& b) -> Field { return &b.session_expiry; }, Form::kPlain, {0, 4'294'967'295}, Reload::kRunning,
   "How long the remote broker is asked to keep the bridge's session after a disconnect. With MQTT 3.1.1, any value above 0 asks for a persistent session. 0: a clean session."},
  {"keepalive", [](Bridge& b) -> Field { return &b.keepalive; }, Form::kPlain, {1, 65'535}, Reload::kRunning,
   "Keep alive of the connection."},
  {"reconnect.min", [](Bridge& b) -> Field { return &b.reconnect.min; }, Form::kPlain, {10, 86'400'000}, Reload::kRunning,
   "Initial delay before reconnecting. The delay grows with each failure."},
  {"reconnect.max", [](Bridge& b) -> Field { return &b.reconnect.max; }, Form::kPlain, {10, 86'400'000}, Reload::kRunning,
   "Maximum delay before reconnecting."},
  {"queue.messages", [](Bridge& b) -> Field { return &b.queue.messages; }, Form::kPlain, {1, 100'000'000}, Reload::kRunning,
   "Maximum messages queued for the remote broker."},
  {"queue.bytes", [](Bridge& b) -> Field { return &b.queue.bytes; }, Form::kBytes, {1ULL << 10U, 1ULL << 40U}, Reload::kRunning,
   "Maximum bytes queued for the remote broker."},
  {"queue.full", [](Bridge& b) -> Field { return &b.queue.full; }, Form::kPlain, {}, Reload::kRunning,
   "Which message a full queue drops: the incoming one or the oldest."},
  {"queue.keep_qos0", [](Bridge& b) -> Field { return &b.queue.keep_qos0; }, Form::kPlain, {}, Reload::kRunning,
   "Queue QoS 0 messages too, as QoS 1. false: they are dropped while the bridge is disconnected."},
  {"queue.keep_offline", [](Bridge& b) -> Field { return &b.queue.keep_offline; }, Form::kPlain, {}, Reload::kRunning,
   "Queue messages while the bridge is disconnected. false: the queue is discarded when the connection ends, and the next connection starts with the current retained messages."},
  {"remote.max_qos", [](Bridge& b) -> Field { return &b.remote.max_qos; }, Form::kPlain, {0, 2}, Reload::kRunning,
   "Maximum QoS that the remote broker accepts. Its CONNACK can lower this."},
  {"remote.retain", [](Bridge& b) -> Field { return &b.remote.retain; }, Form::kPlain, {}, Reload::kRunning,
   "Whether the remote broker accepts retained messages. false: the RETAIN flag is cleared."},
  {"remote.max_packet_size", [](Bridge& b) -> Field { return &b.remote.max_packet_size; }, Form::kBytes, {0, 268'435'460}, Reload::kRunning,
   "Maximum packet size that the remote broker accepts; larger messages are dropped. Its CONNACK can lower this. 0: unlimited."},
  {"remote.max_inflight", [](Bridge& b) -> Field { return &b.remote.max_inflight; }, Form::kPlain, {1, 16'383}, Reload::kRunning,
   "Maximum unacknowledged QoS 1 and 2 messages sent to the remote broker. Its Receive Maximum can lower this."},
  {"remote.rate", [](Bridge& b) -> Field { return &b.remote.rate; }, Form::kPlain, {0, 100'000'000}, Reload::kRunning,
   "Maximum messages per second sent to the remote broker. 0: unlimited."},
  {"state.topic", [](Bridge& b) -> Field { return &b.state.topic; }, Form::kPlain, {}, Reload::kRunning,
   "Topic of the retained connection state: 1 or 0. Default: $SYS/broker/connection/CLIENT_ID/state."},
  {"state.remote", [](Bridge& b) -> Field { return &b.state.remote; }, Form::kPlain, {}, Reload::kRunning,
   "Publish the connection state at the remote broker too, with 0 as the bridge's will."},
};

constexpr Setting<BridgeTopic> kBridgeRuleSettings[] = {
  {"filter", [](BridgeTopic& t) -> Field { return &t.filter; }, Form::kPlain, {}, Reload::kRunning,
   "Topic filter. Each side is subscribed to its prefix followed by this filter, which may begin with $share/NAME/. Empty: the two prefixes are complete topics, mapped to each other. A bridge has 1 to 2048 rules."},
  {"direction", [](BridgeTopic& t) -> Field { return &t.direction; }, Form::kPlain, {}, Reload::kRunning,
   "out: to the remote broker. in: from the remote broker."},
  {"qos", [](BridgeTopic& t) -> Field { return &t.qos; }, Form::kPlain, {0, 2}, Reload::kRunning,
   "Maximum QoS of forwarded messages."},
  {"local_prefix", [](BridgeTopic& t) -> Field { return &t.local_prefix; }, Form::kPlain, {}, Reload::kRunning,
   "Text removed from the start of outgoing topics and added to incoming ones."},
  {"remote_prefix", [](BridgeTopic& t) -> Field { return &t.remote_prefix; }, Form::kPlain, {}, Reload::kRunning,
   "Text added to the start of outgoing topics and removed from incoming ones."},
};
// clang-format on

}  // namespace

std::span<const Setting<Bridge>> BridgeSettings() {
  return kBridgeSettings;
}

std::span<const Setting<BridgeTopic>> BridgeRuleSettings() {
  return kBridgeRuleSettings;
}

std::string FormatBridgeKey(std::size_t bridge) {
  return std::string("bridges[").append(std::to_string(bridge)).append("]");
}

std::string FormatRuleKey(std::size_t bridge, std::size_t rule) {
  return FormatBridgeKey(bridge).append(".topics[").append(std::to_string(rule)).append("]");
}

}  // namespace tern::config
