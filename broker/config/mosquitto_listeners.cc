// The listeners of a mosquitto.conf, and who may use them.
#include <algorithm>
#include <utility>

#include "broker/config/field.h"
#include "broker/config/mosquitto_translator.h"
#include "storage/base/text_file.h"

namespace tern::config {
namespace {

constexpr std::int64_t kMosquittoPort = 1883;
constexpr std::int64_t kMosquittoTopicAliases = 10;

// Mosquitto 2.0's default listener does not take these keys, so they are no reason to open it.
bool NeedsListenerLine(const MosquittoOption& option) {
  const std::string_view key = option.key->name;
  return key == "listener_allow_anonymous" || key == "listener_auto_id_prefix" ||
         key == "websockets_origin" || key == "enable_proxy_protocol" ||
         key == "accept_protocol_versions" || key == "plugin_use" || key == "mount_point";
}

// Mosquitto 2.0 opens its default listener beside the others if one of that listener's settings
// differs from the default, with some exceptions.
bool OpensDefaultListener(const MosquittoOption& option) {
  const std::string_view key = option.key->name;
  if (NeedsListenerLine(option)) return false;
  if (key == "protocol") return option.text != "mqtt";
  if (key == "max_connections") return option.number >= 0;
  if (key == "max_qos") return option.number != 2;
  if (key == "allow_zero_length_clientid") return option.text == "false";
  if (key == "allow_anonymous" || key == "acl_file" || key == "auto_id_prefix" ||
      key == "tls_version" || key == "max_topic_alias") {
    return false;
  }
  return option.key->support == MosquittoKey::Support::kTranslated && option.text != "false";
}

// Where a listener binds, before names are resolved.
struct ListenerEndpoint {
  const MosquittoOption* line = nullptr;  // null in local-only mode
  std::int64_t port = kMosquittoPort;
  std::string host = {};  // empty: all addresses. With port 0, the path of a Unix domain socket
};

class ListenerTranslator {
 public:
  ListenerTranslator(const MosquittoFile& file, const MosquittoHost& host,
                     std::vector<Assignment>& assignments, MosquittoReport& report)
      : file_(file),
        host_(host),
        assignments_(assignments),
        report_(report),
        per_listener_(file.global.IsTrue("per_listener_settings")),
        local_only_(file.listeners.empty() && file.default_listener.Find("port") == nullptr &&
                    file.default_listener.Find("bind_address") == nullptr) {}

  void Run(const std::string& path) {
    AssignmentWriter out(assignments_, "");
    out.SetList("listeners", {}, path);
    for (const MosquittoSection& section : file_.listeners) TranslateListenerLine(section);
    if (local_only_) {
      report_.warnings.push_back(
          Problem(path, "",
                  "has no listener line, so only this machine can connect; add \"listener 1883\" "
                  "and a password_file for other clients"));
      if (host_.local_ports.empty()) TranslateListener(file_.default_listener, {});
      for (const std::uint16_t port : host_.local_ports) {
        TranslateListener(file_.default_listener, {nullptr, port});
      }
    } else {
      if (!host_.local_ports.empty()) {
        report_.warnings.push_back(Problem(path, "", kPortOptionIgnored));
      }
      TranslateDefaultListener();
    }
    TranslateAuth(out);
    out.Set("mqtt.topic_alias_maximum", std::to_string(topic_aliases_), topic_aliases_origin_);
    if (!uses_psk_) {
      WarnOfUnusedKeys(file_.global, {"psk_file"}, "no listener has a psk_hint", report_);
    }
  }

 private:
  void TranslateAuth(AssignmentWriter& out) {
    const MosquittoSection& section = GetSecuritySection(&file_.default_listener);
    const MosquittoOption* anonymous = section.Find("allow_anonymous");
    if (anonymous != nullptr && (local_only_ || !per_listener_)) {
      out.Copy("auth.allow_anonymous", anonymous);
    } else {
      out.Set("auth.allow_anonymous", local_only_ ? "true" : "false", kMosquittoDefault);
    }
    out.CopyPath("auth.password_file", file_.global.Find("password_file"));
    out.CopyPath("auth.acl_file", file_.global.Find("acl_file"));
  }

  [[nodiscard]] const MosquittoSection& GetSecuritySection(const MosquittoSection* listener) const {
    return per_listener_ ? *listener : file_.global;
  }

