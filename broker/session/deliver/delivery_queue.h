// The messages that wait for one client's window or output. It exists only while there are some.
//
// The last held() of them are not to be sent yet, and every other message is put in front of
// those. They are either live messages behind a retained replay, or QoS 0 that waits for its turn.
//
// Live QoS 0 has limits of its own, so it never displaces a message that was acknowledged. At a
// global client each tenant has both limits to itself, and so have the global topics (G13).
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/routing/destination.h"
#include "broker/session/deliver/delivery.h"
#include "broker/session/message.h"
#include "broker/tenancy/usage/fair_backlog.h"
#include "broker/tenancy/usage/share.h"

namespace tern::session {

struct QueuedDelivery {
  QueuedDelivery(MessageRef stored, const PublishHeader& header)
      : message(std::move(stored)),
        identifiers(header.identifiers.begin(), header.identifiers.end()),
        qos(header.qos),
        retain(header.retain),
        duplicate(header.duplicate) {}

  MessageRef message;
  std::uint64_t sequence = 0;  // from the store
  std::uint64_t expires_at_ms = UINT64_MAX;
  std::vector<std::uint32_t> identifiers;
  std::optional<routing::Slot> group;
  std::uint32_t publisher = 0;  // Origin::client_hash
  mqtt::QoS qos;
  bool retain;
  bool duplicate;
  bool is_live_qos0 = false;
  bool is_release = false;  // no message, but a PUBREL that is owed from an earlier connection
};

class DeliveryQueue {
 public:
  explicit DeliveryQueue(Client& client) : client_(client) {}
  ~DeliveryQueue();
  DeliveryQueue(const DeliveryQueue&) = delete;
  DeliveryQueue& operator=(const DeliveryQueue&) = delete;

  void Push(QueuedDelivery delivery, bool is_held);
  [[nodiscard]] QueuedDelivery Pop(std::size_t position, tenancy::Departure departure);
  // The first that is not held.
  [[nodiscard]] std::optional<std::size_t> FindLiveQos0() const;

  // These two are for all but live QoS 0. MakeRoom() drops messages by mqtt.queue_full.
  [[nodiscard]] bool IsFull(std::string_view topic, std::size_t cost) const;
  [[nodiscard]] bool MakeRoom(std::string_view topic, std::size_t cost);
  void RemoveExpired();
  // The connection ends.
  void Abandon();

  // Moves live QoS 0 to the back, and holds it. False if that would let a retained message pass
  // it, or if a replay holds messages.
  [[nodiscard]] bool HoldLiveQos0();
  // Returns whether any was held.
  [[nodiscard]] bool ReleaseHeld();

  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  [[nodiscard]] const QueuedDelivery& front() const { return entries_.front(); }
  [[nodiscard]] const QueuedDelivery& back() const { return entries_.back(); }
  [[nodiscard]] std::size_t held() const noexcept { return held_; }
  // Includes held messages that have expired or were dropped.
  [[nodiscard]] std::size_t held_bytes() const noexcept { return held_bytes_; }
  [[nodiscard]] std::size_t live_qos0() const noexcept { return live_qos0_.messages; }
  [[nodiscard]] std::uint64_t live_qos0_bytes() const noexcept { return live_qos0_.bytes; }
  // What a tenant has here, or with an empty name the rest.
  [[nodiscard]] tenancy::Amount Count(std::string_view tenant, bool is_live_qos0) const;
  [[nodiscard]] std::uint64_t EstimateMemory() const;

 private:
  void Uncount(const QueuedDelivery& delivery, tenancy::Departure departure);
  // Returns the tenant that the GlobalBacklog counts it for, if any.
  std::string_view AddToTotals(const QueuedDelivery& delivery, const tenancy::Amount& change);

  Client& client_;
  std::deque<QueuedDelivery> entries_;
  std::uint64_t bytes_ = 0;
  tenancy::Amount live_qos0_;
  std::uint64_t first_expiry_ms_ = UINT64_MAX;  // No message expires earlier.
  std::size_t held_ = 0;
  std::size_t held_bytes_ = 0;
  // Of a global client.
  tenancy::Holdings tenants_;
  tenancy::Holdings tenants_qos0_;
  tenancy::FairBacklog<std::string> backlog_;  // of an ephemeral one, without live QoS 0
};

// Whether one more live QoS 0 message may wait. `queue` may be null.
[[nodiscard]] bool HasRoomForQos0(const Client& client, const DeliveryQueue* queue,
                                  std::string_view topic, bool expects_backlog);

}  // namespace tern::session
