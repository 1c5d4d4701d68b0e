// The part of Outbound that keeps one tenant's messages from crowding out another's (G13).

#include <algorithm>

#include "broker/session/outbound.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

constexpr std::uint64_t kFloodBytesMin = std::uint64_t{256} << 10;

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

bool Outbound::IsShed(std::string_view topic) const {
  return is_shedding() && !state_->shedding->IsOver(sessions_.now_ms()) &&
         state_->shedding->Contains(FindPayer(topic));
}

bool Outbound::AdmitQos0(std::string_view topic, bool waits) {
  const bool has_room = !waits || CanQueueQos0(topic);
  if (state_ == nullptr || (has_room && !is_shedding())) return has_room;
  const std::uint64_t now_ms = sessions_.now_ms();
  std::unique_ptr<Qos0Shedding>& shedding = state_->shedding;
  if (shedding != nullptr && shedding->IsOver(now_ms)) shedding.reset();
  const std::string_view payer = FindPayer(topic);
  const bool is_window_busy = 2 * (outstanding() + queued() - state_->waiting_qos0) >= window_;
  // A small tenant can also lack room, when others have used up the memory for bursts.
  const tenancy::Amount own = CountQueued(payer, /*is_live_qos0=*/true);
  if (!has_room && is_window_busy && !payer.empty() &&
      (own.bytes >= kFloodBytesMin || own.messages >= sessions_.settings().max_queued_messages)) {
    if (shedding == nullptr) shedding = std::make_unique<Qos0Shedding>(now_ms);
    shedding->Add(payer);
  }
  if (shedding == nullptr) return has_room;
  shedding->Update(state_->inflight, is_window_busy, qos0_waits(), now_ms);
  return has_room && !shedding->Contains(payer);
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
