#include "broker/config/check.h"

#include <arpa/inet.h>
#include <unistd.h>

#include <algorithm>
#include <array>

#include "broker/admission/admin_tokens.h"
#include "broker/admission/ban_list.h"
#include "broker/config/assignment.h"
#include "broker/config/derived_limits.h"
#include "broker/config/field.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"

namespace tern::config {
namespace {

// Reactors of a node of several; their numbers share a row (store/protocol/live_nodes.h).
constexpr std::uint32_t kClusterThreadsMax = 32;
// Every message is matched against each of them.
constexpr std::size_t kTopicMetricsMax = 64;

std::string ListenerKeyOf(std::size_t index, std::string_view key) {
  return "listeners[" + std::to_string(index) + "]." + std::string(key);
}

class Checker {
 public:
  Checker(Loaded& loaded, bool has_file)
      : loaded_(loaded), settings_(loaded.settings), has_file_(has_file) {}

  void Run() {
    FillNodeName();
    DeriveStorageBuffers(loaded_);
    CheckMemoryBudget(loaded_);
    DeriveDurableQueueLimits(loaded_);
    ChoosePacketSize();
    FitToPacketSize();
    if (Given("mqtt.receive_maximum"))
      settings_.mqtt.publish_window = settings_.mqtt.receive_maximum;
    if (Given("mqtt.max_inflight")) settings_.mqtt.max_grown_inflight = 0;
    CheckNode();
    CheckListeners();
    CheckAnonymous();
    CheckAuth();
    CheckMqtt();
    CheckAdmin();
    CheckTopicMetrics();
    CheckCluster();
    CheckBans();
    CheckPorts();
  }

 private:
  // The place of the key, or what stands for it where it has its default.
  [[nodiscard]] std::string Where(const std::string& key) const {
    const auto origin = loaded_.origins.find(key);
    if (origin != loaded_.origins.end()) return origin->second;
    if (!key.starts_with("listeners[")) return "default";
    // What is missing in a listener is missing where its other keys stand.
    const std::string of_listener = key.substr(0, key.find(']') + 1) + '.';
    const auto other = loaded_.origins.lower_bound(of_listener);
    if (other != loaded_.origins.end() && other->first.starts_with(of_listener)) {
      return other->second;
    }
    const auto listeners = loaded_.origins.find("listeners");
    return listeners == loaded_.origins.end() ? "default" : listeners->second;
  }
  [[nodiscard]] bool Given(const std::string& key) const { return loaded_.origins.contains(key); }
  void Add(const std::string& key, std::string_view sentence) {
    loaded_.problems.push_back(Problem(Where(key), key, sentence));
  }

  void FillNodeName() {
    if (!settings_.node.name.empty()) return;
    std::array<char, 256> name{};
    gethostname(name.data(), name.size() - 1);
    settings_.node.name = name.data();
    const Field field = &settings_.node.name;
    if (ParseValue(name.data(), Form::kName, {}, field)) {
      Add("node.name", "the host name is not a valid node name; set this key");
    }
  }

  // The default gives way to a small output limit.
  void ChoosePacketSize() {
    const std::string key = "mqtt.max_packet_size";
    Mqtt& mqtt = settings_.mqtt;
    if (Given(key) || mqtt.max_packet_size != Mqtt::kDefaultPacketSize) return;
    if (mqtt.max_output_bytes / 2 < mqtt.max_packet_size) {
      mqtt.max_packet_size =
          std::max(Mqtt::kFormerPacketSize, static_cast<std::uint32_t>(mqtt.max_output_bytes / 2));
      loaded_.origins[key] = "for mqtt.max_output_bytes";
    }
  }

