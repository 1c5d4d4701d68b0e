#include "broker/store/state/session_queue.h"

#include <algorithm>
#include <utility>

#include "broker/session/deliver/expiry_sweep.h"

namespace tern::replica {

SessionQueue::Pushed SessionQueue::Push(QueuedMessage&& message, const QueueLimits& limits,
                                        std::size_t in_flight_max,
                                        const std::optional<std::uint64_t>& now_ms) {
  message.cost = static_cast<std::uint32_t>(MessageCost(message.message->view()));
  if (message.body != 0) message.cost += young_.bodies.GetSize(message.body);
  const auto is_full = [&] { return IsFull(limits, message.cost, message.payer); };
  Pushed result{0, 0, 0};
  if (is_full() && now_ms) {
    result.expired =
        RemoveExpired(session::GetSweepCutoffMs(*now_ms, messages_.size()), in_flight_max);
  }
  while (is_full()) {
    if (limits.when_full == config::QueueFull::kRejectNewest ||
        !DropOldest(in_flight_max, message.payer, result.last_dropped)) {
      result.last_dropped = message.message;
      return result;
    }
    ++result.dropped;
  }
  message.sequence = ++last_sequence_;
  waiting_bytes_ += message.cost;
  ++waiting_;
  ++young_.totals.queued;
  Charge(message);
  if (message.expires_at_ms != kNeverMs) {
    ++young_.totals.expiring;
    first_expiry_ms_ = std::min(first_expiry_ms_, message.expires_at_ms);
  }
  young_.totals.queued_bytes += message.memory_cost();
  young_.Add(message.memory_cost());
  if (message.body != 0) young_.bodies.AddReference(message.body);
  messages_.Append(std::move(message));
  result.sequence = last_sequence_;
  return result;
}

bool SessionQueue::IsFull(const QueueLimits& limits, std::uint64_t cost,
                          TenantCounts::Slot payer) const {
  const auto fills = [&](std::uint64_t messages, std::uint64_t bytes) {
    return messages >= limits.messages || (messages > 0 && bytes + cost > limits.bytes);
  };
  if (!fills(waiting_, waiting_bytes_)) return false;
  // These include the copies in flight.
  const tenancy::Amount copies = young_.tenants.GetCopies(*this, payer);
  if (payer != 0) return fills(copies.messages, copies.bytes);
  return fills(waiting_ - std::min<std::uint64_t>(waiting_, copies.messages),
               waiting_bytes_ - std::min<std::uint64_t>(waiting_bytes_, copies.bytes));
}

std::uint64_t SessionQueue::RemoveExpired(std::uint64_t cutoff_ms, std::size_t in_flight_max) {
  const std::size_t before = messages_.size();
  if (in_flight_max >= before || (in_flight_max >= swept_from_ && cutoff_ms < first_expiry_ms_)) {
    return 0;
  }
  swept_from_ = static_cast<std::uint32_t>(in_flight_max);
  first_expiry_ms_ = kNeverMs;
  messages_.RemoveIf(in_flight_max, [&](QueuedMessage& message) {
    if (!Waits(message)) return false;
    if (message.expires_at_ms > cutoff_ms) {
      first_expiry_ms_ = std::min(first_expiry_ms_, message.expires_at_ms);
      return false;
    }
    Release(message, tenancy::Departure::kDropped);
    return true;
  });
  return before - messages_.size();
}

bool SessionQueue::Finish(std::uint64_t sequence) {
  QueuedMessage* const message = messages_.Edit(sequence);
  if (message == nullptr) return false;
  Remove(*message, tenancy::Departure::kServed);
  return true;
}

bool SessionQueue::Receive(std::uint64_t sequence) {
  QueuedMessage* const message = messages_.Edit(sequence);
  if (message == nullptr || message->received || message->qos != mqtt::QoS::k2) return false;
  constexpr std::ptrdiff_t kAhead = 6;
  if (&messages_.unpacked().front().back() - message >= kAhead) {
    message[kAhead].message.PrefetchRelease();
  }
  Uncount(*message);
  Forget(*message);
  message->received = true;
  return true;
}

bool SessionQueue::Expire(std::uint64_t sequence, std::uint64_t now_ms) {
  QueuedMessage* const message = messages_.Edit(sequence);
  if (message == nullptr || !Waits(*message) || message->expires_at_ms > now_ms) return false;
  Remove(*message, tenancy::Departure::kDropped);
  return true;
}

void SessionQueue::EndConnection(std::uint64_t sent_up_to) {
  const std::uint64_t end = std::max(sent_up_to_, std::min(sent_up_to, last_sequence_));
  if (end == sent_up_to_) return;
  for (auto at = messages_.LowerBound(sent_up_to_ + 1); at && at->sequence <= end; ++at) {
    Uncount(*at);
  }
  sent_up_to_ = end;
}

void SessionQueue::EndUnknown(std::size_t at_most) {
  if (messages_.empty() || at_most == 0) return;
  EndConnection(messages_.At(std::min(at_most, messages_.size()) - 1)->sequence);
}

MessageList::Iterator SessionQueue::Find(std::uint64_t sequence) const {
  MessageList::Iterator at = messages_.LowerBound(sequence);
  return at && at->sequence == sequence ? at : MessageList::Iterator();
}

void SessionQueue::AddTo(StateHash& hash) const {
  hash.Add(last_sequence_);
  hash.Add(sent_up_to_);
  if (dropped_ != 0) hash.Add(dropped_);
  hash.Add(messages_.size());
  for (const QueuedMessage& message : messages_) {
    hash.Add(message.sequence);
    hash.Add(message.expires_at_ms);
    hash.Add(message.cost);
    hash.Add(static_cast<std::uint8_t>(message.qos));
    hash.Add(static_cast<std::uint8_t>(message.retain));
    hash.Add(static_cast<std::uint8_t>(message.received));
    hash.Add(static_cast<std::uint8_t>(message.grouped));
    if (message.body != 0) hash.Add(message.body);
    if (message.payer != 0) hash.Add(young_.tenants.GetName(message.payer));
    if (!hash.with_texts() || !message.message) continue;
    hash.Add(message.group());
    for (const std::uint32_t identifier : message.identifiers()) hash.Add(identifier);
    AddMessage(hash, message.message->view());
  }
}

void SessionQueue::Remove(QueuedMessage& message, tenancy::Departure departure) {
  Release(message, departure);
  messages_.Remove(message);
}

void SessionQueue::Release(QueuedMessage& message, tenancy::Departure departure) {
  Uncount(message);
  Forget(message);
  --young_.totals.queued;
  Credit(message, departure);
  if (message.expires_at_ms != kNeverMs) --young_.totals.expiring;
}

void SessionQueue::Forget(QueuedMessage& message) {
  if (message.sequence <= given_up_to_) {
    gone_.push_back(message.sequence);
    young_.Add(sizeof(message.sequence));
  } else if (!message.received) {
    young_.Sub(message.memory_cost());
  }
  if (message.message) young_.totals.queued_bytes -= message.memory_cost();
  if (message.body != 0) young_.bodies.DropReference(std::exchange(message.body, 0));
  message.message = {};
  message.details.reset();
}

void SessionQueue::Uncount(const QueuedMessage& message) {
  if (!Waits(message)) return;
  --waiting_;
  waiting_bytes_ -= message.cost;
}

bool SessionQueue::DropOldest(std::size_t in_flight_max, TenantCounts::Slot payer,
                              session::MessageRef& dropped) {
  std::size_t left = tenancy::kOwnOldestSearchMax;
  for (auto at = messages_.At(in_flight_max); at && left > 0; ++at) {
    if (!Waits(*at)) continue;
    --left;
    if (at->payer != payer) continue;
    dropped = at->message;
    Remove(*messages_.Edit(at->sequence), tenancy::Departure::kDropped);
    return true;
  }
  return false;
}

}  // namespace tern::replica
