// Deliveries to one client: its window of unacknowledged messages, the queue in front of it, topic
// aliases, and the frames that are written to its connection.
//
// An ephemeral session is fed by Deliver() and numbers its deliveries itself; nothing is kept of
// what has been sent, since such a session ends with its connection. A durable one is fed by the
// store (Resume), which numbers, keeps and limits its deliveries; here they wait only while the
// connection's output is above its high-water mark, or QoS 0 for its turn. Home: the connection's
// reactor.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "broker/auth/gate.h"
#include "broker/mqtt/packets.h"
#include "broker/net/connection.h"
#include "broker/net/timer_wheel.h"
#include "broker/session/client_facts.h"
#include "broker/session/counters.h"
#include "broker/session/inflight.h"
#include "broker/session/limit_log.h"
#include "broker/session/message.h"
#include "broker/session/mount.h"
#include "broker/session/negotiation.h"
#include "broker/session/publication.h"
#include "broker/session/qos0_turns.h"
#include "broker/session/send_window.h"
#include "broker/session/stream_subscriptions.h"
#include "broker/session/topic_aliases.h"
#include "broker/session/trace.h"
#include "broker/tenancy/usage/fair_backlog.h"

namespace tern::session {

class Sessions;

// How one subscriber gets a message: the merged options of the subscriptions that matched.
struct Grant {
  mqtt::QoS qos = mqtt::QoS::k0;
  bool retain = false;
  // Waits in the queue even with QoS 0 (retained messages of a new subscription).
  bool patient = false;
  // A live message that waits for ReleaseHeld(); patient ones go ahead of it.
  bool held = false;
  std::span<const std::uint32_t> subscription_identifiers;
  // The shared group that picked this client.
  std::optional<routing::Slot> group;
};

class Outbound {
 public:
  Outbound(Sessions& sessions, net::Connection& connection);
  ~Outbound();
  Outbound(const Outbound&) = delete;
  Outbound& operator=(const Outbound&) = delete;

  // The CONNACK is written; deliveries may follow.
  void Begin(const Terms& terms, bool durable);

  // A message for an ephemeral session: written now, queued, or dropped by the limits.
  void Deliver(Publication& publication, const Grant& grant);
  // A delivery of a durable session.
  void Resume(const Delivery& delivery);
  // Sends PUBREL for a delivery of a durable session.
  void Release(std::uint64_t sequence);

  // The client's answers. Each returns a refusal when the client broke the protocol.
  [[nodiscard]] std::optional<Refusal> OnPuback(const mqtt::Ack& ack);
  [[nodiscard]] std::optional<Refusal> OnPubrec(const mqtt::Ack& ack);
  [[nodiscard]] std::optional<Refusal> OnPubcomp(const mqtt::Ack& ack);

  // Messages lose its prefix when they are written. Those without it are dropped.
  void SetMount(std::unique_ptr<Mount> mount) noexcept { mount_ = std::move(mount); }
  [[nodiscard]] Mount* mount() const noexcept { return mount_.get(); }
  [[nodiscard]] std::size_t GetPrefixSize(std::string_view topic) const noexcept {
    return mount_ == nullptr ? 0 : mount_->GetPrefixSize(topic);
  }
  // Whether the client's right to receive is checked before a message is written.
  void Watch(bool is_watched) noexcept { is_watched_ = is_watched; }
  // What is retained is for nobody once its publisher may not say it.
  [[nodiscard]] bool MayReceive(const mqtt::MessageView& message) {
    return (mount_ == nullptr || IsInMount(message.topic)) &&
           (!is_watched_ || AskGate(message.topic)) &&
           (message.publisher.empty() || PublisherMay(message));
  }

  // The output has room again: goes on with the queue.
  void OnDrained();

  // Whether another live message of this cost may be held back behind a replay.
  [[nodiscard]] bool CanHold(std::size_t cost) const noexcept;
  void ReleaseHeld();
  // Messages are queued in front of the held ones.
  [[nodiscard]] bool has_backlog() const noexcept { return queued() > held(); }
  // The client has taken the last page of a replay.
  [[nodiscard]] bool WantsReplayPage() const noexcept;

  // A message could be sent at once.
  [[nodiscard]] bool has_room() const noexcept {
    return (idle() || (holds_qos0() && !has_backlog())) &&
           (state_ == nullptr || outstanding() < state_->window.size()) && !connection_.congested();
  }
  [[nodiscard]] bool idle() const noexcept { return state_ == nullptr || state_->queue == nullptr; }
  // Highest number of a durable delivery that was written; 0 for none.
  [[nodiscard]] std::uint64_t sent_up_to() const noexcept {
    return state_ == nullptr ? 0 : state_->sent_up_to;
  }
  // Sent and not acknowledged; and what waits in front of that.
  [[nodiscard]] std::uint32_t outstanding() const noexcept {
    return state_ == nullptr ? 0 : state_->inflight.outstanding() + state_->records_in_flight;
  }
  [[nodiscard]] std::size_t queued() const noexcept { return idle() ? 0 : state_->queue->size(); }
  // Messages that an ephemeral session has lost to its full queue.
  [[nodiscard]] std::uint64_t dropped() const noexcept;
  // QoS 0 messages that were dropped because the client reads too slowly.
  [[nodiscard]] std::uint64_t dropped_slow() const noexcept;
  // When deliveries wait for an acknowledgement: since when none has come. Empty otherwise.
  [[nodiscard]] std::optional<std::uint64_t> waiting_since_ms() const noexcept;
  // When to give up deliveries that the client has skipped, whose packet identifiers would stop all
  // later ones. UINT64_MAX: there are none.
  [[nodiscard]] std::uint64_t GetSkippedDeadlineMs() const noexcept;
  void DropSkipped();

