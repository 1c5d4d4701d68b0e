#include "broker/session/publish/pending_publishes.h"

#include <algorithm>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using Stage = UnansweredPublish::State;

// Reading pauses when a client's deferred messages exceed this.
constexpr std::uint64_t kDeferredBytesMax = std::uint64_t{4} << 20;
// Likewise for the payloads of unacknowledged publishes. A single one pauses nothing, so that its
// client's PINGREQs are answered meanwhile.
constexpr std::uint64_t kUnansweredBytesMax = std::uint64_t{64} << 20;

bool AwaitsVersion(const UnansweredPublish& entry) {
  return entry.state == Stage::kStoring && entry.message->view().qos == QoS::k0;
}

std::uint64_t GetStartMs(const UnansweredPublish& entry) {
  return entry.since_ns / 1'000'000 + entry.transfer_ms;
}

// A pause splits a burst into several reads, commits and writes, so a few clients may exceed their
// window. The limits keep one publisher below what a subscriber's growing window can take. The
// short queue of an ephemeral subscriber would still overflow sooner.
bool MayExceedWindow(const Unanswered& waiting, Sessions& sessions) {
  constexpr std::uint16_t kClientPublishesMax = 256;
  constexpr std::uint64_t kClientBytesMax = std::uint64_t{128} << 10;
  constexpr std::uint64_t kReactorPublishesMax = 2048;
  constexpr std::uint32_t kQueueShare = 32;
  const config::Mqtt& settings = sessions.settings();
  const auto fits = [](std::uint64_t used, std::uint64_t queue, std::uint64_t durable_queue) {
    return used * kQueueShare < (durable_queue == 0 ? queue : durable_queue);
  };
  return waiting.size() < std::min({kClientPublishesMax, settings.receive_maximum,
                                    settings.max_grown_inflight}) &&
         waiting.payload_bytes() < kClientBytesMax && !waiting.unmatched() &&
         !waiting.feeds_ephemeral() &&
         sessions.backpressure().unanswered().publishes < kReactorPublishesMax &&
         fits(waiting.size(), settings.max_queued_messages, settings.durable_queue_messages) &&
         fits(waiting.payload_bytes(), settings.max_queued_bytes, settings.durable_queue_bytes);
}

}  // namespace

PendingPublishes::PendingPublishes(Client& client)
    : client_(client), entries_(client.sessions.backpressure().unanswered()) {}

std::uint64_t PendingPublishes::Add(UnansweredPublish&& entry) {
  const std::uint64_t number = entries_.next_number();
  if (entry.qos == QoS::k1) ++open_qos1_;
  if (AwaitsVersion(entry)) ++awaited_versions_;
  entry.since_ns = client_.sessions.reactor().now_ns();
  entries_.Push(std::move(entry));
  return number;
}

void PendingPublishes::OnPublished(std::uint64_t number, bool matched) {
  UnansweredPublish* const entry = entries_.Find(number);
  if (entry == nullptr || entry->awaited == 0) return;
  entry->matched = entry->matched || matched;
  if (--entry->awaited > 0) return;
  entry->state = Stage::kDone;
  AcknowledgeDone();
}

void PendingPublishes::OnRetainedSet(std::uint64_t number, Reason reason,
                                     const RetainedVersion& version) {
  UnansweredPublish* const entry = entries_.Find(number);
  if (entry == nullptr || entry->state != Stage::kStoring) {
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
    entries_.TakeMessage(*entry);
    entry->reason = reason;
    entry->state = Stage::kDone;
  } else {
    entry->state = Stage::kDeferred;
  }
  RouteDeferred();
}

void PendingPublishes::RouteDeferred() {
  std::uint64_t number = 0;
  while (UnansweredPublish* entry = entries_.NextToMatch(number)) {
    const MessageRef message = entries_.TakeMessage(*entry);
    const Publisher::Outcome outcome =
        RoutePublish(client_, message->view(), message->shared_payload(), number, entry->version);
    entry->matched = outcome.matched;
    entry->awaited = entry->qos == QoS::k0 ? 0 : outcome.awaited;
    entry->durable |= entry->awaited > 0;
    entry->state = entry->awaited == 0 ? Stage::kDone : Stage::kWaiting;
  }
  AcknowledgeDone();
}

void PendingPublishes::AcknowledgeDone() {
  Inbound& inbound = client_.inbound;
  for (; !entries_.empty() && entries_.front().state == Stage::kDone; entries_.PopFront()) {
    const UnansweredPublish& entry = entries_.front();
    if (entry.qos == QoS::k1) --open_qos1_;
    if (entry.qos != QoS::k0) inbound.Acknowledge(entry);
  }
  if (inbound.is_paused() || client_.sessions.backpressure().ExceedsPublishBytes()) {
    inbound.LimitReading();
  }
}

void PendingPublishes::GiveUp(Unrouted unrouted) {
  for (; !entries_.empty(); entries_.PopFront()) {
    const std::uint64_t number = entries_.next_number() - entries_.size();
    UnansweredPublish& entry = *entries_.Find(number);
    if (!entry.message) continue;
    const MessageRef message = entries_.TakeMessage(entry);
    if (unrouted == Unrouted::kDrop) {
      client_.sessions.recorder().CountDrop(client_, Direction::kFromClient,
                                            DropReason::kUnprocessed, message->view().topic);
      continue;
    }
    if (entry.state == Stage::kStoring) {
      client_.sessions.counters().CountUnordered(UnorderedCause::kWrite);
    }
    RoutePublish(client_, message->view(), message->shared_payload(), number, entry.version);
  }
  open_qos1_ = awaited_versions_ = 0;
}

bool PendingPublishes::IsFull(std::uint16_t window) const {
  Sessions& sessions = client_.sessions;
  // Beyond the reactor's limit each client has a window of two, so its own replies resume it.
  if (size() > 1 && (entries_.payload_bytes() > kUnansweredBytesMax ||
                     sessions.backpressure().ExceedsPublishBytes())) {
    return true;
  }
  return entries_.deferred_bytes() > kDeferredBytesMax ||
         (size() >= window && (client_.is_own_bridge || !MayExceedWindow(entries_, sessions)));
}

void PendingPublishes::NoteSubscribers(std::string_view topic) {
  if (size() + 1 < client_.sessions.settings().publish_window) return;
  entries_.set_feeds_ephemeral(client_.sessions.publisher().MatchesEphemeral(topic));
}

std::uint64_t PendingPublishes::GetWaitingSinceMs() const {
  return GetStartMs(entries_.front());
}

bool PendingPublishes::MayAwaitVersion() {
  if (overdue_versions_ != 0) client_.sessions.counters().CountUnordered(UnorderedCause::kWrite);
  return overdue_versions_ == 0;
}

std::uint64_t PendingPublishes::GetVersionDeadlineMs() {
  std::uint64_t number = entries_.next_number() - entries_.size();
  while (const UnansweredPublish* entry = entries_.Find(number++)) {
    if (AwaitsVersion(*entry)) return GetStartMs(*entry) + kVersionWaitMs;
  }
  return 0;
}

void PendingPublishes::StopAwaitingVersions() {
  std::uint64_t number = entries_.next_number() - entries_.size();
  while (UnansweredPublish* entry = entries_.Find(number++)) {
    if (AwaitsVersion(*entry)) entry->state = Stage::kDeferred;
  }
  client_.sessions.counters().CountUnordered(UnorderedCause::kWrite, awaited_versions_);
  overdue_versions_ += std::exchange(awaited_versions_, 0);
  RouteDeferred();
}

}  // namespace tern::session
