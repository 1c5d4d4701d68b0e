#include "broker/config/mosquitto_keys.h"

#include <utility>

#include "storage/base/text_file.h"

namespace tern::config {
namespace {

using Scope = MosquittoKey::Scope;
using Support = MosquittoKey::Support;
using Value = MosquittoKey::Value;

// clang-format off
constexpr std::string_view kPluginOption = "TernMQ loads no plugins";
constexpr std::string_view kNoEngines = "TernMQ uses no OpenSSL engines. Put a PEM key into keyfile, and remove this line";
constexpr std::string_view kAlwaysSaved = "every change is on disk before it is acknowledged";
constexpr std::string_view kTimestamps = "log lines always have an ISO 8601 timestamp";
constexpr std::string_view kLogType = "log_type selects what is logged";
constexpr std::string_view kAlwaysConnected = "a bridge always connects, and reconnects after a failure";
constexpr std::string_view kBridgeUser = "as in Mosquitto, acl_file does not restrict a bridge; set bridges[].local_user to apply it";
constexpr std::string_view kBridgeKeepalive = "keepalive_interval detects dead connections";
constexpr std::string_view kBridgeCiphers = "bridges offer TernMQ's default ciphers";

constexpr MosquittoKey kMosquittoKeys[] = {
  // General.
  {"include_dir", Scope::kGlobal, Value::kText},
  {"per_listener_settings", Scope::kGlobal, Value::kBoolean},
  {"check_retain_source", Scope::kGlobal, Value::kBoolean},
  {"clientid_prefixes", Scope::kGlobal, Value::kText},
  {"max_inflight_messages", Scope::kGlobal, Value::kNumber},
  {"max_keepalive", Scope::kGlobal, Value::kNumber},
  {"max_packet_size", Scope::kGlobal, Value::kNumber},
  {"max_queued_bytes", Scope::kGlobal, Value::kNumber},
  {"max_queued_messages", Scope::kGlobal, Value::kNumber},
  {"memory_limit", Scope::kGlobal, Value::kNumber},
  {"message_size_limit", Scope::kGlobal, Value::kNumber},
  {"sys_interval", Scope::kGlobal, Value::kNumber},
  {"persistent_client_expiration", Scope::kGlobal, Value::kWord},
  {"queue_qos0_messages", Scope::kGlobal, Value::kBoolean},
  {"retain_available", Scope::kGlobal, Value::kBoolean},
  {"allow_duplicate_messages", Scope::kGlobal, Value::kBoolean, Support::kNoEffect, "overlapping subscriptions get one copy of a message, unless their identifiers differ", "false"},
  {"enable_control_api", Scope::kGlobal, Value::kBoolean, Support::kNoEffect, "use ternctl or the admin API (admin.http)", "false"},
  {"global_max_clients", Scope::kGlobal, Value::kNumber, Support::kNoEffect, "the number of sessions is limited by node.memory only", "-1"},
  {"global_max_connections", Scope::kGlobal, Value::kNumber, Support::kNoEffect, "set max_connections for each listener", "-1"},
  {"max_inflight_bytes", Scope::kGlobal, Value::kNumber, Support::kNoEffect, "max_inflight_messages and mqtt.output_high_water limit unacknowledged output", "0"},
  {"packet_buffer_size", Scope::kGlobal, Value::kText, Support::kIgnored, "buffers are sized automatically"},
  {"pid_file", Scope::kGlobal, Value::kText, Support::kIgnored, "TernMQ stays in the foreground and writes no PID file"},
  {"retain_expiry_interval", Scope::kGlobal, Value::kText, Support::kNoEffect, "expired retained messages are never delivered"},
  {"retry_interval", Scope::kGlobal, Value::kText, Support::kIgnored, "messages are resent after a reconnect only"},
  {"set_tcp_nodelay", Scope::kGlobal, Value::kText, Support::kIgnored, "TCP_NODELAY is always set"},
  {"upgrade_outgoing_qos", Scope::kGlobal, Value::kBoolean, Support::kNoEffect, "a message is never delivered with a higher QoS than it was published with", "false"},
  {"user", Scope::kGlobal, Value::kText, Support::kNoEffect, "TernMQ keeps the user that starts it, even root; set User= in the systemd unit"},

  // Persistence.
  {"persistence_location", Scope::kGlobal, Value::kText},
  {"persistence_file", Scope::kGlobal, Value::kText},
  {"persistence", Scope::kGlobal, Value::kBoolean, Support::kNoEffect, "sessions and retained messages are always stored, in node.data_dir", "true"},
  {"autosave_interval", Scope::kGlobal, Value::kText, Support::kIgnored, kAlwaysSaved},
  {"autosave_on_changes", Scope::kGlobal, Value::kText, Support::kIgnored, kAlwaysSaved},

  // Logging.
  {"log_type", Scope::kGlobal, Value::kWord, Support::kTranslated, "", "", "debug, error, warning, notice, information, subscribe, unsubscribe, websockets, internal, none, all"},
  {"log_dest", Scope::kGlobal, Value::kText},
  {"log_facility", Scope::kGlobal, Value::kText, Support::kIgnored, "TernMQ logs to stderr"},
  {"log_timestamp", Scope::kGlobal, Value::kText, Support::kIgnored, kTimestamps},
  {"log_timestamp_format", Scope::kGlobal, Value::kText, Support::kIgnored, kTimestamps},
  {"connection_messages", Scope::kGlobal, Value::kText, Support::kIgnored, kLogType},
  {"websockets_log_level", Scope::kGlobal, Value::kText, Support::kIgnored, kLogType},

  // Authentication and access control.
  {"acl_file", Scope::kSecurity, Value::kText},
  {"allow_anonymous", Scope::kSecurity, Value::kBoolean},
  {"allow_zero_length_clientid", Scope::kSecurity, Value::kBoolean},
  {"auto_id_prefix", Scope::kSecurity, Value::kText},
  {"password_file", Scope::kSecurity, Value::kText},
  {"psk_file", Scope::kSecurity, Value::kText},
  {"plugin", Scope::kSecurity, Value::kText},
  {"global_plugin", Scope::kGlobal, Value::kText},
  {"plugin_load", Scope::kGlobal, Value::kText},
  {"plugin_use", Scope::kListener, Value::kText},
  {"plugin_opt_config_file", Scope::kGlobal, Value::kText},
  {"plugin_opt_*", Scope::kGlobal, Value::kText, Support::kNoEffect, kPluginOption},
  {"auth_opt_*", Scope::kGlobal, Value::kText, Support::kNoEffect, kPluginOption},
  {"auth_plugin_deny_special_chars", Scope::kGlobal, Value::kText, Support::kNoEffect, kPluginOption},

  // Listeners.
  {"listener", Scope::kListener, Value::kText},
  {"port", Scope::kListener, Value::kNumber},
  {"bind_address", Scope::kListener, Value::kWord},
  {"bind_interface", Scope::kListener, Value::kWord},
  {"socket_domain", Scope::kListener, Value::kWord, Support::kTranslated, "", "", "ipv4, ipv6"},
  {"protocol", Scope::kListener, Value::kWord, Support::kTranslated, "", "", "mqtt, websockets, http_api"},
  {"max_connections", Scope::kListener, Value::kNumber},
  {"max_qos", Scope::kListener, Value::kNumber},
  {"max_topic_alias", Scope::kListener, Value::kNumber},
  {"mount_point", Scope::kListener, Value::kText},
  {"use_username_as_clientid", Scope::kListener, Value::kBoolean},
  {"listener_allow_anonymous", Scope::kListener, Value::kBoolean},
  {"listener_auto_id_prefix", Scope::kListener, Value::kText},
  {"websockets_origin", Scope::kListener, Value::kWord},
  {"enable_proxy_protocol", Scope::kListener, Value::kWord, Support::kTranslated, "", "", "1, 2"},
  {"accept_protocol_versions", Scope::kListener, Value::kText},
  {"http_dir", Scope::kListener, Value::kText, Support::kNoEffect, "TernMQ serves no files"},
  {"max_topic_alias_broker", Scope::kListener, Value::kText, Support::kNoEffect, "max_topic_alias applies to both directions"},
  {"websockets_headers_size", Scope::kGlobal, Value::kText, Support::kNoEffect, "WebSocket headers are limited to 32 KiB"},
  {"proxy_protocol_v2_require_tls", Scope::kListener, Value::kBoolean, Support::kRefused, "make the proxy forward only TLS connections, and remove this line", "false"},

  // TLS of listeners.
  {"cafile", Scope::kListener, Value::kText},
  {"capath", Scope::kListener, Value::kText},
  {"certfile", Scope::kListener, Value::kText},
  {"keyfile", Scope::kListener, Value::kText},
  {"crlfile", Scope::kListener, Value::kText},
  {"ciphers", Scope::kListener, Value::kText},
  {"ciphers_tls1.3", Scope::kListener, Value::kText},
  {"psk_hint", Scope::kListener, Value::kText},
  {"require_certificate", Scope::kListener, Value::kBoolean},
  {"use_identity_as_username", Scope::kListener, Value::kBoolean},
  {"use_subject_as_username", Scope::kListener, Value::kBoolean},
  {"tls_version", Scope::kListener, Value::kWord, Support::kTranslated, "", "", "tlsv1.3, tlsv1.2, tlsv1.1, tlsv1"},
  {"dhparamfile", Scope::kListener, Value::kText, Support::kIgnored, "key exchange uses elliptic curves"},
  {"disable_client_cert_date_checks", Scope::kListener, Value::kBoolean, Support::kRefused, "expired client certificates are always rejected. Renew them, and remove this line", "false"},
  {"tls_engine", Scope::kListener, Value::kText, Support::kRefused, kNoEngines},
  {"tls_engine_kpass_sha1", Scope::kListener, Value::kText, Support::kRefused, kNoEngines},
  {"tls_keyform", Scope::kListener, Value::kWord, Support::kRefused, kNoEngines, "pem"},

  // Bridges.
  {"connection", Scope::kBridge, Value::kWord},
  {"address", Scope::kBridge, Value::kText},
  {"topic", Scope::kBridge, Value::kText},
  {"restart_timeout", Scope::kBridge, Value::kText},
  {"remote_clientid", Scope::kBridge, Value::kText},
  {"remote_username", Scope::kBridge, Value::kText},
  {"remote_password", Scope::kBridge, Value::kText},
  {"notification_topic", Scope::kBridge, Value::kText},
  {"cleansession", Scope::kBridge, Value::kBoolean},
  {"local_cleansession", Scope::kBridge, Value::kBoolean},
  {"notifications", Scope::kBridge, Value::kBoolean},
  {"notifications_local_only", Scope::kBridge, Value::kBoolean},
  {"round_robin", Scope::kBridge, Value::kBoolean},
  {"try_private", Scope::kBridge, Value::kBoolean},
  {"bridge_outgoing_retain", Scope::kBridge, Value::kBoolean},
  {"keepalive_interval", Scope::kBridge, Value::kNumber},
  {"bridge_max_packet_size", Scope::kBridge, Value::kNumber},
  {"bridge_session_expiry_interval", Scope::kBridge, Value::kNumber},
  {"bridge_bind_address", Scope::kBridge, Value::kWord},
  {"bridge_protocol_version", Scope::kBridge, Value::kWord, Support::kTranslated, "", "", "mqttv50, mqttv311, mqttv31"},
  {"start_type", Scope::kBridge, Value::kWord, Support::kNoEffect, kAlwaysConnected, "automatic"},
  {"idle_timeout", Scope::kBridge, Value::kText, Support::kNoEffect, kAlwaysConnected},
  {"threshold", Scope::kBridge, Value::kText, Support::kNoEffect, kAlwaysConnected},
  {"local_clientid", Scope::kBridge, Value::kText, Support::kNoEffect, "a bridge's local session is named $bridge/NAME"},
  {"local_username", Scope::kBridge, Value::kText, Support::kNoEffect, kBridgeUser},
  {"local_password", Scope::kBridge, Value::kText, Support::kNoEffect, kBridgeUser},
  {"bridge_attempt_unsubscribe", Scope::kBridge, Value::kText, Support::kNoEffect, "a bridge unsubscribes only from the filters that were removed from it"},
  {"bridge_max_topic_alias", Scope::kBridge, Value::kText, Support::kNoEffect, "bridges use no topic aliases"},
  {"bridge_receive_maximum", Scope::kBridge, Value::kText, Support::kNoEffect, "a bridge chooses its own Receive Maximum"},
  {"bridge_reload_type", Scope::kBridge, Value::kText, Support::kNoEffect, "a reload restarts changed bridges immediately"},
  {"bridge_tcp_keepalive", Scope::kBridge, Value::kText, Support::kNoEffect, kBridgeKeepalive},
  {"bridge_tcp_user_timeout", Scope::kBridge, Value::kText, Support::kNoEffect, kBridgeKeepalive},

  // TLS of bridges.
  {"bridge_cafile", Scope::kBridge, Value::kText},
  {"bridge_capath", Scope::kBridge, Value::kText},
  {"bridge_certfile", Scope::kBridge, Value::kText},
  {"bridge_keyfile", Scope::kBridge, Value::kText},
  {"bridge_alpn", Scope::kBridge, Value::kText},
  {"bridge_identity", Scope::kBridge, Value::kText},
  {"bridge_psk", Scope::kBridge, Value::kText},
  {"bridge_insecure", Scope::kBridge, Value::kBoolean},
  {"bridge_tls_use_os_certs", Scope::kBridge, Value::kBoolean},
  {"bridge_tls_version", Scope::kBridge, Value::kWord, Support::kTranslated, "", "", "tlsv1.3, tlsv1.2, tlsv1.1, tlsv1"},
  {"bridge_ciphers", Scope::kBridge, Value::kText, Support::kNoEffect, kBridgeCiphers},
  {"bridge_ciphers_tls1.3", Scope::kBridge, Value::kText, Support::kNoEffect, kBridgeCiphers},
  {"bridge_require_ocsp", Scope::kBridge, Value::kBoolean, Support::kRefused, "the bridge would accept a revoked certificate. Remove this line to accept that", "false"},
};
// clang-format on

constexpr std::pair<std::string_view, std::string_view> kMosquittoAliases[] = {
    {"addresses", "address"},
    {"auth_opt_config_file", "plugin_opt_config_file"},
    {"auth_plugin", "plugin"},
    {"clientid", "remote_clientid"},
    {"maximum_qos", "max_qos"},
    {"password", "remote_password"},
    {"retained_persistence", "persistence"},
    {"username", "remote_username"}};

}  // namespace

std::span<const MosquittoKey> ListMosquittoKeys() {
  return kMosquittoKeys;
}

const MosquittoKey* FindMosquittoKey(std::string_view name) {
  for (const auto& [alias, key] : kMosquittoAliases) {
    if (EqualsIgnoringCase(name, alias)) name = key;
  }
  for (const MosquittoKey& key : kMosquittoKeys) {
    const std::size_t star = key.name.find('*');
    if (EqualsIgnoringCase(name.substr(0, star), key.name.substr(0, star))) return &key;
  }
  return nullptr;
}

}  // namespace tern::config
