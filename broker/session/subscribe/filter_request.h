// One SUBSCRIBE or UNSUBSCRIBE, until it is acknowledged. It then destroys itself.
//
// SUBACK promises every message that is published after it, on any node (G3). So it waits, in this
// order: for the hooks; for the tenant's quota; for the store (durable), or for the other nodes'
// routes and the retained floor (ephemeral); and until each reader of a stream knows its start.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "broker/mqtt/frame.h"
#include "broker/mqtt/packets.h"
#include "broker/session/store.h"
#include "broker/session/subscribe/filter_hooks.h"

namespace tern::session {

class FilterRequest {
 public:
  explicit FilterRequest(Client& client) : client_(client) {}

  void OnSubscribe(const mqtt::Frame& frame);
  // One code for each filter that the store was asked about.
  void OnSubscribed(std::span<const mqtt::Reason> codes);
  void OnRoutesKnown();
  void OnRetainedFloor(const RetainedFloor& floor);
  [[nodiscard]] bool awaits_streams() const noexcept { return awaits_streams_; }
  void SendSuback();

  void OnUnsubscribe(const mqtt::Frame& frame);
  void SendUnsuback(std::span<const mqtt::Reason> codes);

 private:
  struct Stream {
    StreamSubscription subscription;
    std::string start;     // the user property stream-offset
    std::size_t position;  // in `codes_`
  };

  // `refusals` is empty, or has the hooks' decision for each filter.
  void Subscribe(const mqtt::Subscribe& subscribe, std::span<const mqtt::Reason> refusals);
  // Checks a subscription that may name a stream or queue, and limits its options.
  [[nodiscard]] mqtt::Reason PrepareStream(const mqtt::Subscribe& packet,
                                           Subscription& subscription);
  void ReserveQuota();
  void AddAccepted();
  [[nodiscard]] mqtt::Reason AddEphemeral(const Subscription& subscription);
  void Settle(std::span<const mqtt::Reason> codes);
  void StartStreams();
  void Unsubscribe(const mqtt::Unsubscribe& unsubscribe);
  // Destroys this object.
  void Finish();

  Client& client_;
  FilterHooks hooks_{client_};
  mqtt::PacketId packet_id_ = 0;
  std::vector<mqtt::Reason> codes_;  // for each filter of the packet
  std::vector<Subscription> accepted_;
  std::vector<std::size_t> accepted_positions_;  // in `codes_`
  // The new subscriptions that wait for their floor.
  std::vector<std::string> floor_filters_;
  std::vector<routing::Slot> floor_slots_;
  std::vector<Stream> streams_;
  std::size_t new_feeds_ = 0;
  const char* why_refused_ = nullptr;
  bool lacks_room_ = false;
  bool awaits_streams_ = false;
};

}  // namespace tern::session
