// Every setting of a node, as plain values. A default-constructed Settings holds the documented
// defaults; Load() (load.h) fills one from file, environment and command line and checks it against
// the table in setting_table.cc, which also says ranges, units and meaning. After that it is only
// read, so any thread may hold a const reference to it.
//
// Sizes are bytes. Durations carry their unit in the type. Zero means what the table says.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/config/bridge_settings.h"
#include "broker/config/hook_settings.h"
#include "broker/config/sink_settings.h"
#include "broker/config/tenant_settings.h"
#include "broker/streams/definitions/spec.h"
#include "storage/base/log.h"

namespace tern::config {

// An address and a port, "127.0.0.1:1883", "[::1]:1883" or "name:7883". The host is without the
// brackets. An empty host with port 0 means "not set"; port 0 alone lets the system choose one.
//
// Where a listener binds it may be a Unix domain socket: host "unix:/path" and no port. Host "*" is
// every IPv4 and IPv6 address.
struct HostPort {
  std::string host;
  std::uint16_t port = 0;

  [[nodiscard]] bool is_unix() const { return host.starts_with("unix:"); }
  [[nodiscard]] bool empty() const { return host.empty() && port == 0; }
  bool operator==(const HostPort&) const = default;
};

enum class NodeRole : std::uint8_t { kServer, kArbiter };

struct Node {
  std::string name;  // empty only before Load(), which puts the host name in
  std::string data_dir = "./data";
  std::string instance;       // what runs this process; empty: each start is another one
  std::uint32_t threads = 0;  // reactors; 0 = one per core
  std::uint32_t workers = 0;  // store workers; 0 = one per four reactors
  std::uint32_t worker_batch = 32;
  std::uint32_t batch_scheduling_rate = 10'000;
  std::uint64_t memory = 0;             // bytes; 0 = 75 % of what the machine or container allows
  std::uint32_t handshake_threads = 0;  // 0 = one per four reactors
  std::uint32_t max_handshakes = 2000;  // at once
  std::string zone;                     // failure domain; empty: unknown
  NodeRole role = NodeRole::kServer;
  std::chrono::seconds shutdown_drain{5};
};

enum class ListenerType : std::uint8_t { kMqtt, kMqtts, kWs, kWss };

// Which part of a client certificate is the user name.
enum class TlsUserName : std::uint8_t { kNone, kCommonName, kDnsName, kEmail, kUri, kSubject };

// Which attribute of a client certificate's subject is the tenant.
enum class TlsTenant : std::uint8_t { kNone, kOrganization, kOrganizationalUnit };

struct ListenerTls {
  // The first is for clients that ask for no name or an unknown one (SNI); keys in the same order.
  std::vector<std::string> cert;
  std::vector<std::string> key;
  std::string chain_ca;  // completes the chains of `cert`; empty: client_ca does
  std::string client_ca;
  bool require_client_cert = false;
  std::string crl;
  TlsUserName user_name = TlsUserName::kNone;
  TlsTenant tenant = TlsTenant::kNone;
  std::string psk_file;
  std::string psk_hint;
  bool psk_user_name = true;
  TlsVersion min_version = TlsVersion::k12;
  TlsVersion max_version = TlsVersion::k13;
  std::string ciphers;       // TLS 1.2; empty: the broker's choice
  std::string ciphersuites;  // TLS 1.3; empty: the library's choice
  std::string groups;        // key exchange; empty: the library's choice
  std::string ticket_secret_file;

  bool operator==(const ListenerTls&) const = default;
  // Nothing is given, as on a listener without TLS.
  [[nodiscard]] bool empty() const { return *this == ListenerTls(); }
};

// Whether a listener serves clients without credentials; inherit: as auth.allow_anonymous says.
enum class AllowAnonymous : std::uint8_t { kInherit, kFalse, kTrue };

struct Listener {
  ListenerType type = ListenerType::kMqtt;
  HostPort bind;
  std::string path = {};  // WebSocket only; empty: any
  bool proxy_protocol = false;
  std::uint32_t max_connections = 0;  // 0 = as many as the open files of the process allow
  ListenerTls tls = {};
  std::vector<std::string> proxy_from = {};          // networks ("10.0.0.0/8") or "unix"
  std::vector<std::string> forwarded_for_from = {};  // likewise; WebSocket only
  // Of silence during the PROXY header and the TLS and WebSocket handshakes.
  std::chrono::milliseconds handshake_timeout = std::chrono::seconds(40);
  std::string unix_mode = "0660";                  // of the file of a Unix domain socket, octal
  std::vector<std::string> allowed_origins = {};   // WebSocket only; none: any
  std::uint32_t connect_rate = 0;                  // new connections a second; 0 = any
  std::uint64_t max_message_size = 256ULL << 20U;  // WebSocket only, bytes
  AllowAnonymous allow_anonymous = AllowAnonymous::kInherit;
  std::string password_file = {};  // empty: auth.password_file
  std::string acl_file = {};       // empty: auth.acl_file
  bool user_name_as_client_id = false;
  bool allow_empty_client_id = true;
  std::string assigned_id_prefix = {};  // empty: the broker's own
  std::string client_id_prefix = {};    // required of every client ID
  std::uint8_t max_qos = 2;             // the lower of this and mqtt.max_qos applies
  std::string tenant = {};              // or tenancy::kGlobal; empty: other sources decide
  std::string mount_point = {};

