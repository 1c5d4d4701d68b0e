// The publishes of one client: it accepts or rejects each, and keeps their QoS 2 state.
//
// A message is checked, matched and handed over straight from the read buffer. It is acknowledged
// at once if nobody has to be asked. Otherwise it waits for hooks in HeldPublishes, and for the
// store in PendingPublishes.
//
// The QoS 2 identifiers of an ephemeral session are kept here. Those of a durable one are in the
// store, and are mirrored here so that a repeat is recognised without asking.
#pragma once

#include <cstdint>
#include <memory>
#include <span>

#include "broker/mqtt/frame.h"
#include "broker/session/observe/client_facts.h"
#include "broker/session/publish/held_publishes.h"
#include "broker/session/publish/packet_id_set.h"
#include "broker/session/publish/pending_publishes.h"
#include "broker/session/publish/rate_limit.h"
#include "broker/session/topic_aliases.h"

namespace tern::session {

// It exists only as Client::inbound.
class Inbound {
 public:
  // MQTT 3 can refuse a publish for lack of room only by closing. The client would repeat it first
  // on each connection, and never acknowledge the deliveries that make room. So the close is
  // postponed, and no later publish of QoS 1 or 2 is accepted meanwhile (G4).
  struct PostponedClose {
    Rejection rejection;
    std::uint64_t since_ms;
  };

  void OnPublish(const mqtt::Frame& frame);
  void OnPubrel(mqtt::PacketId packet_id);
  // The store has answered the PUBREL of a durable session.
  void OnReleased(mqtt::PacketId packet_id, mqtt::Reason reason);
  // Retains and routes the broker's own message, on any topic and without an acknowledgement.
  void PublishRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload = {});
  // Stops waiting for hooks and the store, and acknowledges nothing that waits.
  void GiveUp(Unrouted unrouted);
  // Pauses reading until idle(). Returns false if it is idle already.
  [[nodiscard]] bool PauseUntilIdle();
  void RestoreUnreleased(std::span<const mqtt::PacketId> packet_ids);
  // A bridge of this node cannot make the remote broker keep to the limits that CONNACK states, so
  // it is slowed down at this many unanswered publishes instead of refused.
  void SetBridgeWindow(std::uint16_t publishes) { state().bridge_window = publishes; }
  void OnRatesChanged();

  // No publish waits for the store.
  [[nodiscard]] bool idle() const noexcept { return pending() == nullptr || pending()->empty(); }
  // Publishes wait for hooks.
  [[nodiscard]] bool holds() const noexcept {
    return state_ != nullptr && state_->held != nullptr && !state_->held->empty();
  }
  // Null if no publish has ever waited.
  [[nodiscard]] PendingPublishes* pending() const noexcept {
    return state_ == nullptr ? nullptr : state_->pending.get();
  }
  [[nodiscard]] const PostponedClose* postponed_close() const noexcept {
    return state_ == nullptr ? nullptr : state_->postponed_close.get();
  }
  [[nodiscard]] const Traffic& traffic() const noexcept { return traffic_; }
  [[nodiscard]] std::size_t CountAliasBytes() const {
    return state_ == nullptr ? 0 : state_->aliases.CountBytes();
  }

  // The rest is for HeldPublishes and PendingPublishes. A topic in a `publish` is qualified.
  [[nodiscard]] HeldPublishes& held();
  [[nodiscard]] RateLimit& rate_limit();
  void Accept(const mqtt::Publish& publish, const mqtt::MessageView& message);
  // Returns a refusal if the connection must end.
  [[nodiscard]] std::optional<Refusal> Reject(const mqtt::Publish& publish,
                                              const Rejection& rejection);
  // Acknowledges a publish that is not routed, with the reason where the protocol has one.
  void AcknowledgeDropped(const mqtt::Publish& publish, mqtt::Reason reason, DropReason drop);
  void Acknowledge(const PendingPublish& entry);
  [[nodiscard]] bool IsQos2Repeat(const mqtt::Publish& publish) const;
  // Pauses or resumes reading, by how much waits.
  void LimitReading();
  [[nodiscard]] bool is_paused() const noexcept { return state_ != nullptr && state_->is_paused; }

 private:
  // Most clients need none of this: their publishes are acknowledged at once.
  struct State {
    std::unique_ptr<PendingPublishes> pending;
    std::unique_ptr<HeldPublishes> held;
    std::unique_ptr<RateLimit> rate_limit;
    std::unique_ptr<PostponedClose> postponed_close;
    PacketIdSet received;    // QoS 2, on this connection
    PacketIdSet unreleased;  // by earlier connections of a durable session
    PacketIdSet unstored;    // of a durable session: received, and dropped by a hook
    InboundAliases aliases;
    std::uint32_t unknown_releases = 0;  // unanswered PUBRELs for identifiers that were in no set
    std::uint16_t bridge_window = 0;
    bool is_paused = false;
    bool awaits_idle = false;
  };

  [[nodiscard]] inline Client& owner() const noexcept;
  [[nodiscard]] State& state() {
    if (state_ == nullptr) state_ = std::make_unique<State>();
    return *state_;
  }
  [[nodiscard]] PendingPublishes& EditPending();
  [[nodiscard]] std::optional<Refusal> Process(mqtt::Publish& publish);
  // Checks what breaks the protocol, and resolves a topic alias.
  [[nodiscard]] std::optional<Refusal> CheckPacket(mqtt::Publish& publish);
  [[nodiscard]] std::optional<Refusal> RejectControlCharacter(const mqtt::Publish& publish);
  void PostponeClose(const Rejection& rejection);
  void AcknowledgeQos2Repeat(mqtt::PacketId packet_id);
  void ReceiveDurableQos2(mqtt::PacketId packet_id, const mqtt::MessageView& message,
                          const SharedBytes& shared_payload);
  void AcknowledgeInOrder(mqtt::QoS qos, mqtt::PacketId packet_id, mqtt::Reason reason);
  // The publishes that count against the receive maximum [MQTT-3.3.4-9].
  [[nodiscard]] std::size_t CountOpen() const;

  std::unique_ptr<State> state_;
  Traffic traffic_;
};

}  // namespace tern::session
