#include "broker/session/publish/pending_publishes.h"

#include <algorithm>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using Stage = PendingPublish::Stage;

// Reading pauses when a client's deferred messages exceed this.
constexpr std::uint64_t kDeferredBytesMax = std::uint64_t{4} << 20;
// Likewise for the payloads of unacknowledged publishes. A single one pauses nothing, so that its
// client's PINGREQs are answered meanwhile.
constexpr std::uint64_t kUnansweredBytesMax = std::uint64_t{64} << 20;
// The slowest replication that is waited for: 2 MiB a second.
constexpr std::uint64_t kTransferBytesPerMs = 2097;

bool AwaitsVersion(const PendingPublish& entry) {
  return entry.stage == Stage::kStoring && entry.message->view().qos == QoS::k0;
}

std::uint64_t GetStartMs(const PendingPublish& entry) {
  return entry.since_ns / 1'000'000 + entry.transfer_ms;
}

}  // namespace

PendingPublishes::~PendingPublishes() {
  while (!empty()) PopFront();
}

std::uint64_t PendingPublishes::Add(PendingPublish&& entry) {
  if (entry.qos == QoS::k1) ++open_qos1_;
  if (entry.message) {
    ++unrouted_;
    unrouted_bytes_ += entry.message->cost();
    if (AwaitsVersion(entry)) ++awaited_versions_;
  }
  Backpressure::Unanswered& totals = client_.sessions.backpressure().unanswered();
  ++totals.publishes;
  totals.payload_bytes += entry.payload_bytes;
  payload_bytes_ += entry.payload_bytes;
  entry.transfer_ms = static_cast<std::uint32_t>(payload_bytes_ / kTransferBytesPerMs);
  entry.since_ns = client_.sessions.reactor().now_ns();
  entries_.emplace_back(std::move(entry));
  return next_number() - 1;
}

inline void PendingPublishes::PopFront() {
  const PendingPublish& entry = entries_.front();
  if (entry.qos == QoS::k1) --open_qos1_;
  Backpressure::Unanswered& totals = client_.sessions.backpressure().unanswered();
  --totals.publishes;
  totals.payload_bytes -= entry.payload_bytes;
  payload_bytes_ -= entry.payload_bytes;
  entries_.pop_front();
  ++first_number_;
  if (next_to_route_ > 0) --next_to_route_;
}

PendingPublish* PendingPublishes::Find(std::uint64_t number) noexcept {
  return number - first_number_ < size() ? &entries_[number - first_number_] : nullptr;
}

MessageRef PendingPublishes::TakeMessage(PendingPublish& entry) noexcept {
  --unrouted_;
  unrouted_bytes_ -= entry.message->cost();
  return std::move(entry.message);
}

void PendingPublishes::OnPublished(std::uint64_t number, bool matched) {
  PendingPublish* const entry = Find(number);
  if (entry == nullptr || entry->awaited == 0) return;
  entry->matched = entry->matched || matched;
  if (--entry->awaited > 0) return;
  entry->stage = Stage::kDone;
  AcknowledgeDone();
}

void PendingPublishes::OnRetainedSet(std::uint64_t number, Reason reason,
                                     const RetainedVersion& version) {
  PendingPublish* const entry = Find(number);
  if (entry == nullptr || entry->stage != Stage::kStoring) {
    if (overdue_versions_ != 0) --overdue_versions_;
    return;
  }
  const bool is_qos0 = AwaitsVersion(*entry);
  if (is_qos0) --awaited_versions_;
  entry->version = version;
  if (reason == Reason::kServerUnavailable) {
    client_.sessions.counters().CountUnordered(UnorderedCause::kWrite);
  } else if (mqtt::IsError(reason)) {
    client_.sessions.recorder().CountDrop(client_, Direction::kFromClient, DropReason::kQuota,
                                          entry->message->view().topic);
  }
  // QoS 0 cannot be refused, so it is delivered even if it is not retained.
  if (mqtt::IsError(reason) && !is_qos0) {
    TakeMessage(*entry);
    entry->reason = reason;
    entry->stage = Stage::kDone;
  } else {
    entry->stage = Stage::kDeferred;
  }
  RouteDeferred();
}

void PendingPublishes::RouteDeferred() {
  for (; next_to_route_ < size(); ++next_to_route_) {
    PendingPublish& entry = entries_[next_to_route_];
    if (entry.stage == Stage::kStoring) break;
    if (entry.stage != Stage::kDeferred) continue;
    const MessageRef message = TakeMessage(entry);
    const Publisher::Outcome outcome =
        RoutePublish(client_, message->view(), message->shared_payload(),
                     first_number_ + next_to_route_, entry.version);
    entry.matched = outcome.matched;
    entry.awaited = entry.qos == QoS::k0 ? 0 : outcome.awaited;
    entry.durable |= entry.awaited > 0;
    entry.stage = entry.awaited == 0 ? Stage::kDone : Stage::kWaiting;
  }
  AcknowledgeDone();
}