  // Messages that a shared group gave to this (ephemeral) client and that it has not acknowledged,
  // to be given to another member when the connection ends.
  struct Owed {
    MessageRef message;
    routing::Slot group;
  };
  [[nodiscard]] std::vector<Owed> TakeOwed();
  // The connection ends. Tells the history and traces what an ephemeral session had queued.
  void ReportLost();

  [[nodiscard]] const Traffic& traffic() const noexcept { return traffic_; }
  // Of a durable session, only for QoS 0; its other messages are the store's to queue.
  [[nodiscard]] Forecast ForecastDelivery(mqtt::QoS qos, std::string_view topic) const;
  // Removes expired messages first.
  [[nodiscard]] ClientMemory MeasureMemory();
  // Counts a message that comes to nothing, and tells whoever traces it.
  void Drop(DropReason reason, const mqtt::MessageView& message, std::uint32_t publisher = 0);

  // Records of streams and queues (outbound_streams.cc). Null: no subscription could name one.
  [[nodiscard]] StreamSubscriptions* streams() const noexcept {
    return state_ == nullptr ? nullptr : state_->streams.get();
  }
  [[nodiscard]] StreamSubscriptions& EditStreams(Client& client);
  // Other messages go first.
  [[nodiscard]] bool HasRoomForRecord(mqtt::QoS qos) const noexcept {
    return !blocked() && (qos == mqtt::QoS::k0 || (!has_backlog() && outstanding() < window_));
  }
  // `packet_id` and `identifier` may be 0. Returns why the client cannot have the record.
  [[nodiscard]] std::optional<DropReason> WriteRecord(const mqtt::MessageView& message,
                                                      const SharedBytes& shared_payload,
                                                      mqtt::PacketId packet_id,
                                                      std::uint32_t identifier);
  void FinishRecord();

 private:
  // It exists only as Client::outbound_ (defined in client.h).
  [[nodiscard]] inline Client& owner() noexcept;
  // See Fanout::PassOn().
  [[nodiscard]] bool PassOn(const MessageRef& message, routing::Slot group);

  struct Queued {
    MessageRef message;
    std::uint64_t sequence = 0;  // of a durable delivery of QoS > 0
    std::uint64_t expires_at_ms = UINT64_MAX;
    std::vector<std::uint32_t> subscription_identifiers;
    std::optional<routing::Slot> group;
    std::uint32_t publisher = 0;  // Origin::client_hash
    mqtt::QoS qos = mqtt::QoS::k0;
    bool retain = false;
    bool duplicate = false;
    bool live_qos0 = false;   // is limited separately; see CanQueueQos0()
    bool is_release = false;  // no message, but a PUBREL that is owed from an earlier connection
  };
  struct Queue : std::deque<Queued> {
    // Of a global client.
    tenancy::Holdings tenants;
    tenancy::Holdings tenants_qos0;
    tenancy::FairBacklog<std::string> backlog;  // of an ephemeral one, without live QoS 0
  };
  struct InflightOwed {
    std::uint64_t sequence;
    Owed owed;  // without a message once it is acknowledged
    std::uint64_t expires_at_ms;
  };
  // Of a global client that gets QoS 0 while its window is busy.
  struct Pacer final : net::TimerOwner {
    explicit Pacer(Outbound& owner) : outbound(owner) {}
    void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

    Outbound& outbound;
    Qos0Turns turns;
    net::Timer timer{*this};
  };
  // What a client does not need that is sent QoS 0 only and takes it at once.
  struct State {
    State(PacketIdRange range, std::uint16_t initial_window)
        : inflight(range), window(initial_window) {}

    [[no_unique_address]] Inflight inflight;
    SendWindow window;             // of an ephemeral session
    std::unique_ptr<Queue> queue;  // null while nothing waits
    std::vector<InflightOwed> owed;
    std::unique_ptr<SubscriberDrops> drops;
    std::unique_ptr<StreamSubscriptions> streams;
    std::unique_ptr<Pacer> pacer;
    std::uint64_t queued_bytes = 0;
    std::uint64_t sent_up_to = 0;
    std::uint64_t progress_ms = 0;
    std::uint64_t first_expiry_ms = UINT64_MAX;  // no queued message expires earlier
    std::uint32_t held = 0;                      // messages at the back of the queue
    std::uint32_t held_bytes = 0;
    std::uint32_t waiting_qos0 = 0;  // messages with live_qos0
    std::uint32_t waiting_qos0_bytes = 0;
    std::uint32_t records_in_flight = 0;
    // Retained messages, one above the high water mark, or more than the initial window were sent
    // since the output last drained.
    bool replay_backlog = false;
  };

