#include "tests/model/delivery_queue.h"

#include <algorithm>
#include <utility>

#include "broker/session/deliver/inflight.h"

namespace tern::replica {

using State = QueueEntry::State;

DeliveryQueue::Pushed DeliveryQueue::Push(QueueEntry entry, const QueueLimits& limits) {
  const std::uint64_t cost = entry.message->cost();
  Pushed result{true, 0};
  // One message may be larger than the byte limit: it must be able to reach a client that is there.
  while (unsent_ >= limits.messages || (unsent_ > 0 && unsent_bytes_ + cost > limits.bytes)) {
    if (limits.when_full == config::QueueFull::kRejectNewest || !DropOldestUnsent()) {
      result.queued = false;
      return result;
    }
    ++result.dropped;
  }
  entry.sequence = next_sequence_++;
  entry.state = State::kQueued;
  unsent_bytes_ += cost;
  ++unsent_;
  entries_.push_back(std::move(entry));
  return result;
}

void DeliveryQueue::Rewind() {
  cursor_ = entries_.empty() ? next_sequence_ : entries_.front().sequence;
  in_flight_ = 0;
}

std::optional<DeliveryQueue::Step> DeliveryQueue::Next(std::int64_t now_ms, std::uint32_t window,
                                                       std::uint64_t& expired) {
  auto at = Find(cursor_);
  while (at != entries_.end() && at->state == State::kQueued && at->expires_at_ms <= now_ms) {
    Forget(*at);
    at = entries_.erase(at);
    ++expired;
  }
  if (at == entries_.end()) return std::nullopt;

  // Owed PUBRELs go out whatever the window: they carry no message [MQTT-3.3.4-7].
  const bool release = at->state == State::kReceived;
  const bool fits =
      in_flight_ == 0 || at->sequence - entries_.front().sequence < session::kQueueNumbered.count;
  if (!release && (in_flight_ >= window || !fits)) return std::nullopt;

  const bool duplicate = at->sequence < resend_below_;
  if (at->state == State::kQueued) {
    Forget(*at);
    at->state = State::kSent;
  }
  ++in_flight_;
  cursor_ = at->sequence + 1;
  return Step{&*at, release, duplicate};
}

bool DeliveryQueue::Finish(std::uint64_t sequence) {
  const auto at = Find(sequence);
  if (at == entries_.end() || at->sequence != sequence || sequence >= cursor_) return false;
  --in_flight_;
  entries_.erase(at);
  return true;
}

bool DeliveryQueue::Receive(std::uint64_t sequence) {
  const auto at = Find(sequence);
  if (at == entries_.end() || at->sequence != sequence || sequence >= cursor_) return false;
  at->state = State::kReceived;
  at->message = {};
  at->subscription_identifiers = {};
  return true;
}

void DeliveryQueue::EndConnection(std::uint64_t sent_up_to) {
  if (in_flight_ > 0) {
    const std::uint64_t first = entries_.front().sequence;
    stuck_connections_ = std::exchange(stuck_at_, first) == first ? stuck_connections_ + 1 : 1;
  }
  // What was handed over but never written counts as unsent again: no DUP, and it may expire.
  for (auto& entry : entries_) {
    if (entry.sequence > sent_up_to && entry.sequence >= resend_below_ &&
        entry.state == State::kSent) {
      entry.state = State::kQueued;
      ++unsent_;
      unsent_bytes_ += entry.message->cost();
    }
  }
  resend_below_ = std::max(resend_below_, std::min(sent_up_to + 1, cursor_));
  in_flight_ = 0;
}

std::uint64_t DeliveryQueue::Expire(std::int64_t now_ms) {
  const std::size_t before = entries_.size();
  std::erase_if(entries_, [&](const QueueEntry& entry) {
    const bool over = entry.state == State::kQueued && entry.expires_at_ms <= now_ms;
    if (over) Forget(entry);
    return over;
  });
  return before - entries_.size();
}

DeliveryQueue::Iterator DeliveryQueue::Find(std::uint64_t sequence) {
  return std::lower_bound(
      entries_.begin(), entries_.end(), sequence,
      [](const QueueEntry& entry, std::uint64_t wanted) { return entry.sequence < wanted; });
}

void DeliveryQueue::Forget(const QueueEntry& entry) {
  --unsent_;
  unsent_bytes_ -= entry.message->cost();
}

bool DeliveryQueue::DropOldestUnsent() {
  const auto at = std::find_if(entries_.begin(), entries_.end(), [](const QueueEntry& entry) {
    return entry.state == State::kQueued;
  });
  if (at == entries_.end()) return false;
  Forget(*at);
  entries_.erase(at);
  return true;
}

}  // namespace tern::replica