  // One packet must fit into what a connection may owe its client, so these limits follow the
  // packet size where they were not given. A session's queue may be smaller on purpose.
  void FitToPacketSize() {
    Raise("mqtt.max_queued_bytes", settings_.mqtt.max_queued_bytes);
    Raise("mqtt.max_output_bytes", settings_.mqtt.max_output_bytes);
    if (settings_.mqtt.max_output_bytes < settings_.mqtt.max_packet_size) {
      Add("mqtt.max_output_bytes", FormatValue(Form::kBytes, &settings_.mqtt.max_output_bytes) +
                                       " is less than one packet: mqtt.max_packet_size is " +
                                       FormatValue(Form::kBytes, &settings_.mqtt.max_packet_size));
    }
    FitSegment();
  }
  void FitSegment() {
    std::uint64_t& bytes = settings_.storage.segment_bytes;
    std::uint64_t least = Storage::SegmentBytesMin(settings_.mqtt.max_packet_size);
    if (bytes < least && !Given("storage.segment_bytes") && !Given("storage.grow_segments")) {
      settings_.storage.grow_segments = true;
      loaded_.origins["storage.grow_segments"] = "for mqtt.max_packet_size";
    }
    if (settings_.storage.grow_segments) least = 0;
    if (!Given("storage.segment_bytes") && bytes < least) {
      bytes = least;
      loaded_.origins["storage.segment_bytes"] = "for mqtt.max_packet_size";
    }
    if (bytes % 4096 != 0) Add("storage.segment_bytes", "must be a multiple of 4096");
    if (bytes < least) {
      Add("storage.segment_bytes", FormatValue(Form::kBytes, &bytes) +
                                       " is too small for mqtt.max_packet_size; at least " +
                                       FormatValue(Form::kBytes, &least) + " is required");
    }
  }
  void Raise(const std::string& key, std::uint64_t& value) {
    const std::uint64_t twice = 2 * std::uint64_t{settings_.mqtt.max_packet_size};
    if (Given(key) || value >= twice) return;
    value = twice;
    loaded_.origins[key] = "twice mqtt.max_packet_size";
  }

  void CheckNode() {
    if (settings_.node.data_dir.empty()) Add("node.data_dir", "expected a path");
  }

  void CheckListeners() {
    if (settings_.listeners.empty()) Add("listeners", "expected at least one listener");
    for (std::size_t i = 0; i < settings_.listeners.size(); ++i) {
      const Listener& listener = settings_.listeners[i];
      CheckTls(i, listener);
      CheckProxy(i, listener);
      CheckWebSocket(i, listener);
      CheckAssignedIdPrefix(i, listener.assigned_id_prefix);
      const std::string bind = ListenerKeyOf(i, "bind");
      const bool refused = std::ranges::any_of(loaded_.problems, [&](const std::string& problem) {
        return problem.find(bind) != std::string::npos;
      });
      if (listener.bind.empty() && !refused) Add(bind, "is required, for example 127.0.0.1:1883");
    }
  }

  void CheckAssignedIdPrefix(std::size_t i, const std::string& prefix) {
    if (prefix.size() > 1000 || prefix.starts_with('$') || !mqtt::ValidUtf8String(prefix)) {
      Add(ListenerKeyOf(i, "assigned_id_prefix"),
          "expected up to 1000 bytes of UTF-8 that do not start with '$'");
    }
  }

  void CheckProxy(std::size_t i, const Listener& listener) {
    if (listener.proxy_protocol && listener.proxy_from.empty()) {
      Add(ListenerKeyOf(i, "proxy_from"),
          "is required with proxy_protocol; list the load balancers' networks, because a PROXY "
          "header can claim any client address");
    }
    if (!listener.proxy_protocol && !listener.proxy_from.empty()) {
      Add(ListenerKeyOf(i, "proxy_from"), "requires proxy_protocol: true");
    }
  }

  void CheckWebSocket(std::size_t i, const Listener& listener) {
    if (!listener.has_websocket()) {
      // A list that was meant to keep web pages out must not do nothing.
      if (!listener.allowed_origins.empty()) {
        Add(ListenerKeyOf(i, "allowed_origins"), "applies only to listeners of type ws or wss");
      }
      if (!listener.forwarded_for_from.empty()) {
        Add(ListenerKeyOf(i, "forwarded_for_from"),
            "applies only to listeners of type ws or wss; others use proxy_protocol");
      }
      return;
    }
    for (const std::string& origin : listener.allowed_origins) {
      const std::size_t scheme = origin.find("://");
      const bool whole = scheme != std::string::npos && scheme != 0 && scheme + 3 < origin.size() &&
                         origin.find('/', scheme + 3) == std::string::npos;
      if (!whole) {
        Add(ListenerKeyOf(i, "allowed_origins"),
            "\"" + origin +
                "\" is not a valid origin; expected for example https://example.org:8443");
      }
    }
  }

