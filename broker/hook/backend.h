// The calls that a hook service answers, independent of the protocol that reaches it.
//
// A backend translates and transports. Batching, queue limits, the circuit breaker, caches and the
// validation of MQTT content (topics, properties, reason codes) are its caller's work.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "broker/auth/access_rule.h"
#include "broker/auth/identity.h"
#include "broker/mqtt/protocol.h"

namespace tern::hook {

inline constexpr std::chrono::seconds kCacheTimeMax = std::chrono::hours(24);

using Attributes = std::vector<std::pair<std::string, std::string>>;

// Made once per connection and shared by its requests.
struct ClientInfo {
  std::string client_id;
  std::optional<std::string> user_name;  // the verified name, except in a Login
  std::string address;                   // numeric, without the port; empty for a Unix socket
  std::uint16_t port = 0;
  mqtt::Version version = mqtt::Version::k311;
  bool clean_start = true;
  Attributes attributes;    // returned by the hook that authenticated the client
  std::string tenant = {};  // empty: global. The client ID and all topics are local to it.
};

struct Message {
  std::string topic;
  std::string payload;
  std::string properties;  // as mqtt::MessageView::properties
  std::uint32_t expiry_s = mqtt::kNoExpiry;
  mqtt::QoS qos = mqtt::QoS::k0;
  bool retain = false;
};

struct Failure {
  enum class Kind : std::uint8_t {
    kUnreachable,
    kTimeout,
    kServiceError,
    kInvalidResponse,
    kServiceUnavailable  // its own answer: reported as kServiceError, handled as kUnreachable
  };

  Kind kind = Kind::kUnreachable;
  std::string detail;  // for the log and the admin API; at most 256 bytes, no secrets
};

// Authenticate

struct Login {
  ClientInfo client;
  std::optional<std::string> password;
  std::string transport_user;  // proved by a client certificate or a pre-shared key
  Attributes user_properties;  // of CONNECT
  auth::ConnectDetails details = {};
};

struct LoginResult {
  enum class Verdict : std::uint8_t { kDeny, kAllow, kNext };  // kNext: no opinion

  Verdict verdict = Verdict::kDeny;
  std::optional<std::string> user_name;                // replaces the client's
  std::optional<std::vector<auth::AccessRule>> rules;  // see auth::Allowed()
  std::chrono::seconds valid_for{0};                   // 0: unlimited
  std::chrono::seconds cache_for{0};
  Attributes attributes;
  std::uint32_t max_payload_size = 0;  // of what the client publishes; 0: no limit of its own
  std::uint32_t max_publish_rate = 0;  // messages per second; 0: no limit of its own
  // Of each connection, whereas `valid_for` also runs while the result is cached. 0: unlimited.
  std::chrono::seconds max_lifetime{0};
  auth::ConnectOverrides overrides = {};
  std::optional<std::string> tenant = {};  // not validated; empty: global, as a VerneMQ mountpoint
};

// Authorize

// As in mqtt::Subscription.
struct SubscriptionOptions {
  bool no_local = false;
  bool retain_as_published = false;
  std::uint8_t retain_handling = 0;

  bool operator==(const SubscriptionOptions&) const = default;
};

struct TopicAccess {
  std::string topic;  // a name, or a filter as the client wrote it
  mqtt::QoS qos = mqtt::QoS::k0;
  SubscriptionOptions options = {};

  bool operator==(const TopicAccess&) const = default;
};

// The properties of a SUBSCRIBE or UNSUBSCRIBE.
struct FilterProperties {
  Attributes user_properties = {};
  std::uint32_t subscription_id = 0;  // 0: none
};

// One publish or will, or all filters of one SUBSCRIBE or UNSUBSCRIBE.
struct AccessRequest {
  std::shared_ptr<const ClientInfo> client;
  auth::Action action = auth::Action::kPublish;
  std::vector<TopicAccess> topics;
  FilterProperties properties = {};
  bool unsubscribe = false;  // see Backend::RewritesUnsubscribe(); it cannot be denied
};

struct TopicDecision {
  bool allowed = false;
  std::optional<TopicAccess> replacement;               // of a subscription, by a VerneMQ service
  mqtt::Reason refusal = mqtt::Reason::kNotAuthorized;  // of a subscription that is not allowed
};

struct AccessResult {
  std::vector<TopicDecision> topics;  // one for each of the request's
  std::chrono::seconds cache_for{0};
  // VerneMQ's "next", with every topic denied above: allowed after all if access rules or another
  // hook allow it explicitly.
  bool no_opinion = false;
  // Replaces the filters of an UNSUBSCRIBE, unless it is empty. Their number may differ.
  std::vector<TopicAccess> unsubscribe_from = {};
};

// Intercept

struct Publish {
  std::shared_ptr<const ClientInfo> client;
  Message message;
  bool will = false;  // asked at CONNECT; it may never be published
  std::uint32_t will_delay_s = 0;
};

struct PublishResult {
  enum class Action : std::uint8_t { kPass, kReplace, kDrop, kRefuse };

