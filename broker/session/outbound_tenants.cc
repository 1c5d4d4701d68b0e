// The part of Outbound that keeps one tenant's messages from crowding out another's (G13).

#include <algorithm>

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

bool Outbound::ExceedsShare(std::string_view tenant, std::size_t cost) const {
  if (idle() || !sessions_.uses_tenants()) return false;
  const config::Mqtt& settings = sessions_.settings();
  return tenancy::ExceedsQueueShare(
      state_->queue->tenants.Get(tenant),
      {queued() - state_->waiting_qos0, state_->queued_bytes - state_->waiting_qos0_bytes},
      {settings.max_queued_messages, settings.max_queued_bytes}, cost,
      settings.queue_full == config::QueueFull::kDropOldest);
}

bool Outbound::MakeRoomInShare(std::string_view tenant, std::size_t cost) {
  if (ExceedsShare(tenant, cost)) RemoveExpired();
  for (std::size_t position = 0; ExceedsShare(tenant, cost);) {
    if (sessions_.settings().queue_full == config::QueueFull::kRejectNewest ||
        position >= std::min(queued() - held(), tenancy::kOwnOldestSearchMax)) {
      return false;
    }
    if (tenancy::SplitTopic((*state_->queue)[position].message->view().topic).tenant != tenant) {
      ++position;
      continue;
    }
    const Queued oldest = Pop(position);
    Drop(DropReason::kQueueFull, oldest.message->view(), oldest.publisher);
  }
  return true;
}

}  // namespace tern::session