  void TranslateListenerLine(const MosquittoSection& section) {
    const MosquittoOption& line = section.options.front();
    std::string_view rest = StripComment(line.text);
    const std::optional<std::int64_t> port = ParseMosquittoNumber(TakeWord(rest));
    const std::string_view host = TakeWord(rest);
    if (!port || *port < 0 || *port > UINT16_MAX || (*port == 0 && host.empty())) {
      report_.AddProblem(line,
                         "expected a port from 1 to 65535 and an optional address, as in \"1883 "
                         "127.0.0.1\", or 0 and the path of a Unix domain socket");
      return;
    }
    TranslateListener(section, {&line, *port, std::string(host)});
  }

  void TranslateDefaultListener() {
    const MosquittoSection& section = file_.default_listener;
    const auto cause = std::ranges::find_if(section.options, OpensDefaultListener);
    if (cause == section.options.end()) {
      for (const MosquittoOption& option : section.options) {
        if (!NeedsListenerLine(option)) continue;
        report_.AddProblem(option,
                           "belongs to a listener; put it after a listener line of this file");
      }
      WarnOfUnusedKeys(
          section,
          {"allow_anonymous", "acl_file", "auto_id_prefix", "tls_version", "max_topic_alias"},
          "it applies to one listener, but no listener line precedes it in this file", report_);
      return;
    }
    ListenerEndpoint endpoint{&*cause};
    if (const MosquittoOption* address = section.Find("bind_address")) {
      endpoint.line = address;
      endpoint.host = address->text;
    }
    if (const MosquittoOption* port = section.Find("port")) {
      if (port->number < 1 || port->number > UINT16_MAX) {
        report_.AddProblem(*port, "expected a port from 1 to 65535");
        return;
      }
      if (endpoint.host.empty()) endpoint.line = port;
      endpoint.port = port->number;
    } else if (endpoint.host.empty()) {
      report_.AddWarning(*cause,
                         "opens a further listener on port 1883, as in Mosquitto 2.0, because no "
                         "listener line precedes it in this file");
    }
    TranslateListener(section, endpoint);
  }

  // One listener for each address.
  void TranslateListener(const MosquittoSection& section, const ListenerEndpoint& endpoint) {
    if (section.HasValue("protocol", "http_api")) {
      report_.AddWarning(*section.Find("protocol"),
                         "http_api has no effect, and this listener stays closed; set admin.http "
                         "for TernMQ's API and web console");
      return;
    }
    CheckProtocolVersions(section.Find("accept_protocol_versions"));
    CheckCertificateKeys(section);
    RaiseTopicAliases(section.Find("max_topic_alias"));
    const bool tls = section.Find("certfile") != nullptr || section.Find("keyfile") != nullptr ||
                     section.Find("psk_hint") != nullptr;
    const bool websocket = section.HasValue("protocol", "websockets");
    std::string origin = host_.local_ports.empty() ? kMosquittoDefault : kPortOption;
    if (endpoint.line != nullptr) origin = endpoint.line->origin();
    for (std::string& bind : ListBindAddresses(section, endpoint)) {
      AssignmentWriter out(assignments_, "listeners[" + std::to_string(count_++) + "].");
      out.Set("type", std::string(websocket ? "ws" : "mqtt").append(tls ? "s" : ""), origin);
      out.Set("bind", std::move(bind), origin);
      TranslateClientRules(section, out);
      TranslateProxyProtocol(section, tls, out);
      if (websocket) TranslateOrigins(section, out);
      if (tls) TranslateTls(section, out);
    }
    if (!websocket) {
      WarnOfUnusedKeys(section, {"websockets_origin"}, "the protocol is not websockets", report_);
    }
    if (!tls) {
      WarnOfUnusedKeys(
          section,
          {"cafile", "capath", "crlfile", "ciphers", "ciphers_tls1.3", "tls_version", "psk_file",
           "require_certificate", "use_identity_as_username", "use_subject_as_username"},
          "this listener is unencrypted, because it has neither certfile nor psk_hint", report_);
    }
  }

