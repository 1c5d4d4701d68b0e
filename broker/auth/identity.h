// Who a client says it is, and who the broker takes it for.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/auth/access_rule.h"
#include "broker/auth/listener_files.h"
#include "broker/mqtt/protocol.h"
#include "broker/mqtt/utf8.h"

namespace tern::auth {

struct AccessSet;
struct Accounts;

// May a token, a service or a SCRAM message call a user so? As MQTT's own strings, without U+0000.
[[nodiscard]] inline bool ValidUserName(std::string_view name) noexcept {
  return name.size() <= mqtt::kMaxStringSize && name.find('\0') == std::string_view::npos &&
         mqtt::ValidUtf8(name);
}

// What the listener of a connection says about who may come in.
struct ListenerPolicy {
  bool allow_anonymous = false;
  ListenerFiles files = {};
  bool is_global = false;  // It serves no tenant's clients.
};

// A listener's address and transport, for hooks.
struct ListenerEndpoint {
  std::string host = {};  // empty for a Unix socket
  std::uint16_t port = 0;
  bool tls = false;
  bool websocket = false;
};

// What hooks are told about a login besides the credentials.
struct ConnectDetails {
  ListenerEndpoint listener = {};
  std::string server_name = {};  // TLS SNI; empty: none
  // The properties of CONNECT, with the protocol's defaults.
  std::uint32_t session_expiry_s = 0;
  std::uint32_t maximum_packet_size = mqtt::kMaxPacketSize;
  std::uint16_t receive_maximum = UINT16_MAX;
  std::uint16_t topic_alias_maximum = 0;
  bool request_response_information = false;
  bool request_problem_information = true;
};

// What the hook that authenticated a client changes in its CONNECT.
struct ConnectOverrides {
  std::optional<std::string> client_id = {};
  std::optional<std::uint32_t> session_expiry_s = {};
  std::uint16_t max_inflight = 0;  // before MQTT 5.0; 0: mqtt.max_inflight
  bool force_clean_start = false;
};

// What a client shows when it connects; a copy, since answers may take a while.
struct Credentials {
  std::string client_id;
  std::optional<std::string> user_name;
  std::optional<std::string> password;  // any bytes
  std::string peer;                     // address of the client, for logs and services
  // The user whom a client certificate or a pre-shared key has proved, where the listener takes it
  // from there; empty otherwise.
  std::string transport_user;
  ListenerPolicy listener;
  // Of CONNECT; set only if hooks are configured.
  mqtt::Version version = mqtt::Version::k311;
  bool clean_start = true;
  std::vector<std::pair<std::string, std::string>> user_properties = {};
  ConnectDetails details = {};
  std::string tenant = {};  // of the listener or the certificate; empty: they name none
  // The files that were in force when the client asked.
  std::shared_ptr<const AccessSet> access;
  std::shared_ptr<const Accounts> accounts;  // likewise; null: there are none

  // An empty user name counts as none: many libraries send one when no name is configured.
  [[nodiscard]] bool has_user_name() const noexcept { return user_name && !user_name->empty(); }
};

// Identity::provider of a bridge that this node runs. Its user name is the bridge's local_user.
inline constexpr std::string_view kBridgeProvider = "bridge";

// Who the broker takes a client for. Never changes; shared by whatever acts in its name.
struct Identity {
  std::string user_name;  // empty for an anonymous client
  std::string client_id;  // The session qualifies it with the tenant (tenancy/names.h).
  ListenerFiles files;    // set by the session, whichever provider answered
  // Somebody has checked the name. An anonymous client may show any name: it stands in the log and
  // means nothing to an ACL.
  bool verified = false;
  std::string_view provider;  // who checked it, "password_file"; static
  // Rules that came with the credentials (token, service); see Allowed().
  std::shared_ptr<const RuleList> rules;
  std::uint64_t credential_mark = 0;  // of the file's entry that let it in; see Gate::StillKnows
  std::int64_t valid_for_s = 0;       // seconds from the verdict until it is nobody; 0: for good
  std::int64_t expires_at_s = 0;      // Unix time at which its token expires; 0: never
  // From the hook that authenticated the client.
  std::vector<std::pair<std::string, std::string>> attributes = {};
  std::uint32_t max_payload_size = 0;  // 0: no limit of its own
  std::uint32_t max_publish_rate = 0;  // messages per second; 0: no limit of its own

  [[nodiscard]] bool ExceedsPayloadLimit(std::size_t bytes) const noexcept {
    return max_payload_size != 0 && bytes > max_payload_size;
  }
  [[nodiscard]] Names names() const noexcept {
    return {verified ? std::string_view(user_name) : std::string_view(), client_id};
  }
};

// What one provider answers. A reason other than success comes with why (a static sentence that
// tells nothing about other users) and the rule that decided, such as "auth.password_file".
struct Verdict {
  mqtt::Reason reason = mqtt::Reason::kNotAuthorized;
  std::string_view why;
  const char* rule = "";
  std::shared_ptr<const Identity> identity;  // with kSuccess
  bool abstains = false;                     // no verdict: the next provider is asked
  ConnectOverrides overrides = {};
  // As the token, service or hook named it; the session validates it. Empty: it named none.
  std::string tenant = {};
};

using Reply = std::function<void(Verdict)>;

}  // namespace tern::auth
