// The publishes of one client that wait for the store, or behind one that does.
//
// They are routed and acknowledged in the order of their packets (G4) [MQTT-4.6.0-2]. A retained
// publish is routed only when its value is stored, so a subscriber that comes meanwhile gets either
// the stored value or the live message (G7). With QoS 0 it waits only for its version, and not for
// long: the store must not stop live traffic.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/mqtt/protocol.h"
#include "broker/session/message.h"
#include "broker/session/retained_version.h"
#include "storage/base/block_queue.h"

namespace tern::session {

class Client;

// What becomes of messages that still wait to be routed when their connection ends.
enum class Unrouted : std::uint8_t { kRoute, kDrop };

struct PendingPublish {
  enum class Stage : std::uint8_t {
    kStoring,   // Its retained value is on its way to the store.
    kDeferred,  // It is routed as soon as no earlier one is storing.
    kWaiting,   // for `awaited` replies
    kDone,      // It is acknowledged as soon as the earlier ones are.
  };

  Stage stage = Stage::kWaiting;
  mqtt::QoS qos = mqtt::QoS::k0;
  mqtt::PacketId packet_id = 0;
  mqtt::Reason reason = mqtt::Reason::kSuccess;
  bool matched = false;
  bool durable = false;  // It has needed a reply.
  std::uint32_t awaited = 0;
  std::uint32_t payload_bytes = 0;
  std::uint32_t transfer_ms = 0;  // allowed for its payload and those before it
  std::uint64_t since_ns = 0;     // 0: of this turn
  MessageRef message;             // until it is routed
  RetainedVersion version;        // once it is stored
};

class PendingPublishes {
 public:
  explicit PendingPublishes(Client& client) : client_(client) {}
  ~PendingPublishes();
  PendingPublishes(const PendingPublishes&) = delete;
  PendingPublishes& operator=(const PendingPublishes&) = delete;

  // Returns the entry's number, which the store's replies carry.
  std::uint64_t Add(PendingPublish&& entry);
  void OnPublished(std::uint64_t number, bool matched);
  void OnRetainedSet(std::uint64_t number, mqtt::Reason reason, const RetainedVersion& version);
  void GiveUp(Unrouted unrouted);

  // Whether reading must pause.
  [[nodiscard]] bool IsFull(std::uint16_t window) const;
  // For IsFull(): before each publish, notes what kind of subscribers its topic has.
  void NoteSubscribers(std::string_view topic);

  // For a retained message of QoS 0. False while the store is overdue with earlier ones.
  [[nodiscard]] bool MayAwaitVersion();
  [[nodiscard]] bool awaits_version() const noexcept { return awaited_versions_ != 0; }
  // These two require awaits_version().
  [[nodiscard]] std::uint64_t GetVersionDeadlineMs();
  void StopAwaitingVersions();

  [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  [[nodiscard]] std::uint32_t open_qos1() const noexcept { return open_qos1_; }
  [[nodiscard]] bool has_unrouted() const noexcept { return unrouted_ != 0; }
  [[nodiscard]] std::uint64_t next_number() const noexcept { return first_number_ + size(); }
  // Of the oldest, without the time that its payload may take to be replicated. So it can be in the
  // future.
  [[nodiscard]] std::uint64_t GetWaitingSinceMs() const;

 private:
  // Null if it has been acknowledged.
  [[nodiscard]] PendingPublish* Find(std::uint64_t number) noexcept;
  MessageRef TakeMessage(PendingPublish& entry) noexcept;
  void PopFront();
  [[nodiscard]] bool MayExceedWindow() const;
  void RouteDeferred();
  void AcknowledgeDone();

  Client& client_;
  BlockQueue<PendingPublish, 8> entries_;
  std::uint64_t first_number_ = 1;
  std::size_t next_to_route_ = 0;  // No entry before it is deferred.
  std::uint64_t payload_bytes_ = 0;
  std::uint64_t unrouted_bytes_ = 0;
  std::uint32_t unrouted_ = 0;
  std::uint32_t open_qos1_ = 0;
  std::uint32_t awaited_versions_ = 0;
  std::uint32_t overdue_versions_ = 0;  // no longer awaited, and without a reply yet
  bool feeds_ephemeral_ = false;  // The last publish that filled the window had such a subscriber.
};

}  // namespace tern::session