  std::vector<std::string> ListBindAddresses(const MosquittoSection& section,
                                             const ListenerEndpoint& endpoint) {
    if (endpoint.port == 0) return {"unix:" + endpoint.host};
    std::vector<std::string> hosts = ResolveEndpoint(section, endpoint);
    if (const MosquittoOption* domain = section.Find("socket_domain"); domain && !hosts.empty()) {
      const bool ipv6 = domain->text == "ipv6";
      if (hosts.front() == "*") hosts = {"0.0.0.0", "::"};
      std::erase_if(hosts, [ipv6](const std::string& host) { return host.contains(':') != ipv6; });
      if (hosts.empty()) report_.AddProblem(*domain, "the listener has no address of this kind");
    }
    // A reload compares listeners by position.
    std::ranges::sort(hosts);
    for (std::string& host : hosts) {
      host = FormatHostPort({host, static_cast<std::uint16_t>(endpoint.port)});
    }
    return hosts;
  }

  // Empty after a problem.
  std::vector<std::string> ResolveEndpoint(const MosquittoSection& section,
                                           const ListenerEndpoint& endpoint) {
    const std::string& name = endpoint.host;
    std::vector<std::string> hosts;
    const MosquittoOption* interface = section.Find("bind_interface");
    if (endpoint.line == nullptr) {
      hosts = {"127.0.0.1", "::1"};
    } else if (interface != nullptr) {
      hosts = host_.resolve_interface(interface->text);
      if (std::ranges::find(hosts, name) != hosts.end()) return {name};
      if (hosts.empty()) {
        report_.AddProblem(*interface, "found no address of an interface named " + interface->text);
      }
      return hosts;
    } else if (name.empty() || IsNumericAddress(name)) {
      return {name.empty() ? "*" : name};
    } else {
      // Mosquitto passes the name to libwebsockets, which takes it for an interface.
      if (section.HasValue("protocol", "websockets")) hosts = host_.resolve_interface(name);
      if (hosts.empty() && IsHostName(name)) hosts = host_.resolve_name(name);
    }
    if (!host_.has_ipv6_loopback) std::erase(hosts, "::1");
    if (hosts.empty()) {
      report_.AddProblem(*endpoint.line,
                         name + " is neither an IP address nor a host name that can be resolved");
    }
    return hosts;
  }

  void TranslateClientRules(const MosquittoSection& section, AssignmentWriter& out) {
    const MosquittoSection& security = GetSecuritySection(&section);
    const auto prefer = [&](std::string_view own_key, const MosquittoOption* fallback) {
      const MosquittoOption* own = section.Find(own_key);
      return own != nullptr ? own : fallback;
    };
    out.Copy("allow_anonymous",
             prefer("listener_allow_anonymous", section.Find("allow_anonymous")));
    out.CopyPath("password_file", section.Find("password_file"));
    out.CopyPath("acl_file", section.Find("acl_file"));
    out.Copy("allow_empty_client_id", security.Find("allow_zero_length_clientid"));
    out.Copy("assigned_id_prefix",
             prefer("listener_auto_id_prefix", security.Find("auto_id_prefix")));
    out.Copy("client_id_prefix", file_.global.Find("clientid_prefixes"));
    out.Copy("user_name_as_client_id", section.Find("use_username_as_clientid"));
    out.Copy("mount_point", section.Find("mount_point"));
    out.Copy("max_qos", section.Find("max_qos"));
    if (const MosquittoOption* limit = section.Find("max_connections");
        limit && limit->number > 0) {
      out.CopyLimit("max_connections", limit, 1, 100'000'000);
    }
  }

  void TranslateProxyProtocol(const MosquittoSection& section, bool tls, AssignmentWriter& out) {
    const MosquittoOption* option = section.Find("enable_proxy_protocol");
    if (option == nullptr) return;
    if (!tls &&
        (section.IsTrue("require_certificate") || section.IsTrue("use_identity_as_username"))) {
      report_.AddProblem(*option,
                         "would let any peer claim a client certificate; instead of "
                         "require_certificate and use_identity_as_username, set this listener's "
                         "proxy_from, tls.require_client_cert and tls.user_name (listeners.md)");
    }
    report_.AddWarning(*option,
                       "as in Mosquitto, any peer may claim a client address; set "
                       "listeners[].proxy_from to the proxy's network");
    out.Set("proxy_protocol", "true", option->origin());
    out.SetList("proxy_from", {"0.0.0.0/0", "::/0", "unix"}, option->origin());
  }

  static void TranslateOrigins(const MosquittoSection& section, AssignmentWriter& out) {
    std::vector<std::string> origins;
    const std::vector<const MosquittoOption*> options = section.FindAll("websockets_origin");
    origins.reserve(options.size());
    for (const MosquittoOption* option : options) origins.push_back(option->text);
    if (!options.empty()) out.SetList("allowed_origins", origins, options.front()->origin());
  }

