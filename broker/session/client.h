// One client on one network connection: from CONNECT to the end, packet by packet.
//
//   kNew -CONNECT-> (kExchanging ->) kAuthenticating -> kClaiming -CONNACK-> kConnected -> kEnding
//   -> kClosed
//                                                       DISCONNECT ^    ^ end recorded, or at once
//
// This class takes packets apart, drives the flows that wait (CONNECT, SUBSCRIBE, DISCONNECT) and
// decides when and why the connection ends. Publishes from the client are Inbound's, deliveries to
// it Outbound's. While a flow waits for an answer, reading pauses, so packets take effect in order.
// Life: made when the connection is accepted, destroyed in OnClosed. Home: the reactor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/gate.h"
#include "broker/mqtt/decoder.h"
#include "broker/net/connection.h"
#include "broker/net/handler.h"
#include "broker/net/timer_wheel.h"
#include "broker/session/bridge_login.h"
#include "broker/session/client_facts.h"
#include "broker/session/ephemeral_subscriptions.h"
#include "broker/session/inbound.h"
#include "broker/session/listener_options.h"
#include "broker/session/negotiation.h"
#include "broker/session/outbound.h"
#include "broker/session/replay.h"
#include "broker/session/reserved_ids.h"
#include "storage/base/shared_text.h"

namespace tern::auth {
struct TenantSources;
}  // namespace tern::auth

namespace tern::hook {
struct ClientInfo;
struct Event;
class PublishQueue;
class Requester;
}  // namespace tern::hook

namespace tern::session {

class Client final : public net::Handler, private net::TimerOwner {
 public:
  Client(Sessions& sessions, net::Connection& connection, std::uint16_t listener);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client();

  // net::Handler
  net::InputResult OnBytes(net::Connection& connection,
                           std::span<const std::uint8_t> bytes) override;
  void OnDrained(net::Connection& connection) override;
  bool OnStop(net::Connection& connection) override;
  bool DelaysClose(net::Connection& connection) override;
  void OnClosed(net::Connection& connection, net::CloseCause cause) override;

  [[nodiscard]] net::ConnectionHandle handle() const noexcept { return connection_.handle(); }
  [[nodiscard]] Sessions& sessions() noexcept { return sessions_; }
  // Qualified with its tenant, once that is known.
  [[nodiscard]] std::string_view client_id() const noexcept { return client_id_; }
  // Null without a tenant and a mount point.
  [[nodiscard]] Mount* mount() const noexcept { return outbound_.mount(); }
  [[nodiscard]] std::string_view tenant() const noexcept {
    return mount() == nullptr ? std::string_view() : mount()->tenant();
  }
  // Null without a tenant, and before its claim.
  [[nodiscard]] TenantMeter* meter() const noexcept {
    return mount() == nullptr ? nullptr : mount()->quotas().meter;
  }
  // See TenantMemory.
  void WatchMemory() {
    if (meter() == nullptr || std::exchange(mount()->quotas().is_watched, true)) return;
    meter()->memory().Watch(handle());
  }
  [[nodiscard]] ClientMemory MeasureMemory();
  void Evict();
  // See TenantMeter::PayForPublish().
  void OnRateTurn(const tenancy::Tokens& allowance);
  // It has sent DISCONNECT or was sent away, and its end needs no further call.
  [[nodiscard]] bool ending() const noexcept {
    return state_ == State::kEnding || connection_.output_ended();
  }

  [[nodiscard]] bool has_will() const noexcept { return has_will_; }
  // In the loop's time, rounded down to a second.
  [[nodiscard]] std::uint64_t opened_ms() const noexcept { return std::uint64_t{made_s_} * 1000; }

  // Connected, and no delivery is in flight.
  [[nodiscard]] bool IsDrained() const noexcept {
    return state_ == State::kConnected && outbound_.outstanding() == 0;
  }

  // Instead of CONNECT, for a bridge that this node runs (client_bridge.cc).
  void LogInBridge(const BridgeLogin& login);
  // See auth::ExplainBlockedBridge(); null for any other client.
  [[nodiscard]] const char* ExplainBlockedBridge() const;
  [[nodiscard]] bool is_own_bridge() const noexcept {
    return claimed_ && client_id().starts_with(kBridgeSessionPrefix);
  }