  [[nodiscard]] bool has_tls() const {
    return type == ListenerType::kMqtts || type == ListenerType::kWss;
  }
  [[nodiscard]] bool has_websocket() const {
    return type == ListenerType::kWs || type == ListenerType::kWss;
  }
};

// What happens to a client before 5.0 that publishes what it may not: that version has no words for
// a refusal.
enum class Denied : std::uint8_t { kDrop, kClose };

// Tokens as passwords.
struct AuthJwt {
  std::string key_file;
  std::string jwks_file;
  std::string issuer;    // empty: any
  std::string audience;  // empty: any
  std::string user_claim = "sub";
  std::string client_id_claim;  // empty: any client identifier
  std::string acl_claim = "acl";
  std::chrono::seconds skew{30};
  std::string tenant_claim = {};  // empty: tokens name no tenant

  [[nodiscard]] bool enabled() const { return !key_file.empty() || !jwks_file.empty(); }
};

// A service that knows clients.
struct AuthHttp {
  std::string url;  // empty: none
  std::string ca_file;
  std::chrono::milliseconds timeout = std::chrono::seconds(5);
  std::uint32_t max_concurrent = 32;
  std::uint32_t max_queued = 1000;
  std::chrono::milliseconds cache_ttl = std::chrono::seconds(10);  // 0 = no cache
  std::uint32_t cache_entries = 10'000;
  std::uint32_t breaker_failures = 5;
  std::chrono::milliseconds breaker_pause = std::chrono::seconds(5);
};

struct Auth {
  bool allow_anonymous = true;  // Load() makes it false where a file is read that does not say so
  std::string password_file;
  std::string acl_file;
  bool check_retain_source = true;
  bool protect_sessions = false;
  Denied deny_3_1_1 = Denied::kDrop;
  Denied deny_will = Denied::kClose;
  std::uint32_t cache_entries = 8192;  // decisions that each reactor remembers
  std::string scram_file;
  std::string dynamic_security_file;  // imported once, as run-time users and roles
  AuthJwt jwt;
  AuthHttp http;
};

enum class SharedStrategy : std::uint8_t {
  kRoundRobin,
  kRandom,
  kSticky,
  kHashClient,
  kHashTopic,
  kLocalFirst
};

struct SharedSubscriptions {
  SharedStrategy strategy = SharedStrategy::kRoundRobin;
};

struct Mqtt {
  // The largest packet that needs no more room in the journal than the smallest (Storage).
  static constexpr std::uint32_t kDefaultPacketSize = 7U << 20U;
  // The default of the versions before cluster format 8.
  static constexpr std::uint32_t kFormerPacketSize = 1U << 20U;

  // Packets.
  std::uint32_t max_packet_size = kDefaultPacketSize;  // bytes, the whole packet, both ways
  std::uint32_t max_payload_size = 0;        // of a published message; 0 = no limit of its own
  std::uint16_t max_user_properties = 1000;  // in one packet
  std::uint16_t max_topic_levels = 128;
  std::uint16_t topic_alias_maximum = 32;  // what a client may use towards the broker
  std::uint8_t max_qos = 2;
  bool request_response = true;  // give response information when asked for it
  bool reject_control_characters = false;
  bool copy_per_subscription_id = false;

  // Windows and queues of one session.
  std::uint16_t max_inflight = 32;       // sent, unacknowledged, where the client gives no limit
  std::uint16_t receive_maximum = 4096;  // unacknowledged publishes of one client
  std::uint32_t max_queued_messages = 10'000;
  std::uint64_t max_queued_bytes = 64U << 20U;
  // The same for durable sessions, whose queues are on disk. 0: as above; Load() leaves no 0.
  std::uint32_t durable_queue_messages = 0;
  std::uint64_t durable_queue_bytes = 0;
  QueueFull queue_full = QueueFull::kRejectNewest;
  bool queue_qos0 = false;
  std::uint32_t max_subscriptions = 10'000;
  std::chrono::seconds max_session_expiry = std::chrono::hours(7 * 24);

  // Times of one connection.
  std::chrono::milliseconds connect_timeout = std::chrono::seconds(10);
  std::chrono::seconds min_keepalive{0};                                 // 0 = any
  std::chrono::seconds max_keepalive{0};                                 // 0 = any, also none
  std::chrono::milliseconds progress_timeout = std::chrono::minutes(5);  // 0 = never

  // Output of one connection.
  std::uint64_t output_high_water = 256U << 10U;  // pause reading from the cause above this
  std::uint64_t max_output_bytes = 16U << 20U;    // close the connection above this

  // Retained messages and shared subscriptions of the whole broker.
  bool retain_available = true;
  std::uint64_t retain_max_messages = 1'000'000;
  std::uint64_t retain_max_bytes = 1U << 30U;
  SharedSubscriptions shared_subscriptions;
  bool sparkplug_aware = false;

