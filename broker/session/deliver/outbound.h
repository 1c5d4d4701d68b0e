// The deliveries to one client. Each is written at once, waits in the DeliveryQueue, or is dropped.
//
// Messages of one QoS keep their order (G4). QoS 0 needs no place in the DeliveryWindow, so it may
// pass messages that wait for one.
//
// The store numbers, limits and keeps the deliveries of a durable session. They wait here only
// while the output is full or records of streams fill the window, and QoS 0 also for its turn.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "broker/session/deliver/delivery_queue.h"
#include "broker/session/deliver/delivery_window.h"
#include "broker/session/deliver/qos0_pacer.h"
#include "broker/session/observe/client_facts.h"
#include "broker/session/observe/limit_log.h"
#include "broker/session/streams/stream_subscriptions.h"
#include "broker/session/tenant/tenant_memory.h"
#include "broker/session/topic_aliases.h"

namespace tern::session {

// How one subscriber gets a message: the merged options of the subscriptions that matched.
struct Grant {
  mqtt::QoS qos = mqtt::QoS::k0;
  bool retain = false;
  bool is_replayed = false;  // a retained message of a new subscription; even QoS 0 is not dropped
  bool is_held = false;      // a live message that waits for ReleaseHeld()
  std::span<const std::uint32_t> subscription_identifiers;
  std::optional<routing::Slot> group;  // the shared group that picked this client
};

// It exists only as Client::outbound.
class Outbound {
 public:
  // For an ephemeral session.
  void Deliver(Publication& publication, const Grant& grant);
  void DeliverDurable(const Delivery& delivery);
  // Sends PUBREL for a delivery of a durable session.
  void Release(std::uint64_t sequence);
  // PUBACK, PUBREC or PUBCOMP.
  void OnAck(const mqtt::Ack& ack);
  void OnDrained();
  // The window has room for one more.
  void OnFinished();
  // Writes queued messages for as long as there is room.
  void Pump();
  // Gives what shared groups had sent here to other members, and reports the rest as lost.
  void End();
  // Counts, logs and traces a message that the client does not get.
  void Drop(DropReason reason, const mqtt::MessageView& message, std::uint32_t publisher = 0);

  // For RetainedReplay: whether another live message may wait behind it.
  [[nodiscard]] bool CanHold(std::size_t cost) const noexcept;
  void ReleaseHeld();
  [[nodiscard]] bool WantsReplayPage() const noexcept;

  // Null unless a subscription could name a stream or queue.
  [[nodiscard]] StreamSubscriptions* streams() const noexcept {
    return state_ == nullptr ? nullptr : state_->streams.get();
  }
  [[nodiscard]] StreamSubscriptions& EditStreams();
  // Other messages go first.
  [[nodiscard]] bool HasRoomForRecord(mqtt::QoS qos) const noexcept;
  // `packet_id` and `identifier` may be 0. Returns why the client cannot have the record.
  [[nodiscard]] std::optional<DropReason> WriteRecord(const mqtt::MessageView& message,
                                                      const SharedBytes& shared_payload,
                                                      mqtt::PacketId packet_id,
                                                      std::uint32_t identifier);

  // Null until the State is needed.
  [[nodiscard]] DeliveryWindow* window() const noexcept {
    return state_ == nullptr ? nullptr : &state_->window;
  }
  // Null while nothing waits.
  [[nodiscard]] DeliveryQueue* queue() const noexcept {
    return state_ == nullptr ? nullptr : state_->queue.get();
  }
  [[nodiscard]] std::uint32_t outstanding() const noexcept {
    return state_ == nullptr ? 0 : state_->window.outstanding();
  }
  // Messages wait in front of the held ones.
  [[nodiscard]] bool has_backlog() const noexcept {
    return queue() != nullptr && queue()->size() > queue()->held();
  }
  // A message could be written at once.
  [[nodiscard]] bool HasRoom() const noexcept;
  // Of a durable session, only for QoS 0; the store queues its other messages.
  [[nodiscard]] Forecast ForecastDelivery(mqtt::QoS qos, std::string_view topic) const;
  [[nodiscard]] std::uint64_t CountDrops(DropReason reason) const noexcept;
  [[nodiscard]] const Traffic& traffic() const noexcept { return traffic_; }
  // Removes expired messages first.
  [[nodiscard]] ClientMemory MeasureMemory();

 private:
  // A client that gets only QoS 0 without aliases, and takes it at once, needs none of this.
  struct State {
    explicit State(Client& client) : window(client) {}

    DeliveryWindow window;
    std::unique_ptr<DeliveryQueue> queue;
    std::unique_ptr<OutboundAliases> aliases;
    std::unique_ptr<SubscriberDrops> drops;
    std::unique_ptr<StreamSubscriptions> streams;
    std::unique_ptr<Qos0Pacer> pacer;
    // The broker itself has filled the output since it last drained: with retained messages or
    // records, a very large message, or a grown window. More QoS 0 may then wait.
    bool expects_backlog = false;
  };

  [[nodiscard]] inline Client& owner() const noexcept;
  [[nodiscard]] State& state();
  [[nodiscard]] bool holds_qos0() const noexcept {
    return state_ != nullptr && state_->pacer != nullptr && state_->pacer->holds_qos0();
  }
  [[nodiscard]] bool MayWriteQos0() const noexcept;
  [[nodiscard]] bool MaySend() const noexcept;
  // Begins or ends a turn of QoS 1 and 2, if that is due. Requires the State.
  void PaceQos0();
  [[nodiscard]] bool CanQueueQos0(std::string_view topic) const noexcept;
  void Enqueue(Publication& publication, const Grant& grant);
  void Push(QueuedDelivery delivery, bool is_held);
  void SendQueued(const QueuedDelivery& queued);
  // Takes a place in the window, and writes the message.
  void Send(Publication& publication, const Grant& grant);
  void SendDurable(Publication& publication, std::uint64_t sequence, PublishHeader header);
  void Write(Publication& publication, const PublishHeader& header);

  std::unique_ptr<State> state_;
  Traffic traffic_;
};

}  // namespace tern::session