  [[nodiscard]] State& state() {
    if (state_ == nullptr) [[unlikely]]
      state_ = std::make_unique<State>(durable_ ? kQueueNumbered : kConnectionNumbered, window_);
    return *state_;
  }
  // Nothing is to be written: the output is full, or it has ended and the client is only heard.
  [[nodiscard]] bool blocked() const noexcept {
    return connection_.congested() || connection_.output_ended();
  }
  [[nodiscard]] std::size_t held() const noexcept { return state_ == nullptr ? 0 : state_->held; }
  [[nodiscard]] bool qos0_waits() const noexcept {
    return state_ != nullptr && state_->waiting_qos0 > 0;
  }
  // It is among the held messages, which QoS 1 and 2 pass (outbound_tenants.cc).
  [[nodiscard]] bool holds_qos0() const noexcept {
    return state_ != nullptr && state_->pacer != nullptr && state_->pacer->turns.holds_qos0();
  }
  // Begins or ends a turn of QoS 1 and 2, if that is due. Requires the State.
  void PaceQos0();
  [[nodiscard]] bool HoldWaitingQos0();
  // Before a retained value, which must not pass older ones, or the hold of a replay.
  void ReleaseQos0();
  [[nodiscard]] bool CanQueueQos0(std::string_view topic) const noexcept;
  [[nodiscard]] std::optional<std::size_t> FindWaitingQos0() const;
  void NoteReplayBacklog();
  void Pump();
  [[nodiscard]] DropReason WhyQos0IsDropped() const noexcept;
  [[nodiscard]] bool WindowHasRoom() const noexcept;
  [[nodiscard]] std::optional<std::uint64_t> FindInflight(mqtt::PacketId packet_id) const noexcept;
  [[nodiscard]] bool IsInMount(std::string_view topic);
  [[nodiscard]] bool AskGate(std::string_view topic);
  [[nodiscard]] bool PublisherMay(const mqtt::MessageView& message);
  [[nodiscard]] bool Fits(Publication& publication, mqtt::QoS qos,
                          std::span<const std::uint32_t> identifiers);
  void Send(Publication& publication, mqtt::QoS qos, bool retain,
            std::span<const std::uint32_t> identifiers, const std::optional<routing::Slot>& group);
  void WriteRelease(std::uint64_t sequence);
  void SendQueued(Queued& queued);
  void WriteDurable(Publication& publication, std::uint64_t sequence, mqtt::QoS qos, bool duplicate,
                    bool retain, std::span<const std::uint32_t> identifiers);
  void Write(Publication& publication, mqtt::QoS qos, bool duplicate, bool retain,
             mqtt::PacketId packet_id, std::span<const std::uint32_t> identifiers);
  void Enqueue(Publication& publication, const Grant& grant);
  // Held messages stay behind one that is not.
  void Push(Queued queued, bool is_held = false);
  Queued Pop(std::size_t position, tenancy::Departure departure);
  void Uncount(const Queued& queued, tenancy::Departure departure);
  [[nodiscard]] bool IsQueueFull(std::string_view payer, std::size_t cost) const;
  [[nodiscard]] bool MakeRoom(std::string_view topic, std::size_t cost);
  // The topic's tenant, if the client is global (outbound_tenants.cc). Each payer has the queue's
  // limits to itself, and so has the empty one.
  [[nodiscard]] std::string_view FindPayer(std::string_view topic) const;
  [[nodiscard]] tenancy::Amount CountQueued(std::string_view payer, bool is_live_qos0) const;
  // These require the queue.
  void Charge(const Queued& queued);
  void Credit(const Queued& queued, tenancy::Departure departure);
  // Returns the tenant that the GlobalBacklog counts it for, if any.
  std::string_view CountForTenant(const Queued& queued, const tenancy::Amount& change);
  void RemoveExpired();
  void ForgetOwed(std::uint64_t sequence);
  void Finish(std::uint64_t sequence, mqtt::Reason reason);
  void Trace(TraceStep step, const Queued& queued, std::string_view reason = {});

  Sessions& sessions_;
  net::Connection& connection_;
  std::unique_ptr<State> state_;  // null until a delivery is numbered or has to wait
  std::unique_ptr<Mount> mount_;
  std::unique_ptr<OutboundAliases> aliases_;
  Traffic traffic_;
  std::uint32_t max_packet_size_ = 0;
  std::uint16_t window_ = 0;  // initial; records of streams and queues never get more
  mqtt::Version version_ = mqtt::Version::k311;
  bool durable_ : 1 = false;
  bool window_grows_ : 1 = false;
  bool has_more_repeats_ : 1 = false;  // repeats have filled the window, and nothing new was sent
  bool is_own_bridge_ : 1 = false;
  bool is_watched_ : 1 = false;
};

}  // namespace tern::session