  // Deliveries to an ephemeral session.
  void Deliver(Publication& publication, const Grant& grant) {
    if (state_ != State::kConnected) return;
    if (replay_ != nullptr) [[unlikely]] {
      return DeliverDuringReplay(publication, grant);
    }
    outbound_.Deliver(publication, grant);
  }
  // As a member of a shared group with this filter; see member_scopes.h.
  [[nodiscard]] std::string MakeScope(std::string_view filter);
  [[nodiscard]] bool has_room() const noexcept { return outbound_.has_room() && !ending(); }
  void SubscriptionMoved(std::uint32_t place, std::uint32_t position) {
    subscriptions_->Moved(place, position);
  }

  // Where this client stood in the list of merged deliveries when it last was in one.
  [[nodiscard]] std::uint32_t merge_place() const noexcept { return merge_place_; }
  void SetMergePlace(std::uint32_t place) noexcept { merge_place_ = place; }

  // Answers of the store.
  void OnClaimed(const ClaimAnswer& answer);
  void OnEnded();
  void OnSubscribed(std::span<const mqtt::Reason> codes);
  void OnUnsubscribed(std::span<const mqtt::Reason> codes);
  void OnRoutesKnown();
  void OnRetainedFloor(const RetainedFloor& floor);
  void OnPublished(std::uint64_t number, bool matched) {
    inbound_.OnPublished(number, matched);
    ContinueEnding();
  }
  void OnRetainedSet(std::uint64_t number, mqtt::Reason reason,
                     const RetainedVersion& version = {}) {
    inbound_.OnRetainedSet(number, reason, version);
    ContinueEnding();
  }
  void OnDelivery(const Delivery& delivery);
  void OnRelease(std::uint64_t sequence);
  void OnRetainedPage(std::uint32_t scan, std::span<const MessageRef> messages,
                      const std::optional<std::string>& next);
  void OnStreamReply(const std::shared_ptr<const streams::Reply>& reply);
  // The catalog of streams has changed.
  void RefreshStreams();
  [[nodiscard]] auth::Names GetNames() const {
    return {subject_ != nullptr ? subject_->identity().names().user_name : "", client_id()};
  }
  [[nodiscard]] Inbound& inbound() noexcept { return inbound_; }

  // What hooks are told about this client.
  [[nodiscard]] std::shared_ptr<const hook::ClientInfo> MakeClientInfo() const;
  void OnPublishesDecided();

  // The files that say who may do what have changed.
  void AccessChanged();
  // Sessions::rates() are others now.
  void RatesChanged() { inbound_.RatesChanged(); }
  // For people; nothing before it has its CONNACK.
  [[nodiscard]] std::optional<ClientFacts> Facts() const;
  [[nodiscard]] std::optional<ClientView> GetView() const;
  [[nodiscard]] std::shared_ptr<const auth::Identity> GetIdentity() const;
  [[nodiscard]] Forecast ForecastDelivery(mqtt::QoS qos, std::string_view topic) const {
    return outbound_.ForecastDelivery(qos, topic);
  }
  // Null: it has none, or the store has them.
  [[nodiscard]] EphemeralSubscriptions* subscriptions() noexcept { return subscriptions_.get(); }
  // Ends the connection if the files do not know the client any more.
  void CheckStillKnown();
  // Applies new run-time users, roles and bans to this connection, which may end it.
  void EnforceAccounts();

  // Ends the connection: a 5.0 client is told the reason, the log and the metrics say `why`, and
  // `rule` where something refused the client. Both are static. Who has sent DISCONNECT is not
  // closed before that is recorded: the close tells it that its will is gone (G6).
  void Close(mqtt::Reason reason, std::string_view why, net::CloseCause cause,
             const char* rule = "");
  // The same for a client that has done nothing wrong, and whose own DISCONNECT may be on its way.
  // If it has a will, it is heard until it closes, for a second at most (G6).
  void SendAway(mqtt::Reason reason, std::string_view why);
  // Ends it without another byte.
  void Drop(std::string_view why);

 private:
  friend class Inbound;
  friend class Outbound;
  friend class StreamSubscriptions;

  enum class State : std::uint8_t {
    kNew,
    kExchanging,  // enhanced authentication: AUTH packets go to and fro
    kAuthenticating,
    kClaiming,
    kConnected,
    kEnding,  // DISCONNECT came; publishes are being answered, then the end is recorded
    kClosed,  // told to the connection; nothing it brings has an effect
  };

  // CONNECT (client_connect.cc)
  void OnConnect(const mqtt::Frame& frame);
  void Authenticated(auth::Verdict verdict);
  void Admit(const auth::Verdict& verdict);
  [[nodiscard]] auth::Credentials MakeCredentials() const;

