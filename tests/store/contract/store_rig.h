// The session store alone: requests in, answers out, time by hand. No loop, no socket.
//
// The same tests run on every store: the program that links them says which one (TestedStore).
//
//   StoreRig rig;
//   const auto c = rig.Claim("c", {.expiry_s = 100});
//   rig.Subscribe(c, "a/#", QoS::k1);
//   rig.Publish("a/b", "x", QoS::k1);
//   rig.TakeDeliveries(c);
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/settings.h"
#include "broker/mqtt/frame_builder.h"
#include "broker/routing/epoch.h"
#include "broker/routing/index.h"
#include "broker/session/route/outbox.h"
#include "broker/session/route/publisher.h"
#include "tests/store/contract/tested_store.h"

namespace tern::replica {

using net::ConnectionHandle;

// What one connection was told; a copy, unlike session::Delivery.
struct Delivered {
  std::uint64_t sequence = 0;
  std::string topic;
  std::string payload;
  mqtt::QoS qos = mqtt::QoS::k0;
  bool duplicate = false;
  bool retain = false;
  bool release = false;  // PUBREL is due; nothing but the sequence counts
  std::uint32_t expiry_s = mqtt::kNoExpiry;
  std::vector<std::uint32_t> identifiers;

  bool operator==(const Delivered&) const = default;
};

class StoreRig final : public session::StoreEvents {
 public:
  explicit StoreRig(const config::Mqtt& settings = {},
                    const MakeTestedStore& make = MakeStoreUnderTest);

  struct WillAsked {
    std::string topic;
    std::uint32_t delay_s = 0;
    bool retain = false;
  };
  struct Asked {
    bool clean_start = false;
    std::uint32_t expiry_s = 0;
    std::uint32_t window = 32;
    std::optional<WillAsked> will = std::nullopt;
  };
  // A new connection that asks for the identifier.
  ConnectionHandle Claim(std::string_view client_id, const Asked& asked);
  // The connection ends; by default it had got all that it was given.
  void End(ConnectionHandle connection, bool publish_will = true,
           std::optional<std::uint32_t> expiry_s = std::nullopt,
           std::optional<std::uint64_t> sent_up_to = std::nullopt);
  mqtt::Reason Subscribe(ConnectionHandle connection, std::string_view filter, mqtt::QoS qos,
                         std::uint32_t identifier = 0, bool replays_retained = true);
  mqtt::Reason Unsubscribe(ConnectionHandle connection, std::string_view filter);
  // Somebody without a session publishes, as a reactor does it.
  void Publish(std::string_view topic, std::string_view payload, mqtt::QoS qos, bool retain = false,
               std::uint32_t expiry_s = mqtt::kNoExpiry);
  // The same, with a ticket for the answer; not settled.
  void PublishAsked(std::string_view topic, std::string_view payload, mqtt::QoS qos,
                    std::uint64_t ticket);
  // Deadlines have their moments, one after the other.
  void Pass(std::int64_t milliseconds);

  [[nodiscard]] bool claimed(ConnectionHandle connection) { return seen_[connection].claimed; }
  [[nodiscard]] const session::ClaimAnswer& answer(ConnectionHandle connection) {
    return seen_[connection].answer;
  }
  [[nodiscard]] bool session_present(ConnectionHandle connection) {
    return seen_[connection].answer.session_present;
  }
  [[nodiscard]] bool durable(ConnectionHandle connection) {
    return seen_[connection].answer.durable;
  }
  [[nodiscard]] bool taken_over(ConnectionHandle connection) { return seen_[connection].taken; }
  [[nodiscard]] bool ended(ConnectionHandle connection) { return seen_[connection].ended; }
  std::vector<Delivered> TakeDeliveries(ConnectionHandle connection) {
    store_->Settle();
    return std::exchange(seen_[connection].deliveries, {});
  }
  // All retained messages: topic, payload.
  std::map<std::string, std::string> Retained(std::string_view filter = "#");
  // What the last page of a scan had.
  std::map<std::string, std::string> TakeRetainedPage() { return std::exchange(retained_, {}); }
  // Takes and acknowledges everything there is and that follows; returns the payloads.
  std::vector<std::string> Drain(ConnectionHandle connection);

  // What is asked of it directly is done when something is taken from the rig.
  [[nodiscard]] session::Store& store() { return store_->store(); }
  [[nodiscard]] TestedStore& tested() { return *store_; }
  [[nodiscard]] const StoreCounters& store_counters() const {
    store_->Settle();
    return store_->store_counters();
  }
  [[nodiscard]] std::uint64_t Dropped(session::DropReason reason) const {
    store_->Settle();
    return counters_.dropped[static_cast<std::size_t>(reason)].Value();
  }
  [[nodiscard]] std::int64_t queued() const { return store_counters().queued.Value(); }

  // session::StoreEvents
  void OnClaimed(ConnectionHandle connection, const session::ClaimAnswer& answer) override;
  void OnTakenOver(ConnectionHandle connection) override { seen_[connection].taken = true; }
  void OnEnded(ConnectionHandle connection) override { seen_[connection].ended = true; }
  void OnSubscribed(ConnectionHandle connection, std::span<const mqtt::Reason> codes) override;
  void OnUnsubscribed(ConnectionHandle connection, std::span<const mqtt::Reason> codes) override;
  void OnPublished(session::Ticket ticket, bool matched) override;
  void OnRetainedSet(session::Ticket ticket, mqtt::Reason reason) override;
  void OnRetainedStored(session::Ticket ticket, const session::RetainedVersion& version) override {
    retained_versions[ticket.number] = version;
    OnRetainedSet(ticket, mqtt::Reason::kSuccess);
  }
  void OnQos2Released(ConnectionHandle connection, std::uint16_t packet_id,
                      mqtt::Reason reason) override;
  void OnDelivery(ConnectionHandle connection, const session::Delivery& delivery) override;
  void OnRelease(ConnectionHandle connection, std::uint64_t sequence) override;
  void OnRetainedPage(ConnectionHandle connection, std::uint32_t scan,
                      std::span<const session::MessageRef> messages,
                      const std::optional<std::string>& next) override;

  // Tickets whose messages are safe, in the order of the answers.
  std::vector<std::uint64_t> published;
  std::map<std::uint64_t, session::RetainedVersion> retained_versions;  // by ticket
  // The last answer of these kinds.
  mqtt::Reason retained_reason = mqtt::Reason::kSuccess;
  mqtt::Reason released_reason = mqtt::Reason::kSuccess;

 private:
  struct Seen {
    session::ClaimAnswer answer;
    std::vector<Delivered> deliveries;
    std::uint64_t last_sequence = 0;
    bool claimed = false;
    bool taken = false;
    bool ended = false;
  };

  const config::Mqtt settings_;
  routing::EpochDomain epochs_;
  routing::Index index_;
  session::Counters counters_;
  session::Outbox outbox_;
  mqtt::FrameBuilder frames_;
  session::Publisher publisher_;  // of the store's loop
  session::Publisher reactor_;    // of another
  std::unique_ptr<TestedStore> store_;
  std::map<ConnectionHandle, Seen> seen_;
  std::vector<mqtt::Reason> codes_;
  std::map<std::string, std::string> retained_;
  std::optional<std::string> next_page_;
  std::int64_t now_ms_ = 1000;
  std::uint32_t connections_ = 0;
};

}  // namespace tern::replica