  void CheckTls(std::size_t i, const Listener& listener) {
    const ListenerTls& tls = listener.tls;
    if (!listener.has_tls()) {
      // A listener that was meant to be encrypted must not turn out to be plain.
      ListenerTls of_proxy;
      if (listener.proxy_protocol) {
        of_proxy.require_client_cert = tls.require_client_cert;
        of_proxy.user_name = tls.user_name;
      }
      if (tls != of_proxy) {
        Add(ListenerKeyOf(i, "type"), "must be mqtts or wss when tls keys are set");
      } else if (tls.user_name != TlsUserName::kNone && tls.user_name != TlsUserName::kCommonName) {
        Add(ListenerKeyOf(i, "tls.user_name"), "must be cn: a PROXY header carries no other name");
      }
      return;
    }
    if (tls.cert.empty() && tls.psk_file.empty()) {
      Add(ListenerKeyOf(i, "tls.cert"), "is required unless tls.psk_file is set");
    }
    if (tls.cert.size() != tls.key.size()) {
      Add(ListenerKeyOf(i, "tls.key"), "expected one key per certificate, found " +
                                           std::to_string(tls.cert.size()) + " certificates and " +
                                           std::to_string(tls.key.size()) + " keys");
    }
    if (tls.client_ca.empty()) {
      const bool on_certificates = tls.require_client_cert || tls.user_name != TlsUserName::kNone ||
                                   tls.tenant != TlsTenant::kNone;
      if (on_certificates || !tls.crl.empty()) {
        Add(ListenerKeyOf(i, "tls.client_ca"), "is required to verify client certificates");
      }
    }
    if (tls.min_version > tls.max_version) {
      Add(ListenerKeyOf(i, "tls.min_version"), "is newer than tls.max_version");
    }
    if (tls.psk_file.empty() && !tls.psk_hint.empty()) {
      Add(ListenerKeyOf(i, "tls.psk_hint"), "requires tls.psk_file");
    }
  }

  void CheckAnonymous() {
    const std::string key = "auth.allow_anonymous";
    if (has_file_ && !Given(key)) settings_.auth.allow_anonymous = false;
    bool anybody = KnowsClients();
    for (std::size_t i = 0; i < settings_.listeners.size(); ++i) {
      const Listener& listener = settings_.listeners[i];
      if (!ServesAnonymous(listener)) continue;
      anybody = true;
      const HostPort& bind = listener.bind;
      if (bind.empty() || bind.is_unix() || IsLoopback(bind.host)) continue;
      const bool own = listener.allow_anonymous == AllowAnonymous::kTrue;
      if (!Given(key) && !own) {
        Add(ListenerKeyOf(i, "bind"),
            FormatHostPort(bind) +
                " is reachable from other machines and would accept anonymous clients; set "
                "auth.allow_anonymous explicitly, to false to require credentials or to true to "
                "accept them");
      } else {
        loaded_.warnings.push_back("anonymous access is enabled (" +
                                   (own ? ListenerKeyOf(i, "allow_anonymous") : key) + ") and " +
                                   FormatHostPort(bind) + " is reachable from other machines");
      }
    }
    if (!anybody) {
      loaded_.warnings.push_back(
          "no client can connect: anonymous access is disabled (auth.allow_anonymous) and no "
          "authentication is configured; only users created with ternctl user add will be "
          "accepted");
    }
  }

  // Is there anything to tell clients by?
  [[nodiscard]] bool KnowsClients() const {
    if (std::ranges::any_of(settings_.hooks, &Hook::authenticate)) return true;
    const Auth& auth = settings_.auth;
    return !auth.password_file.empty() || !auth.scram_file.empty() || auth.jwt.enabled() ||
           !auth.http.url.empty() || !auth.dynamic_security_file.empty() ||
           std::ranges::any_of(settings_.listeners, [](const Listener& listener) {
             return listener.tls.user_name != TlsUserName::kNone ||
                    !listener.tls.psk_file.empty() || !listener.password_file.empty();
           });
  }
  [[nodiscard]] bool ServesAnonymous(const Listener& listener) const {
    if (listener.allow_anonymous == AllowAnonymous::kInherit) return settings_.auth.allow_anonymous;
    return listener.allow_anonymous == AllowAnonymous::kTrue;
  }

  void CheckAuth() {
    const std::string& url = settings_.auth.http.url;
    if (!url.empty() && !url.starts_with("http://") && !url.starts_with("https://")) {
      Add("auth.http.url", "expected a URL that begins with http:// or https://");
    }
    if (settings_.cluster.AsksForOldFormat()) {
      loaded_.warnings.emplace_back(
          "cluster.formats is below 12, which this version no longer writes. It converts the data "
          "to format 12, and for a rollback keeps a copy in the folder before-upgrade of "
          "node.data_dir");
    }
    if (settings_.auth.jwt.user_claim.empty()) {
      Add("auth.jwt.user_claim", "expected the name of a claim");
    }
  }