  // The options of its listener (client_listener.cc)
  [[nodiscard]] const ListenerOptions& listener() const noexcept;
  [[nodiscard]] std::uint8_t max_qos() const noexcept;
  [[nodiscard]] std::optional<Refusal> ChooseClientId(const mqtt::Connect& connect);
  [[nodiscard]] std::optional<Refusal> UseUserNameAsClientId(const auth::Identity& identity);
  // The identity with the listener's files and the final client identifier.
  [[nodiscard]] std::shared_ptr<const auth::Identity> BindToListener(
      std::shared_ptr<const auth::Identity> identity) const;

  // Its tenant and mount point (client_tenant.cc)
  [[nodiscard]] auth::TenantSources ListTenantSources() const;
  // What the listener or the certificate names, before authentication.
  [[nodiscard]] std::string_view FindTransportTenant() const;
  // Continues with Admit(), or refuses the client.
  void EnterTenant(auth::Verdict verdict, bool may_create);
  void CreateTenant(std::string_view name, const auth::Verdict& verdict);
  // Also qualifies the client identifier and the will.
  [[nodiscard]] std::optional<Refusal> MountTopics(std::string_view tenant);
  [[nodiscard]] std::string_view local_client_id() const noexcept;
  // Valid until the next call on this reactor.
  [[nodiscard]] std::string_view QualifyTopic(std::string_view topic) const;
  [[nodiscard]] std::string_view StripTopic(std::string_view topic) const {
    return topic.substr(outbound_.GetPrefixSize(topic));
  }
  [[nodiscard]] std::string QualifySubscription(std::string_view text) const;
  // Whether its deliveries must be authorized.
  [[nodiscard]] bool IsWatched() const;

  // Its tenant's quotas (client_quotas.cc)
  void AttachMeter();
  // Calls `then`, at once or later, unless the client ends first. QuotaUse::room has the result.
  void ReserveRoom(tenancy::Quota quota, std::size_t count, const std::function<void()>& then);
  void ReleaseRoom();
  [[nodiscard]] bool ReserveFilter(std::string_view text);
  void ReserveThenClaim();
  void LimitClaim(ClaimRequest& request) const;
  // Refuses the client if its claim needed room that it did not get.
  void SettleClaim(const ClaimAnswer& answer);
  void ReserveThenSubscribe(std::vector<Subscription> accepted);
  [[nodiscard]] bool LacksRoomFor(const Subscription& subscription) const;
  // After any change of its subscriptions. `codes`: of the pending SUBSCRIBE.
  void SettleSubscriptions(std::span<const mqtt::Reason> codes = {});
  [[nodiscard]] bool WaitsForRate(const mqtt::Frame& frame);

  // Enhanced authentication (client_auth.cc)
  void BeginExchange(const mqtt::Connect& connect);
  void ContinueExchange(std::span<const std::uint8_t> data);
  void ReAuthenticated(const auth::Exchange::Step& step);
  void SendAuth(mqtt::Reason reason, std::string_view data);
  [[nodiscard]] std::optional<Refusal> Unwelcome() const;
  [[nodiscard]] std::optional<Refusal> MustLeave(std::string_view user) const;
  void Claim();
  void RejectForMemory();
  void OnBridgeClaimed(const ClaimAnswer& answer);
  // Its remote broker is away. The store then delivers only QoS 0 and owed PUBRELs.
  [[nodiscard]] bool is_parked_bridge() const noexcept { return terms_.send_window == 0; }
  void BeginServing(const ClaimAnswer& answer);
  void Refuse(mqtt::Reason reason, std::string_view why, const char* rule = "");
  // Checks the newest run-time bans and users. `verified_user`: nothing before authentication, and
  // empty for an anonymous client.
  [[nodiscard]] std::optional<Refusal> FindAccountRefusal(
      std::optional<std::string_view> verified_user) const;
  // What this client is to the gate.
  [[nodiscard]] const auth::Subject& Who();
  // Gives an anonymous client a subject of its own, which knows the client identifier.
  const auth::Subject& EnterAnonymous();

  // Packets of a connected client
  void OnFrame(const mqtt::Frame& frame);
  void OnPublish(const mqtt::Frame& frame);
  void OnAck(const mqtt::Frame& frame);
  void OnPing(const mqtt::Frame& frame);
  void OnDisconnect(const mqtt::Frame& frame);
  void OnAuth(const mqtt::Frame& frame);
  void Check(const std::optional<Refusal>& refusal);