  void TranslateTls(const MosquittoSection& section, AssignmentWriter& out) {
    out.CopyPath("tls.cert", section.Find("certfile"));
    out.CopyPath("tls.key", section.Find("keyfile"));
    out.Copy("tls.ciphers", section.Find("ciphers"));
    out.Copy("tls.ciphersuites", section.Find("ciphers_tls1.3"));
    out.CopyTlsVersion("tls.min_version", section.Find("tls_version"), report_);
    if (const MosquittoOption* hint = section.Find("psk_hint")) {
      uses_psk_ = true;
      out.Copy("tls.psk_hint", hint);
      out.CopyPath("tls.psk_file", GetSecuritySection(&section).Find("psk_file"));
      if (!section.IsTrue("use_identity_as_username") &&
          !section.IsTrue("use_subject_as_username")) {
        out.Set("tls.psk_user_name", "false", kMosquittoDefault);
      }
    } else {
      WarnOfUnusedKeys(section, {"psk_file"}, "this listener has no psk_hint", report_);
    }
    if (section.Find("certfile") != nullptr) TranslateClientCertificates(section, out);
  }

  void TranslateClientCertificates(const MosquittoSection& section, AssignmentWriter& out) {
    const MosquittoOption* ca = SelectCaOption(section, "cafile", "capath", report_);
    if (!section.IsTrue("require_certificate")) {
      // Mosquitto then asks for no certificate, and uses the CAs only to complete its own chain.
      out.CopyPath("tls.chain_ca", ca);
      WarnOfUnusedKeys(section, {"crlfile"}, "require_certificate is not true", report_);
      return;
    }
    out.CopyPath("tls.client_ca", ca);
    out.Copy("tls.require_client_cert", section.Find("require_certificate"));
    out.CopyPath("tls.crl", section.Find("crlfile"));
    if (section.IsTrue("use_identity_as_username")) {
      out.Set("tls.user_name", "cn", section.Find("use_identity_as_username")->origin());
    } else if (section.IsTrue("use_subject_as_username")) {
      out.Set("tls.user_name", "subject", section.Find("use_subject_as_username")->origin());
    }
  }

  // Mosquitto rejects every client of such a listener; ignoring the key would admit them.
  void CheckCertificateKeys(const MosquittoSection& section) {
    if (section.Find("certfile") == nullptr || section.IsTrue("require_certificate")) return;
    for (const char* key : {"use_identity_as_username", "use_subject_as_username"}) {
      if (section.IsTrue(key)) {
        report_.AddProblem(*section.Find(key), "requires \"require_certificate true\"");
      }
    }
  }

  void CheckProtocolVersions(const MosquittoOption* option) {
    if (option == nullptr) return;
    const std::string_view versions = StripComment(option->text);
    if (std::ranges::all_of(std::string_view("345"),
                            [versions](char version) { return versions.contains(version); })) {
      return;
    }
    report_.AddProblem(*option,
                       "is not supported: every listener accepts MQTT 3.1, 3.1.1 and 5.0. Remove "
                       "this line, and use hooks (plugins.md) to reject versions");
  }

  // TernMQ has one limit for all listeners, so the highest applies.
  void RaiseTopicAliases(const MosquittoOption* option) {
    const std::int64_t wanted = option != nullptr ? option->number : kMosquittoTopicAliases;
    if (count_ > 0 && wanted <= topic_aliases_) return;
    topic_aliases_ = wanted;
    topic_aliases_origin_ = option != nullptr ? option->origin() : kMosquittoDefault;
  }

  const MosquittoFile& file_;
  const MosquittoHost& host_;
  std::vector<Assignment>& assignments_;
  MosquittoReport& report_;
  const bool per_listener_;
  const bool local_only_;
  std::size_t count_ = 0;
  bool uses_psk_ = false;
  std::int64_t topic_aliases_ = kMosquittoTopicAliases;
  std::string topic_aliases_origin_ = kMosquittoDefault;
};

}  // namespace

void TranslateMosquittoListeners(const std::string& path, const MosquittoFile& file,
                                 const MosquittoHost& host, std::vector<Assignment>& assignments,
                                 MosquittoReport& report) {
  ListenerTranslator(file, host, assignments, report).Run(path);
}

}  // namespace tern::config
