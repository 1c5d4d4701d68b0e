// Publishes from one client: checks, topic aliases, QoS 1 and 2, and their answers in order.
//
// A message is checked, authorised, matched and handed over in OnPublish(), out of the read buffer,
// and answered at once when nobody has to be asked. What waits stands in `Unanswered`. QoS 2
// identifiers of an ephemeral session are kept here, those of a durable one in the store. Home: the
// connection's reactor.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "broker/auth/gate.h"
#include "broker/mqtt/frame.h"
#include "broker/mqtt/packets.h"
#include "broker/net/connection.h"
#include "broker/session/client_facts.h"
#include "broker/session/negotiation.h"
#include "broker/session/packet_id_set.h"
#include "broker/session/publisher.h"
#include "broker/session/rate_limit.h"
#include "broker/session/topic_aliases.h"
#include "broker/session/unanswered.h"

namespace tern::hook {
struct HeldPublish;
}  // namespace tern::hook

namespace tern::session {

class Client;
class Sessions;

class Inbound {
 public:
  Inbound(const Inbound&) = delete;
  Inbound& operator=(const Inbound&) = delete;

  void Begin(const Terms& terms, const ClaimAnswer& claim, std::uint8_t max_qos,
             std::uint32_t client_hash);

  // The client is a bridge of this node. It cannot make the remote broker keep to the limits that
  // CONNACK states, so it is slowed down instead of refused, and has no publish rate.
  void ServeBridge(std::uint16_t receive_maximum) { kept().bridge_window = receive_maximum; }
  // Retains and routes the broker's own message, on any topic and without an acknowledgement.
  void PublishRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload = {});

  // A PUBLISH from the client. Returns a refusal when the connection must end.
  [[nodiscard]] std::optional<Refusal> OnPublish(const mqtt::Publish& publish,
                                                 const auth::Subject& subject);
  void OnPubrel(const mqtt::Ack& ack);

  // Answers of the store.
  void OnPublished(std::uint64_t number, bool matched);
  void OnRetainedSet(std::uint64_t number, mqtt::Reason reason, const RetainedVersion& version);
  void OnReleased(mqtt::PacketId packet_id, mqtt::Reason reason);

  // Holds the client to its rate, for a PUBLISH packet of so many bytes that was taken.
  void PayFor(std::size_t publish_bytes);
  // Sessions::rates() are others now.
  void RatesChanged() {
    if (kept_ != nullptr && kept_->rate_limit != nullptr) kept_->rate_limit->RatesChanged();
  }

  // Since when the oldest publish waits for an answer, not counting the time that its payload may
  // take to be replicated. So it can be in the future.
  [[nodiscard]] std::optional<std::uint64_t> waiting_since_ms() const;
  [[nodiscard]] const Traffic& traffic() const noexcept { return traffic_; }
  // No publish waits for an answer.
  [[nodiscard]] bool idle() const noexcept {
    return unanswered() == nullptr || unanswered()->empty();
  }
  // Pauses reading until idle(). Returns false if it is idle already.
  [[nodiscard]] bool PauseUntilIdle();
  // A retained message of QoS 0 waits for its version.
  [[nodiscard]] bool awaits_version() const noexcept {
    return kept_ != nullptr && kept_->awaited_versions != 0;
  }
  // When the oldest of them has waited long enough.
  [[nodiscard]] std::optional<std::uint64_t> FindVersionDeadlineMs() const;
  // Routes them without. Later ones do not wait until the store has answered these.
  void StopAwaitingVersions();
  // Stops waiting for the store and acknowledges nothing that waits. Messages that were to be
  // routed after a retained value's commit are routed now, or counted as dropped.
  enum class Unrouted : std::uint8_t { kRoute, kDrop };
  void GiveUpAnswers(Unrouted unrouted);

  // Why a well-formed publish is not accepted.
  struct Rejection {
    mqtt::Reason reason;
    DropReason drop;
    const char* closes_because;  // not null: a client before 5.0 is disconnected
  };
  // MQTT 3 can refuse a publish for lack of room only by closing. The client would repeat it first
  // on each connection, and never acknowledge the deliveries that make room. So the close is
  // postponed, and no later publish of QoS 1 or 2 is accepted meanwhile (G4).
  struct PostponedClose {
    Rejection rejection;
    std::uint64_t since_ms;
  };
  [[nodiscard]] const PostponedClose* postponed_close() const noexcept {
    return kept_ == nullptr ? nullptr : kept_->postponed_close.get();
  }
  [[nodiscard]] std::size_t CountAliasBytes() const {
    return kept_ == nullptr ? 0 : kept_->aliases.CountBytes();
  }

  // Publishes wait for hooks (inbound_hooks.cc). idle() does not count them.
  [[nodiscard]] bool holds() const noexcept;
  // True if the packet must not overtake them. Reading is then paused until none is left.
  [[nodiscard]] bool MustWait(const mqtt::Frame& frame);
  // Carries out what the hooks have decided. Returns a refusal when the connection must end.
  [[nodiscard]] std::optional<Refusal> ReleaseDecided(const auth::Subject& subject);

 private:
  // It exists only as Client::inbound_, and uses that client's references (defined in client.h).
  friend class Client;
  Inbound() = default;
  [[nodiscard]] inline const Client& owner() const noexcept;
  [[nodiscard]] inline Sessions& sessions() const noexcept;
  [[nodiscard]] inline net::Connection& connection() const noexcept;