  // SUBSCRIBE and UNSUBSCRIBE (client_subscribe.cc)
  // One connection's packets take effect in their order, so these wait for its publishes.
  [[nodiscard]] bool WaitsForPublishes(const mqtt::Frame& frame) {
    return (frame.type() == mqtt::PacketType::kSubscribe ||
            frame.type() == mqtt::PacketType::kUnsubscribe) &&
           inbound_.PauseUntilIdle();
  }
  void OnSubscribe(const mqtt::Frame& frame);
  // `refusals`: empty, or for each filter what the hooks have decided.
  void Subscribe(const mqtt::Subscribe& subscribe, std::span<const mqtt::Reason> refusals);
  void AddSubscriptions(std::vector<Subscription> accepted);
  void OnUnsubscribe(const mqtt::Frame& frame);
  // `code_count`: how many filters the client sent. Hooks may have changed that number.
  void Unsubscribe(const mqtt::Unsubscribe& unsubscribe, std::size_t code_count);
  [[nodiscard]] mqtt::Reason CheckSubscription(const mqtt::Subscription& wanted);
  [[nodiscard]] mqtt::Reason SubscribeEphemeral(const Subscription& subscription);
  [[nodiscard]] mqtt::Reason UnsubscribeEphemeral(std::string_view filter);
  void FinishSubscribe(std::span<const mqtt::Reason> codes);
  void FinishUnsubscribe(std::span<const mqtt::Reason> codes);
  void ContinueReplay();
  void DeliverDuringReplay(Publication& publication, const Grant& grant);
  void StopHoldingLive();
  void FinishEphemeralSubscribe();

  // Streams and queues (client_streams.cc)
  // Checks a subscription that may name one, and limits its options.
  [[nodiscard]] mqtt::Reason PrepareStreamSubscription(const mqtt::Subscribe& packet,
                                                       Subscription& subscription);
  // Logs a refusal. `new_feeds`: of the same SUBSCRIBE.
  [[nodiscard]] std::optional<Refusal> CheckStreamTarget(const streams::Target& target,
                                                         std::string_view text, mqtt::QoS qos,
                                                         std::size_t new_feeds = 0);
  [[nodiscard]] bool MayUseStream(std::string_view text);
  // False if the SUBACK has to wait.
  [[nodiscard]] bool StartStreams(std::span<const mqtt::Reason> codes);
  void ResumeStreams(std::span<const StreamSubscription> subscriptions);
  void PumpStreams();
  [[nodiscard]] bool TakesRecords() const;

  // Only if hooks are configured (client_hooks.cc)
  void AddHookCredentials(const mqtt::Connect& connect, auth::Credentials& credentials) const;
  [[nodiscard]] std::optional<Refusal> ApplyOverrides(const auth::ConnectOverrides& overrides);
  [[nodiscard]] bool WaitsForHooks(const mqtt::Frame& frame);
  void CheckWillThenClaim();
  void OnWillDecided();
  void CheckSubscribeWithHooks(const mqtt::Subscribe& subscribe);
  void CheckUnsubscribeWithHooks(const mqtt::Unsubscribe& unsubscribe);
  void PrepareFilterEvent(const mqtt::Subscribe& subscribe);
  void PrepareFilterEvent(const mqtt::Unsubscribe& unsubscribe);
  void EmitFilterEvent(std::span<const std::uint8_t> codes);
  void EmitConnectionEvent(bool connected);

  // The end of the connection (client_end.cc)
  void ContinueEnding();
  void EndSubscriptions();
  void CountUnprocessedPublishes();

  [[nodiscard]] bool ParseMore(mqtt::Frame& frame, std::span<const std::uint8_t> bytes,
                               net::InputResult& result);
  void BreakOff(const mqtt::Malformed& error);
  void SayWhy(mqtt::Reason reason, std::string_view why);
  void WakeBy(std::uint64_t due_ms);
  void WatchUnanswered();
  void WatchPostponedClose();
  void CheckVersionDeadline(std::uint64_t now_ms);
  void WaitForAnswer();
  void AnswerCame();
  void SendToStoreThatItEnded();
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  // Rearms the timer, and returns true, if the bytes of a CONNECT are still arriving.
  [[nodiscard]] bool ExtendConnectTimeout(std::uint64_t now_ms);
  // When the client was last heard, as far as keep alive is concerned [MQTT-3.1.2-22].
  [[nodiscard]] std::uint64_t LastPacketMs() const;
  void ArmTimer(std::uint64_t now_ms);
  [[nodiscard]] bool OutOfTime(std::uint64_t now_ms);
  void LogEnd(net::CloseCause cause);