  void CheckMqtt() {
    const Mqtt& mqtt = settings_.mqtt;
    if (mqtt.max_keepalive.count() != 0 && mqtt.min_keepalive > mqtt.max_keepalive) {
      Add("mqtt.min_keepalive", "is longer than mqtt.max_keepalive");
    }
    if (mqtt.sparkplug_aware && !mqtt.retain_available) {
      Add("mqtt.sparkplug_aware", "requires mqtt.retain_available: true");
    }
    if (mqtt.output_high_water > mqtt.max_output_bytes) {
      Add("mqtt.output_high_water", "is more than mqtt.max_output_bytes");
    }
  }

  // A cluster of several nodes is told where they are, and where this one is.
  void CheckCluster() {
    Cluster& cluster = settings_.cluster;
    if (cluster.seeds.empty()) {
      if (cluster.expect > 1) {
        Add("cluster.expect",
            "is greater than 1, but cluster.seeds is empty; list the other nodes there");
      }
      if (settings_.node.role == NodeRole::kArbiter) {
        Add("node.role", "is arbiter, but cluster.seeds is empty; list the cluster's nodes there");
      }
      return;
    }
    // With other seeds, a forgotten cluster.expect could bootstrap one cluster per node.
    const auto& self = cluster.advertise.empty() ? cluster.listen : cluster.advertise;
    const bool is_own_seed =
        cluster.seeds.size() == 1 && FormatHostPort(cluster.seeds.front()) == FormatHostPort(self);
    if (cluster.expect < 2 && !is_own_seed) {
      Add("cluster.seeds",
          "requires cluster.expect, the number of nodes that bootstrap the cluster");
    }
    if (cluster.listen.empty()) {
      Add("cluster.seeds", "requires cluster.listen, the address for traffic between nodes");
      return;
    }
    const char* const advertised =
        cluster.advertise.empty() ? "cluster.listen" : "cluster.advertise";
    if (cluster.advertise.empty()) cluster.advertise = cluster.listen;
    if (IsEvery(cluster.advertise.host)) {
      Add(advertised, "must be reachable from other nodes, but " +
                          FormatHostPort(cluster.advertise) +
                          " is not; set cluster.advertise to a reachable HOST:PORT");
    }
    if (cluster.store_leaders > cluster.shards) {
      Add("cluster.store_leaders", "must not exceed cluster.shards");
    }
    if (cluster.store_leaders > 1) {
      loaded_.warnings.emplace_back(
          "cluster.store_leaders does not set the number of leaders: every shard has its own. It "
          "only gives a new cluster exactly cluster.replication_factor replicas");
    }
    const ClusterTls& tls = cluster.tls;
    const bool all = !tls.ca.empty() && !tls.cert.empty() && !tls.key.empty();
    const bool none = tls.ca.empty() && tls.cert.empty() && tls.key.empty();
    if (!all && !none)
      Add("cluster.tls.cert",
          "cluster.tls.cert, cluster.tls.key and cluster.tls.ca must be set together");
    if (none && !IsLoopback(cluster.listen.host)) {
      loaded_.warnings.push_back("cluster.tls is not set: anyone who can reach " +
                                 FormatHostPort(cluster.listen) +
                                 " can join the cluster or impersonate a node");
    }
    if (settings_.node.threads > kClusterThreadsMax) {
      Add("node.threads", "must not exceed 32 in a cluster");
    }
  }

  void CheckBans() {
    const std::string key = "limits.ban_file";
    const admission::ParsedBans bans = admission::ReadBans(settings_.limits.ban_file);
    for (const std::string& problem : bans.problems) Add(key, problem);
    for (const std::string& warning : bans.warnings) {
      loaded_.warnings.push_back(Problem(Where(key), key, warning));
    }
  }

  void CheckAdminTls(const AdminTls& tls) {
    if (tls == AdminTls()) return;
    if (tls.cert.empty()) {
      Add("admin.tls.cert", "is required when other admin.tls keys are set");
    } else if (tls.key.empty()) {
      Add("admin.tls.cert", "requires admin.tls.key");
    }
    if (!tls.crl.empty() && tls.client_ca.empty()) {
      Add("admin.tls.crl", "requires admin.tls.client_ca");
    }
  }