  struct Held;
  // What outlives a packet. Most clients need none of it: their publishes are answered at once.
  struct Kept {
    std::unique_ptr<Unanswered> unanswered;
    std::unique_ptr<RateLimit> rate_limit;  // null: nothing was limited yet
    std::unique_ptr<PostponedClose> postponed_close;
    PacketIdSet received;
    PacketIdSet unreleased;      // by earlier connections of a durable session
    PacketIdSet unstored;        // of a durable session: received, and dropped by a hook
    std::shared_ptr<Held> held;  // not shared; a unique_ptr would need the complete type
    InboundAliases aliases;
    std::uint32_t open_qos1 = 0;  // unanswered publishes of QoS 1
    std::uint32_t awaited_versions = 0;
    std::uint32_t overdue_versions = 0;  // no longer awaited, and not answered yet
    std::uint16_t bridge_window = 0;     // 0: not a bridge
    bool paused = false;
    bool awaits_idle = false;  // see PauseUntilIdle()
  };
  [[nodiscard]] Kept& kept() {
    if (kept_ == nullptr) kept_ = std::make_unique<Kept>();
    return *kept_;
  }
  [[nodiscard]] RateLimit& rate_limit();
  [[nodiscard]] bool serves_bridge() const { return kept_ != nullptr && kept_->bridge_window != 0; }
  // Null: none has ever waited.
  [[nodiscard]] Unanswered* unanswered() const noexcept {
    return kept_ == nullptr ? nullptr : kept_->unanswered.get();
  }
  [[nodiscard]] bool HasReceived(mqtt::PacketId packet_id) const {
    return kept_ != nullptr && kept_->received.Contains(packet_id);
  }
  bool ForgetReceived(mqtt::PacketId packet_id) {
    return kept_ != nullptr && kept_->received.Erase(packet_id);
  }

  [[nodiscard]] std::optional<Refusal> Check(const mqtt::Publish& publish, std::string_view& topic);
  [[nodiscard]] std::optional<Rejection> Screen(const mqtt::Publish& publish,
                                                std::string_view topic,
                                                const auth::Subject& subject);
  [[nodiscard]] Rejection ExplainDenial(std::string_view topic, const auth::Subject& subject);
  [[nodiscard]] std::optional<Refusal> Reject(const mqtt::Publish& publish, std::string_view topic,
                                              const Rejection& rejection);
  [[nodiscard]] std::optional<Refusal> RejectControlCharacter(const mqtt::Publish& publish,
                                                              std::string_view topic);
  [[nodiscard]] bool IsQos2Repeat(const mqtt::Publish& publish) const;
  void AnswerQos2Repeat(mqtt::PacketId packet_id);
  void ReceiveDurableQos2(mqtt::PacketId packet_id, const mqtt::MessageView& message,
                          const SharedBytes& shared_payload);
  void AnswerInOrder(UnansweredPublish entry);
  [[nodiscard]] mqtt::MessageView MakeMessage(const mqtt::Publish& publish, std::string_view topic);
  void Accept(const mqtt::Publish& publish, const mqtt::MessageView& message,
              const auth::Subject& subject);
  Publisher::Outcome Match(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                           std::uint64_t number, const RetainedVersion& version = {});
  // For a retained message of QoS 0. False if it is to be routed at once.
  [[nodiscard]] bool BeginAwaitingVersion();
  void MatchDeferred();
  void AnswerDone();
  void Answer(const UnansweredPublish& entry);
  void Refuse(const mqtt::Publish& publish, std::string_view topic, mqtt::Reason reason,
              DropReason drop);
  // Counts a message that is not taken, and tells whoever traces it.
  void Drop(DropReason reason, const mqtt::Publish& publish, std::string_view topic);
  void LogDenial(std::string_view topic);
  void Trace(TraceStep step, const mqtt::Publish& publish, std::string_view topic,
             std::string_view reason = {});
  // Appends the entry and returns its number.
  std::uint64_t Remember(UnansweredPublish&& entry);
  [[nodiscard]] std::uint64_t NextNumber() const;
  void LimitReading();
  // Publishes of QoS > 0 that count against the receive maximum [MQTT-3.3.4-9].
  [[nodiscard]] std::size_t open_publishes() const;
  [[nodiscard]] Origin origin() const;

  // inbound_sparkplug.cc. Does nothing for any other message.
  void RetainSparkplugBirth(mqtt::MessageView message, const SharedBytes& shared_payload);

  // inbound_hooks.cc
  [[nodiscard]] Held& held();
  [[nodiscard]] std::size_t held_open() const noexcept {
    return kept_->held == nullptr ? 0 : CountHeldOpen();
  }
  [[nodiscard]] std::size_t CountHeldOpen() const noexcept;
  [[nodiscard]] bool HeldPausesReading(std::uint16_t window) const noexcept;
  [[nodiscard]] bool MayPassHeld(const mqtt::Frame& frame) const;
  [[nodiscard]] std::optional<Refusal> OnPublishWithHooks(const mqtt::Publish& publish,
                                                          std::string_view topic,
                                                          const auth::Subject& subject);
  void Hold(const mqtt::Publish& publish, std::string_view topic,
            const std::optional<Rejection>& rejection);
  void AcceptAndReport(const mqtt::Publish& publish, const mqtt::MessageView& message,
                       const auth::Subject& subject);
  [[nodiscard]] std::optional<Refusal> Release(const hook::HeldPublish& item,
                                               const auth::Subject& subject);
  [[nodiscard]] std::optional<Refusal> RejectUnacknowledged(const mqtt::Publish& publish,
                                                            const Rejection& rejection);
  void AcknowledgeDropped(const mqtt::Publish& publish);
  void DiscardHeld();

  std::unique_ptr<Kept> kept_;
  Traffic traffic_;
  std::uint32_t client_hash_ = 0;
  mqtt::Version version_ = mqtt::Version::k311;
  std::uint8_t max_qos_ = 2;
  bool durable_ = false;
};

}  // namespace tern::session
