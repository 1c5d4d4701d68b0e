// The part of Outbound that keeps one tenant's messages from crowding out another's (G13).

#include <algorithm>

#include "broker/session/client.h"
#include "broker/session/outbound.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

// Estimates the sum over a long list from evenly spaced items, which change with `seed`.
std::uint64_t SumSamples(const auto& items, std::uint64_t seed, const auto& measure) {
  const std::size_t step = items.size() / 32 + 1;
  std::uint64_t sum = 0;
  for (std::size_t i = seed % step; i < items.size(); i += step) sum += measure(items[i]);
  return sum * step;
}

}  // namespace

ClientMemory Outbound::MeasureMemory() {
  if (!durable_ && !idle()) RemoveExpired();
  std::uint64_t bytes = connection_.EstimateOutputMemory();
  if (!idle()) {
    const std::uint64_t shared =
        SumSamples(*state_->queue, sessions_.now_ms(), [](const Queued& each) {
          return each.message->cost() -
                 std::min(each.message->cost(), each.message.EstimateMemory());
        });
    bytes +=
        state_->queued_bytes - std::min(state_->queued_bytes, shared) + queued() * sizeof(Queued);
  }
  if (state_ != nullptr) {
    bytes += SumSamples(state_->owed, sessions_.now_ms(), [](const InflightOwed& each) {
      return each.owed.message ? each.owed.message.EstimateMemory() : 0;
    });
  }
  // A durable session's messages already count in its shard.
  ClientMemory memory{bytes + (aliases_ != nullptr ? aliases_->bytes() : 0), durable_ ? 0 : bytes};
  memory.is_idle =
      idle() && memory.bytes + connection_.output_bytes() < TenantMemory::kWatchedBytesMin;
  return memory;
}

std::string_view Outbound::FindPayer(std::string_view topic) const {
  if (mount_ != nullptr || !sessions_.uses_tenants()) return {};
  return tenancy::SplitTopic(topic).tenant;
}

void Outbound::Pacer::OnTimer(net::Timer& /*timer*/, std::uint64_t /*now_ms*/) {
  // The store may already have been told what was sent.
  if (!outbound.owner().ending()) outbound.PaceQos0();
}

void Outbound::PaceQos0() {
  const std::uint32_t in_flight = state_->inflight.outstanding();
  // With large messages the store uses no more than max_inflight of a wider window.
  const std::uint32_t window = std::min<std::uint32_t>(window_, sessions_.settings().max_inflight);
  const bool is_busy = queued() > state_->waiting_qos0 || 2 * in_flight >= window;
  if (state_->pacer == nullptr) {
    // A bridge would drop QoS 0 instead of holding it.
    if (!is_busy || mount_ != nullptr || is_own_bridge_) return;
    state_->pacer = std::make_unique<Pacer>(*this);
  }
  Qos0Turns& turns = state_->pacer->turns;
  const bool was_holding = turns.holds_qos0();
  turns.Update(
      in_flight, is_busy, [this] { return connection_.HasUnsentOutput(); }, sessions_.now_ms());
  if (!was_holding && turns.holds_qos0() && !HoldWaitingQos0()) turns.EndTurn();
  if (was_holding && !turns.holds_qos0()) ReleaseHeld();
  // A client that lags may cause no other event for seconds.
  if ((turns.holds_qos0() || qos0_waits()) && turns.GetDeadlineMs() != UINT64_MAX)
    sessions_.Arm(state_->pacer->timer, turns.GetDeadlineMs());
}

bool Outbound::HoldWaitingQos0() {
  const auto may_pass = [](const Queued& queued) { return !queued.live_qos0; };
  const auto is_retained = [](const Queued& queued) { return queued.retain && !queued.live_qos0; };
  if (held() > 0 || (!idle() && std::ranges::any_of(*state_->queue, is_retained))) return false;
  // What the socket has taken cannot be passed.
  connection_.KeepOutputShort();
  if (idle()) return true;
  std::stable_partition(state_->queue->begin(), state_->queue->end(), may_pass);
  state_->held = state_->waiting_qos0;
  return true;
}

void Outbound::ReleaseQos0() {
  if (!holds_qos0()) return;
  state_->pacer->turns.EndTurn();
  ReleaseHeld();
}

std::string_view Outbound::CountForTenant(const Queued& queued, const tenancy::Amount& change) {
  const std::string_view topic = queued.message->view().topic;
  if (mount_ != nullptr || !tenancy::HasPrefix(topic)) return {};
  const std::string_view tenant = tenancy::SplitTopic(topic).tenant;
  Queue& queue = *state_->queue;
  (queued.live_qos0 ? queue.tenants_qos0 : queue.tenants).AddToTenant(tenant, change);
  return durable_ || queued.live_qos0 ? std::string_view() : tenant;
}

void Outbound::Charge(const Queued& queued) {
  const std::uint64_t cost = queued.message->cost();
  const std::string_view tenant = CountForTenant(queued, {1, cost});
  if (tenant.empty()) return;
  state_->queue->backlog.Add(tenant, cost);
  sessions_.global_backlog().Add(tenant, cost);
}

void Outbound::Credit(const Queued& queued, tenancy::Departure departure) {
  const std::uint64_t cost = queued.message->cost();
  const std::string_view tenant = CountForTenant(queued, -tenancy::Amount{1, cost});
  if (tenant.empty()) return;
  state_->queue->backlog.Remove(tenant, cost, departure,
                                [this](std::string_view payer, std::uint64_t part) {
                                  sessions_.global_backlog().Add(payer, -part);
                                });
}

tenancy::Amount Outbound::CountQueued(std::string_view payer, bool is_live_qos0) const {
  if (idle()) return {};
  const tenancy::Holdings& tenants =
      is_live_qos0 ? state_->queue->tenants_qos0 : state_->queue->tenants;
  if (!payer.empty()) return tenants.Get(payer);
  tenancy::Amount all{state_->waiting_qos0, state_->waiting_qos0_bytes};
  if (!is_live_qos0) all = tenancy::Amount{queued(), state_->queued_bytes} + -all;
  return sessions_.uses_tenants() ? all + -tenants.total() : all;
}

}  // namespace tern::session