void PendingPublishes::AcknowledgeDone() {
  Inbound& inbound = client_.inbound;
  for (; !entries_.empty() && entries_.front().stage == Stage::kDone; PopFront()) {
    if (entries_.front().qos != QoS::k0) inbound.Acknowledge(entries_.front());
  }
  if (inbound.is_paused() || client_.sessions.backpressure().ExceedsPublishBytes()) {
    inbound.LimitReading();
  }
}

void PendingPublishes::GiveUp(Unrouted unrouted) {
  for (; !entries_.empty(); PopFront()) {
    PendingPublish& entry = entries_[0];
    if (!entry.message) continue;
    const MessageRef message = TakeMessage(entry);
    if (unrouted == Unrouted::kDrop) {
      client_.sessions.recorder().CountDrop(client_, Direction::kFromClient,
                                            DropReason::kUnprocessed, message->view().topic);
      continue;
    }
    if (entry.stage == Stage::kStoring) {
      client_.sessions.counters().CountUnordered(UnorderedCause::kWrite);
    }
    RoutePublish(client_, message->view(), message->shared_payload(), first_number_, entry.version);
  }
  awaited_versions_ = 0;
}

bool PendingPublishes::IsFull(std::uint16_t window) const {
  Sessions& sessions = client_.sessions;
  // Beyond the reactor's limit each client has a window of two, so its own replies resume it.
  if (size() > 1 &&
      (payload_bytes_ > kUnansweredBytesMax || sessions.backpressure().ExceedsPublishBytes())) {
    return true;
  }
  return unrouted_bytes_ > kDeferredBytesMax ||
         (size() >= window && (client_.is_own_bridge || !MayExceedWindow()));
}

// A pause splits a burst into several reads, commits and writes, so a few clients may exceed their
// window. The limits keep one publisher below what a subscriber's growing window can take. The
// short queue of an ephemeral subscriber would still overflow sooner.
bool PendingPublishes::MayExceedWindow() const {
  constexpr std::uint16_t kClientPublishesMax = 256;
  constexpr std::uint64_t kClientBytesMax = std::uint64_t{128} << 10;
  constexpr std::uint64_t kReactorPublishesMax = 2048;
  constexpr std::uint32_t kQueueShare = 32;
  const config::Mqtt& settings = client_.sessions.settings();
  const auto fits = [](std::uint64_t used, std::uint64_t queue, std::uint64_t durable_queue) {
    return used * kQueueShare < (durable_queue == 0 ? queue : durable_queue);
  };
  return size() < std::min({kClientPublishesMax, settings.receive_maximum,
                            settings.max_grown_inflight}) &&
         payload_bytes_ < kClientBytesMax && !has_unrouted() && !feeds_ephemeral_ &&
         client_.sessions.backpressure().unanswered().publishes < kReactorPublishesMax &&
         fits(size(), settings.max_queued_messages, settings.durable_queue_messages) &&
         fits(payload_bytes_, settings.max_queued_bytes, settings.durable_queue_bytes);
}

void PendingPublishes::NoteSubscribers(std::string_view topic) {
  if (size() + 1 < client_.sessions.settings().publish_window) return;
  feeds_ephemeral_ = client_.sessions.publisher().MatchesEphemeral(topic);
}

std::uint64_t PendingPublishes::GetWaitingSinceMs() const {
  return GetStartMs(entries_.front());
}

bool PendingPublishes::MayAwaitVersion() {
  if (overdue_versions_ != 0) client_.sessions.counters().CountUnordered(UnorderedCause::kWrite);
  return overdue_versions_ == 0;
}

std::uint64_t PendingPublishes::GetVersionDeadlineMs() {
  std::uint64_t number = first_number_;
  while (const PendingPublish* entry = Find(number++)) {
    if (AwaitsVersion(*entry)) return GetStartMs(*entry) + kVersionWaitMs;
  }
  return 0;
}

void PendingPublishes::StopAwaitingVersions() {
  std::uint64_t number = first_number_;
  while (PendingPublish* entry = Find(number++)) {
    if (AwaitsVersion(*entry)) entry->stage = Stage::kDeferred;
  }
  client_.sessions.counters().CountUnordered(UnorderedCause::kWrite, awaited_versions_);
  overdue_versions_ += std::exchange(awaited_versions_, 0);
  RouteDeferred();
}

}  // namespace tern::session
