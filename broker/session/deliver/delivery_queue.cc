#include "broker/session/deliver/delivery_queue.h"

#include <algorithm>

#include "broker/session/client.h"
#include "broker/session/deliver/expiry_sweep.h"
#include "broker/session/sessions.h"
#include "broker/session/subscribe/replay_limits.h"

namespace tern::session {
namespace {

using tenancy::Departure;

// The tenant whose limits apply to the topic at this client; empty for the global ones.
std::string_view FindPayer(const Client& client, std::string_view topic) {
  if (!client.mount.empty() || !client.sessions.tenants().are_used()) return {};
  return tenancy::SplitTopic(topic).tenant;
}

// `tenant_bytes` is what a global client has of the next message's tenant.
bool HasMemoryForBursts(Sessions& sessions, std::uint64_t tenant_bytes) {
  Backpressure& backpressure = sessions.backpressure();
  const auto queued_bytes = static_cast<std::uint64_t>(sessions.counters().queued_bytes.Value());
  const std::uint64_t limit = backpressure.GetMemoryBudget() / 8 / sessions.environment().reactors;
  return !backpressure.is_memory_high() && !backpressure.page_budget().is_memory_short() &&
         queued_bytes < limit && !tenancy::ExceedsShare(tenant_bytes, queued_bytes, limit);
}

void TraceQueued(const Client& client, TraceStep step, const QueuedDelivery& queued,
                 std::string_view reason = {}) {
  if (!client.sessions.recorder().tracer().on() || queued.is_release) [[likely]]
    return;
  TraceDelivery(client, step, queued.message->view(), {{}, queued.qos, queued.retain},
                queued.publisher, reason);
}

}  // namespace

void TraceDelivery(const Client& client, TraceStep step, mqtt::MessageView message,
                   const PublishHeader& header, std::uint32_t publisher, std::string_view reason) {
  message.qos = header.qos;
  message.retain = header.retain;
  client.sessions.recorder().Trace(step, client, message,
                                   {.publisher = publisher,
                                    .reason = reason,
                                    .packet_id = header.packet_id,
                                    .duplicate = header.duplicate});
}

bool HasRoomForQos0(const Client& client, const DeliveryQueue* queue, std::string_view topic,
                    bool expects_backlog) {
  if (client.connection.output_ended()) return false;
  const std::uint64_t bytes = queue == nullptr ? 0 : queue->live_qos0_bytes();
  if (expects_backlog && bytes < kWaitingQos0BytesMax) return true;
  // A bridge's queue.keep_qos0 decides whether bursts are worth its link.
  if (client.is_own_bridge) return bytes > 0 && bytes < kWaitingQos0BytesMax;
  // Messages that may be dropped must not fill a quota, at which all others are rejected.
  if (client.quota != nullptr && bytes >= client.quota->meter().GetFreeBytes() / 4) return false;
  const config::Mqtt& settings = client.sessions.settings();
  const std::string_view payer = FindPayer(client, topic);
  const tenancy::Amount own =
      queue == nullptr ? tenancy::Amount() : queue->Count(payer, /*is_live_qos0=*/true);
  return own.messages < settings.max_queued_messages &&
         own.bytes <
             std::min<std::uint64_t>(settings.max_queued_bytes, settings.max_output_bytes) &&
         bytes < INT32_MAX && HasMemoryForBursts(client.sessions, payer.empty() ? 0 : own.bytes);
}

DeliveryQueue::~DeliveryQueue() {
  for (const QueuedDelivery& each : entries_) Uncount(each, Departure::kDropped);
}

void DeliveryQueue::Push(QueuedDelivery delivery, bool is_held) {
  const std::uint64_t cost = delivery.message->cost();
  first_expiry_ms_ = std::min(first_expiry_ms_, delivery.expires_at_ms);
  if (client_.quota != nullptr) client_.quota->WatchMemory();
  if (const std::string_view tenant = AddToTotals(delivery, {1, cost}); !tenant.empty()) {
    backlog_.Add(tenant, cost);
    client_.sessions.tenants().global_backlog().Add(tenant, cost);
  }
  TraceQueued(client_, TraceStep::kQueued, delivery);
  if (is_held) {
    ++held_;
    held_bytes_ += cost;
  }
  if (is_held || held_ == 0) return entries_.push_back(std::move(delivery));
  entries_.insert(entries_.end() - static_cast<std::ptrdiff_t>(held_), std::move(delivery));
}

QueuedDelivery DeliveryQueue::Pop(std::size_t position, Departure departure) {
  const auto at = entries_.begin() + static_cast<std::ptrdiff_t>(position);
  QueuedDelivery delivery = std::move(*at);
  Uncount(delivery, departure);
  if (position == 0) {
    entries_.pop_front();
  } else {
    entries_.erase(at);
  }
  const std::size_t left = size();
  held_ = std::min(held_, left);  // A held one was dropped as the oldest.
  if (left > 3) entries_[3].message.Prefetch();
  return delivery;
}

inline std::string_view DeliveryQueue::AddToTotals(const QueuedDelivery& delivery,
                                                   const tenancy::Amount& change) {
  bytes_ += change.bytes;
  if (delivery.is_live_qos0) live_qos0_ = live_qos0_ + change;
  client_.sessions.counters().queued.Add(static_cast<std::int64_t>(change.messages));
  client_.sessions.counters().queued_bytes.Add(static_cast<std::int64_t>(change.bytes));
  const std::string_view topic = delivery.message->view().topic;
  if (!client_.mount.empty() || !tenancy::HasPrefix(topic)) return {};
  const std::string_view tenant = tenancy::SplitTopic(topic).tenant;
  (delivery.is_live_qos0 ? tenants_qos0_ : tenants_).AddToTenant(tenant, change);
  return client_.is_durable || delivery.is_live_qos0 ? std::string_view() : tenant;
}

void DeliveryQueue::Uncount(const QueuedDelivery& delivery, Departure departure) {
  const std::uint64_t cost = delivery.message->cost();
  const std::string_view tenant = AddToTotals(delivery, -tenancy::Amount{1, cost});
  if (tenant.empty()) return;
  backlog_.Remove(tenant, cost, departure, [this](std::string_view payer, std::uint64_t part) {
    client_.sessions.tenants().global_backlog().Add(payer, -part);
  });
}

tenancy::Amount DeliveryQueue::Count(std::string_view tenant, bool is_live_qos0) const {
  const tenancy::Holdings& tenants = is_live_qos0 ? tenants_qos0_ : tenants_;
  if (!tenant.empty()) return tenants.Get(tenant);
  const tenancy::Amount all =
      is_live_qos0 ? live_qos0_ : tenancy::Amount{size(), bytes_} + -live_qos0_;
  return client_.sessions.tenants().are_used() ? all + -tenants.total() : all;
}

std::optional<std::size_t> DeliveryQueue::FindLiveQos0() const {
  if (live_qos0() == 0) return std::nullopt;
  for (std::size_t position = 0; position < size() - held_; ++position) {
    if (entries_[position].is_live_qos0) return position;
  }
  return std::nullopt;
}

bool DeliveryQueue::IsFull(std::string_view topic, std::size_t cost) const {
  const config::Mqtt& settings = client_.sessions.settings();
  const std::string_view payer = FindPayer(client_, topic);
  const auto [messages, bytes] = Count(payer, /*is_live_qos0=*/false);
  // Drops lower a tenant's share only while it pays for something in this queue.
  return messages > 0 &&
         (messages >= settings.max_queued_messages || bytes + cost > settings.max_queued_bytes ||
          (backlog_.charges().contains(payer) &&
           client_.sessions.tenants().global_backlog().ExceedsShare(payer)));
}

bool DeliveryQueue::MakeRoom(std::string_view topic, std::size_t cost) {
  const config::Mqtt& settings = client_.sessions.settings();
  if (!IsFull(topic, cost)) return settings.max_queued_messages > 0;
  RemoveExpired();
  const std::string_view payer = FindPayer(client_, topic);
  for (std::size_t position = 0; IsFull(topic, cost);) {
    if (settings.queue_full == config::QueueFull::kRejectNewest ||
        (position != 0 && position >= std::min(size() - held_, tenancy::kOwnOldestSearchMax))) {
      return false;
    }
    if (FindPayer(client_, entries_[position].message->view().topic) != payer) {
      ++position;
      continue;
    }
    const QueuedDelivery oldest = Pop(position, Departure::kDropped);
    client_.outbound.Drop(DropReason::kQueueFull, oldest.message->view(), oldest.publisher);
  }
  return settings.max_queued_messages > 0;
}

void DeliveryQueue::RemoveExpired() {
  const std::uint64_t cutoff_ms = GetSweepCutoffMs(client_.sessions.now_ms(), size());
  if (cutoff_ms < first_expiry_ms_) return;
  first_expiry_ms_ = UINT64_MAX;
  const std::size_t first_held = size() - held_;
  std::size_t position = 0;
  std::erase_if(entries_, [&](const QueuedDelivery& each) {
    const bool is_held = position++ >= first_held;
    if (each.expires_at_ms > cutoff_ms) {
      first_expiry_ms_ = std::min(first_expiry_ms_, each.expires_at_ms);
      return false;
    }
    if (is_held) --held_;
    Uncount(each, Departure::kDropped);
    client_.outbound.Drop(DropReason::kExpired, each.message->view(), each.publisher);
    return true;
  });
}

void DeliveryQueue::Abandon() {
  Sessions& sessions = client_.sessions;
  // The store still has all other messages of a durable session.
  if (client_.is_durable) return sessions.counters().Drop(DropReason::kOffline, live_qos0());
  for (const QueuedDelivery& each : entries_) {
    if (each.group) {
      sessions.fanout().PickAgain(each.message, *each.group, each.expires_at_ms);
      continue;
    }
    sessions.recorder().CountDrop(client_, Direction::kToClient, DropReason::kSessionEnded,
                                  each.message->view().topic);
    TraceQueued(client_, TraceStep::kDropped, each, ToString(DropReason::kSessionEnded));
  }
}

bool DeliveryQueue::HoldLiveQos0() {
  const auto may_pass = [](const QueuedDelivery& each) { return !each.is_live_qos0; };
  const auto is_retained = [](const auto& each) { return each.retain && !each.is_live_qos0; };
  if (held_ > 0 || std::ranges::any_of(entries_, is_retained)) return false;
  std::stable_partition(entries_.begin(), entries_.end(), may_pass);
  held_ = live_qos0();
  return true;
}

bool DeliveryQueue::ReleaseHeld() {
  held_bytes_ = 0;
  return std::exchange(held_, 0) > 0;
}

std::uint64_t DeliveryQueue::EstimateMemory() const {
  const std::uint64_t shared =
      SumSamples(entries_, client_.sessions.now_ms(), [](const QueuedDelivery& each) {
        return each.message->cost() - std::min(each.message->cost(), each.message.EstimateMemory());
      });
  return bytes_ - std::min(bytes_, shared) + size() * sizeof(QueuedDelivery);
}

}  // namespace tern::session