  // How the connection ends, for the store and the log.
  struct Ending {
    std::string_view why;                           // static sentence
    const char* rule = "";                          // what refused the client, if something did
    std::optional<std::uint32_t> session_expiry_s;  // that DISCONNECT asked for
    mqtt::Reason reason = mqtt::Reason::kUnspecifiedError;
    bool by_client = false;
    bool sent_disconnect = false;
  };
  Ending& EndsBecause(mqtt::Reason reason, std::string_view why, const char* rule = "");

  // What one SUBSCRIBE or UNSUBSCRIBE still has to be answered with.
  struct PendingAck {
    mqtt::PacketId packet_id = 0;
    std::vector<std::uint8_t> codes;
    std::vector<std::size_t> asked;      // places in `codes` that the store answers
    std::vector<mqtt::Reason> granted;   // the answers, while other nodes hear of the subscriptions
    std::size_t code_count = 0;          // of an UNSUBACK
    std::shared_ptr<hook::Event> event;  // with all filters; null: no hook observes it
    // New subscriptions that wait for their floor.
    std::vector<std::string> floor_filters;
    std::vector<routing::Slot> floor_slots;
    std::shared_ptr<hook::Requester> check;  // while hooks are asked
    struct Stream {
      StreamSubscription subscription;
      std::string start;  // the user property stream-offset
      std::size_t code;   // its position in `asked`
    };
    std::vector<Stream> streams;
    std::size_t new_feeds = 0;
    bool awaits_streams = false;
    std::vector<Subscription> unreserved;  // while its tenant's room is being reserved
    bool lacks_room = false;
    const char* why = nullptr;  // one of them was refused
  };
  // What a CONNECT asks for, until it is answered.
  struct PendingConnect {
    std::optional<Will> will;
    std::string user_name;  // as shown, for the log of a refusal
    std::string last_data;  // of enhanced authentication, for CONNACK
    std::shared_ptr<hook::PublishQueue> will_check;
    bool must_resume = false;  // memory is full: a new session is rejected
  };
  // Of a client that named an authentication method.
  struct Enhanced {
    std::string method;
    std::unique_ptr<auth::Exchange> exchange;  // while one goes on
  };

  Sessions& sessions_;
  net::Connection& connection_;
  net::Timer timer_;
  SharedText client_id_;
  std::unique_ptr<auth::Subject> subject_;  // null: anonymous, and nothing is restricted
  std::unique_ptr<PendingConnect> connecting_;
  std::unique_ptr<Enhanced> enhanced_;
  std::unique_ptr<PendingAck> pending_ack_;
  std::unique_ptr<EphemeralSubscriptions> subscriptions_;
  std::unique_ptr<Replay> replay_;
  std::unique_ptr<Ending> ending_;  // null until something ends the connection
  Terms terms_;
  Inbound inbound_;
  Outbound outbound_;
  std::uint32_t unfinished_since_ms_ = 0;  // the low bits of the time; see `has_unfinished_`
  std::uint32_t merge_place_ = 0;
  const std::uint32_t made_s_;    // of the loop's time: when the connection was made
  const std::uint16_t listener_;  // for Sessions::listener()
  State state_ = State::kNew;
  bool claimed_ : 1 = false;  // the store knows this connection
  bool durable_ : 1 = false;
  bool has_will_ : 1 = false;
  bool publish_will_ : 1 = true;  // until a DISCONNECT says otherwise
  bool end_sent_ : 1 = false;
  bool accepted_ : 1 = false;        // CONNACK with success was sent
  bool has_unfinished_ : 1 = false;  // a packet has begun and is not complete
};
// Most of what an idle connection costs: what few clients need is behind a pointer.
// The allocator's next size class is 320 bytes.
static_assert(sizeof(Client) == 256);

inline const Client& Inbound::owner() const noexcept {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Winvalid-offsetof"  // supported without virtual base classes
  constexpr std::size_t kOffset = offsetof(Client, inbound_);
#pragma GCC diagnostic pop
  return *reinterpret_cast<const Client*>(reinterpret_cast<const char*>(this) - kOffset);
}

inline Client& Outbound::owner() noexcept {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Winvalid-offsetof"
  constexpr std::size_t kOffset = offsetof(Client, outbound_);
#pragma GCC diagnostic pop
  return *reinterpret_cast<Client*>(reinterpret_cast<char*>(this) - kOffset);
}

inline Sessions& Inbound::sessions() const noexcept {
  return owner().sessions_;
}

inline net::Connection& Inbound::connection() const noexcept {
  return owner().connection_;
}

}  // namespace tern::session