  std::chrono::seconds sys_interval{10};  // between looks at the values under $SYS; 0 = none

  // Publishes of one client that may wait for the store before reading pauses, if receive_maximum
  // is no less. Equal to receive_maximum where that was given.
  std::uint16_t publish_window = 64;
  // What a window of max_inflight may grow to. 0 where max_inflight was given.
  std::uint16_t max_grown_inflight = 1024;

  [[nodiscard]] bool ExceedsPayloadLimit(std::size_t bytes) const {
    return max_payload_size != 0 && bytes > max_payload_size;
  }
};

// What keeps clients from using up the node. Zero: no limit.
struct Limits {
  std::uint32_t connect_rate = 0;              // new connections a second, of the node
  std::uint32_t connect_rate_per_address = 0;  // of one client address
  std::uint32_t publish_rate = 0;              // messages a second, of one client
  std::uint64_t publish_bytes_rate = 0;        // bytes a second, of one client
  std::uint32_t flapping_connects = 0;         // of one client identifier within the window
  std::chrono::seconds flapping_window{60};
  std::chrono::seconds flapping_ban{300};
  std::string ban_file;
};

struct ClusterTls {
  std::string cert;
  std::string key;
  std::string ca;
};

struct Cluster {
  HostPort listen;
  HostPort advertise;
  std::vector<HostPort> seeds;  // none: a cluster of one
  std::uint16_t expect = 1;
  std::uint16_t shards = 16;
  std::uint16_t store_leaders = 1;
  std::uint16_t replication_factor = 3;
  std::chrono::seconds replace_after{600};  // 0: replicas of a down node are never rebuilt
  std::uint16_t formats = 0;                // 0: the newest that this program knows
  bool auto_rejoin = false;
  ClusterTls tls;

  // A format that this version converts, and no longer writes.
  [[nodiscard]] bool AsksForOldFormat() const { return formats != 0 && formats < 12; }
};

// When an entry of the journal is on disk: before it is acknowledged (interval 0), or at most this
// long after.
struct Sync {
  std::chrono::milliseconds interval{0};

  [[nodiscard]] bool always() const { return interval.count() == 0; }
  bool operator==(const Sync&) const = default;
};

struct Storage {
  Sync sync;
  std::chrono::milliseconds group_commit{2};
  std::uint64_t journal_bytes = 256U << 20U;
  std::uint64_t segment_bytes = 32U << 20U;
  bool grow_segments = false;
  std::uint64_t young_bytes = 128U << 20U;
  std::chrono::seconds checkpoint_interval{60};
  std::uint64_t table_memory = 64U << 20U;
  std::uint64_t queue_memory = 128U << 20U;  // bytes of queued messages in memory, about
  std::uint64_t free_bytes_min = 64U << 20U;

  // What one shard may have proposed and not applied yet: several messages of any size.
  [[nodiscard]] static std::uint64_t ProposedBytes(std::uint64_t max_packet_size) {
    return std::max<std::uint64_t>(8U << 20U, max_packet_size + (1U << 20U));
  }
  // The least segment that takes what one shard writes at once.
  [[nodiscard]] static std::uint64_t SegmentBytesMin(std::uint64_t max_packet_size) {
    const std::uint64_t bytes = ProposedBytes(max_packet_size) / 4 * 5 + (6U << 20U);
    return (bytes + 4095) / 4096 * 4096;
  }
};

struct AdminTls {
  std::string cert;  // empty: plain HTTP
  std::string key;
  std::string client_ca;  // set: all requests but health checks need a client certificate
  std::string crl;
  TlsVersion min_version = TlsVersion::k12;

  bool operator==(const AdminTls&) const = default;
};

// JWTs as credentials of the admin port.
struct AdminJwt {
  AuthJwt token;  // its keys, issuer, audience, user claim and skew
  std::string role_claim = "role";
  std::vector<std::string> read_roles{"read"};
  std::vector<std::string> write_roles{"write"};
  std::string header;  // in which a login proxy passes the token; empty: Authorization
};

struct Admin {
  HostPort http{"127.0.0.1", 8080};  // empty = no admin port
  std::string token_file;
  std::vector<std::string> proxy_from;  // empty: those of all listeners
  AdminTls tls;
  AdminJwt jwt;
  std::vector<std::string> topic_metrics;  // topic filters whose messages are counted
};

struct Log {
  log::Level level = log::Level::kInfo;
  log::Format format = log::Format::kText;
};

struct Settings {
  Node node;
  std::vector<Listener> listeners{{.type = ListenerType::kMqtt, .bind = {"127.0.0.1", 1883}}};
  Auth auth;
  Mqtt mqtt;
  Limits limits;
  Cluster cluster;
  Storage storage;
  Admin admin;
  Log log;
  std::vector<Bridge> bridges;
  std::vector<Hook> hooks;
  std::vector<tern::streams::StreamSpec> streams;
  std::vector<tern::streams::QueueSpec> queues;
  std::vector<Sink> sinks;
  Presence presence;
  Tenancy tenancy;
  std::vector<Tenant> tenants;
};

}  // namespace tern::config