  Action action = Action::kRefuse;
  Message replacement;                                 // complete; for kReplace
  mqtt::Reason reason = mqtt::Reason::kNotAuthorized;  // for kRefuse
  bool no_opinion = false;                             // with kRefuse; see AccessResult
  std::optional<std::uint32_t> will_delay_s = {};      // for kReplace of a will
  std::uint32_t throttle_ms = 0;                       // pauses reading from the publisher
};

// Observe

// What the broker chose for a client and states in CONNACK.
struct ConnackChoices {
  std::optional<std::uint32_t> session_expiry_s = {};
  std::optional<std::uint16_t> keep_alive_s = {};
  bool client_id_assigned = false;
};

struct Event {
  enum class Kind : std::uint8_t {
    kConnected,
    kDisconnected,
    kSubscribed,
    kUnsubscribed,
    kDropped,
    kPublished  // for VerneMQ's on_publish only
  };

  Kind kind = Kind::kConnected;
  std::uint64_t number = 0;  // counts this node's events for this hook from 1; a gap means loss
  std::int64_t unix_ms = 0;
  std::shared_ptr<const ClientInfo> client;  // null for kDropped
  bool durable = false;                      // kConnected, kDisconnected: the session outlives it
  std::string reason;                        // kDisconnected, kDropped
  std::uint64_t count = 0;                   // kDropped: messages since the last such event
  std::vector<TopicAccess> topics;           // kSubscribed, kUnsubscribed
  Message message;                           // kPublished
  ConnackChoices connack = {};               // kConnected
  std::vector<TopicAccess> refused = {};     // kSubscribed: the other filters of the packet
  FilterProperties properties = {};          // kSubscribed
  std::string_view cause = {};               // kDisconnected: a presence reason; static text
};

struct Received {};

template <typename Result>
using OrFailure = std::variant<Result, Failure>;
template <typename Request>
using Batch = std::shared_ptr<const std::vector<Request>>;
// Gets one element per request, in their order. A call that fails as a whole repeats its Failure.
template <typename Result>
using BatchDone = std::function<void(std::vector<OrFailure<Result>>)>;

// Any thread may call, reactors too: a call only hands its arguments to the backend's own thread,
// which encodes, sends and decodes. `done` runs exactly once, on that thread, soon after `timeout`
// at the latest; it may call the backend again. Requests of one client within a batch reach the
// service in their order.
class Backend {
 public:
  using Timeout = std::chrono::milliseconds;

  // Ends the thread. Calls in progress are abandoned, and their `done` is destroyed without a call.
  virtual ~Backend() = default;

  virtual void Authenticate(std::shared_ptr<const Login> login, Timeout timeout,
                            std::function<void(OrFailure<LoginResult>)> done) = 0;
  virtual void Authorize(Batch<AccessRequest> requests, Timeout timeout,
                         BatchDone<AccessResult> done) = 0;
  virtual void Intercept(Batch<Publish> publishes, Timeout timeout,
                         BatchDone<PublishResult> done) = 0;
  // The caller has at most one of these calls in progress.
  virtual void Observe(Batch<Event> events, Timeout timeout,
                       std::function<void(OrFailure<Received>)> done) = 0;
  // True if the event "unsubscribed" is replaced by an Authorize() call before the UNSUBSCRIBE
  // takes effect.
  [[nodiscard]] virtual bool RewritesUnsubscribe() const { return false; }
  // For a backend that caches responses which the caller cannot.
  virtual void ClearCache() {}
};

}  // namespace tern::hook
