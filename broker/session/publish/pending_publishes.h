// The publishes of one client that wait for the store, or behind one that does.
//
// They are routed and acknowledged in the order of their packets (G4). A retained publish is routed
// only when its value is stored, so a subscriber that comes meanwhile gets either the stored value
// or the live message (G7). With QoS 0 it waits only for its version, and not for long: the store
// must not stop live traffic.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/session/publish/unanswered.h"

namespace tern::session {

class Client;

// What becomes of messages that still wait to be routed when their connection ends.
enum class Unrouted : std::uint8_t { kRoute, kDrop };

class PendingPublishes {
 public:
  explicit PendingPublishes(Client& client);

  // Returns the entry's number, which the store's replies carry.
  std::uint64_t Add(UnansweredPublish&& entry);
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
  [[nodiscard]] bool has_unmatched() const noexcept { return entries_.unmatched(); }
  [[nodiscard]] std::uint64_t next_number() const noexcept { return entries_.next_number(); }
  // Of the oldest, without the time that its payload may take to be replicated. So it can be in the
  // future.
  [[nodiscard]] std::uint64_t GetWaitingSinceMs() const;

 private:
  void RouteDeferred();
  void AcknowledgeDone();

  Client& client_;
  Unanswered entries_;
  std::uint32_t open_qos1_ = 0;
  std::uint32_t awaited_versions_ = 0;
  std::uint32_t overdue_versions_ = 0;  // no longer awaited, and without a reply yet
};

}  // namespace tern::session