  void CheckAdminJwt(const AdminJwt& jwt) {
    const AuthJwt& token = jwt.token;
    if (!token.enabled()) {
      // Otherwise the port would stay open to a login proxy on this machine.
      if (!token.audience.empty() || !token.issuer.empty() || !jwt.header.empty()) {
        Add("admin.jwt.key_file",
            "this or admin.jwt.jwks_file is required when other admin.jwt keys are set");
      }
      return;
    }
    if (token.audience.empty()) {
      Add("admin.jwt.audience",
          "is required, so that tokens issued for devices or other services are refused");
    } else if (token.audience == settings_.auth.jwt.audience) {
      Add("admin.jwt.audience",
          "must differ from auth.jwt.audience, so that the tokens of MQTT clients are refused");
    }
    if (token.user_claim.empty()) Add("admin.jwt.user_claim", "expected the name of a claim");
    if (jwt.role_claim.empty()) Add("admin.jwt.role_claim", "expected the name of a claim");
  }

  void CheckTopicMetrics() {
    const std::string key = "admin.topic_metrics";
    const std::vector<std::string>& filters = settings_.admin.topic_metrics;
    if (filters.size() > kTopicMetricsMax) {
      Add(key, "expected at most " + std::to_string(kTopicMetricsMax) + " topic filters");
      return;
    }
    for (auto filter = filters.begin(); filter != filters.end(); ++filter) {
      const std::string entry = "entry " + std::to_string(filter - filters.begin() + 1) + ": ";
      if (const char* violation = mqtt::TopicFilterRule(*filter)) {
        Add(key, entry + violation);
      } else if (mqtt::IsShared(*filter)) {
        Add(key, entry + "must not be a shared subscription filter");
      } else if (*filter == "$SYS" || filter->starts_with("$SYS/")) {
        Add(key, entry + "$SYS topics are not counted");
      } else if (std::find(filters.begin(), filter, *filter) != filter) {
        Add(key, entry + "duplicate filter");
      }
    }
  }

  void CheckAdmin() {
    const Admin& admin = settings_.admin;
    if (admin.http.empty()) return;
    CheckAdminTls(admin.tls);
    CheckAdminJwt(admin.jwt);
    if (admin.token_file.empty()) {
      if (!IsLoopback(admin.http.host) && !admin.jwt.token.enabled()) {
        Add("admin.http", FormatHostPort(admin.http) +
                              " is reachable from other machines and needs admin.token_file");
      }
      return;
    }
    for (const std::string& problem : admission::ReadAdminTokens(admin.token_file).problems) {
      Add("admin.token_file", problem);
    }
  }

  // Two sockets on one address and port cannot be; an address of all interfaces meets every other.
  void CheckPorts() {
    std::vector<std::pair<std::string, HostPort>> used;
    for (std::size_t i = 0; i < settings_.listeners.size(); ++i) {
      used.emplace_back(ListenerKeyOf(i, "bind"), settings_.listeners[i].bind);
    }
    used.emplace_back("admin.http", settings_.admin.http);
    used.emplace_back("cluster.listen", settings_.cluster.listen);
    // Unlike a listener, the cluster port takes IPv4 on [::].
    if (used.back().second.host == "::") used.back().second.host = "*";
    for (std::size_t i = 0; i < used.size(); ++i) {
      for (std::size_t j = 0; j < i; ++j) {
        if (Clash(used[i].second, used[j].second)) {
          Add(used[i].first, FormatHostPort(used[i].second) + " clashes with " + used[j].first +
                                 ", which is " + FormatHostPort(used[j].second));
        }
      }
    }
  }

  static bool IsLoopback(const std::string& host) {
    return host.starts_with("127.") || host == "::1" || host == "::ffff:127.0.0.1";
  }
  static bool IsEvery(const std::string& host) { return host == "0.0.0.0" || host == "::"; }
  static bool Clash(const HostPort& a, const HostPort& b) {
    if (a.is_unix() || b.is_unix()) return a == b;
    if (a.port == 0 || a.port != b.port) return false;
    if (a.host == "*" || b.host == "*") return true;
    const auto is_ipv6 = [](const HostPort& bind) {
      return bind.host.find(':') != std::string::npos;
    };
    return is_ipv6(a) == is_ipv6(b) && (a.host == b.host || IsEvery(a.host) || IsEvery(b.host));
  }

  Loaded& loaded_;
  Settings& settings_;
  bool has_file_;
};

}  // namespace

void FinishAndCheck(Loaded& loaded, bool has_file) {
  Checker(loaded, has_file).Run();
}

}  // namespace tern::config
