// The deliveries of QoS 1 and 2 that one client has not finished acknowledging.
//
// An ephemeral session numbers them here, and keeps no copy: it ends with its connection. Only a
// shared group's message is kept until it is acknowledged, so that another member can get it.
// A durable session's deliveries are numbered by the store, which is told of each acknowledgement.
// Records of streams and queues only count here; StreamSubscriptions has them.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/mqtt/packets.h"
#include "broker/session/deliver/inflight.h"
#include "broker/session/deliver/send_window.h"
#include "broker/session/route/publication.h"

namespace tern::session {

class Client;

class DeliveryWindow {
 public:
  explicit DeliveryWindow(Client& client);
  ~DeliveryWindow();
  DeliveryWindow(const DeliveryWindow&) = delete;
  DeliveryWindow& operator=(const DeliveryWindow&) = delete;

  [[nodiscard]] bool HasRoom() const noexcept;
  // A message waits for room.
  void OnBacklog() { size_.OnBacklog(); }
  // These return the packet identifier; 0 for QoS 0, which the store may number too.
  [[nodiscard]] mqtt::PacketId Add(Publication& publication, mqtt::QoS qos,
                                   const std::optional<routing::Slot>& group);
  [[nodiscard]] mqtt::PacketId AddDurable(std::uint64_t sequence, mqtt::QoS qos, bool duplicate);
  void CountRecords(int change);
  // The store has recorded the PUBREC of this delivery.
  void SendPubrel(std::uint64_t sequence);
  void OnAck(const mqtt::Ack& ack);

  // Packet identifiers follow from sequence numbers, so a delivery that the client has skipped
  // would stop all later ones when they come round. UINT64_MAX: there is none.
  [[nodiscard]] std::uint64_t GetSkippedDeadlineMs() const noexcept;
  void DropSkipped();
  // The connection ends.
  void PassOnOwed();

  // Of an ephemeral session; it may grow.
  [[nodiscard]] std::uint32_t size() const noexcept { return size_.size(); }
  // Without records, and with them.
  [[nodiscard]] std::uint32_t in_flight() const noexcept { return inflight_.outstanding(); }
  [[nodiscard]] std::uint32_t outstanding() const noexcept { return in_flight() + records_; }
  // The last acknowledgement, or when the wait for one began.
  [[nodiscard]] std::uint64_t progress_ms() const noexcept { return progress_ms_; }
  // The highest number of a durable delivery that was written; 0 for none.
  [[nodiscard]] std::uint64_t sent_up_to() const noexcept { return sent_up_to_; }
  [[nodiscard]] std::size_t owed() const noexcept { return owed_.size(); }
  [[nodiscard]] std::uint64_t EstimateMemory() const;

 private:
  struct Owed {
    std::uint64_t sequence;
    MessageRef message;  // empty once it is acknowledged
    routing::Slot group;
    std::uint64_t expires_at_ms;
  };

  void OnUnknownAck(const mqtt::Ack& ack);
  void OnPubrec(std::uint64_t sequence, mqtt::PacketId packet_id);
  void Finish(std::uint64_t sequence, mqtt::Reason reason);
  void ForgetOwed(std::uint64_t sequence);

  Client& client_;
  [[no_unique_address]] Inflight inflight_;
  SendWindow size_;
  std::vector<Owed> owed_;
  std::uint64_t sent_up_to_ = 0;
  std::uint64_t progress_ms_ = 0;
  std::uint32_t records_ = 0;
  bool has_more_repeats_ = false;  // Repeats have filled the window, and nothing new was sent.
};

}  // namespace tern::session
