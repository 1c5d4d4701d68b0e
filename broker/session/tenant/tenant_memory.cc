#include "broker/session/tenant/tenant_memory.h"

#include <algorithm>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

constexpr std::uint64_t kMeasureMemoryMs = 20;
// More clients are measured less often, so that it takes a few percent of the reactor at most.
constexpr std::uint64_t kMeasuredClientsPerMs = 16;

}  // namespace

void TenantMemory::Watch(net::ConnectionHandle client) {
  watched_.push_back({client});
  if (!timer_.armed()) sessions_.Arm(timer_, sessions_.now_ms() + kMeasureMemoryMs);
}

void TenantMemory::OnTimer(net::Timer& /*timer*/, std::uint64_t now_ms) {
  ClientMemory sum;
  for (Watched& watched : watched_) {
    Client* const client = sessions_.Find(watched.client);
    const ClientMemory memory =
        client != nullptr ? client->quota->MeasureMemory() : ClientMemory{0, 0, true};
    if (memory.is_idle) {
      watched.client = {};
      continue;
    }
    watched.bytes = memory.bytes;
    sum.bytes += memory.bytes;
    sum.backlog_bytes += memory.backlog_bytes;
  }
  std::erase_if(watched_, [](const Watched& watched) { return !watched.client; });
  SetBytes(sum.bytes);
  ShrinkToShare(now_ms);

  // What a healthy client takes at once is gone by the second measurement.
  const std::uint64_t lasting =
      std::min(sum.backlog_bytes, std::exchange(backlog_bytes_, sum.backlog_bytes));
  if (lasting != charged_bytes_) {
    tenancy::Figures change = {};
    change[tenancy::figure::kClientBacklog] = lasting - std::exchange(charged_bytes_, lasting);
    sessions_.store().GetLedger()->Add(tally_, change, now_ms);
  }
  if (watched_.empty()) return;
  sessions_.Arm(timer_, now_ms + kMeasureMemoryMs + watched_.size() / kMeasuredClientsPerMs);
}

void TenantMemory::ShrinkToShare(std::uint64_t now_ms) {
  const auto exceeds = [this, limit = sessions_.tenants().GetMemoryLimit()] {
    // The others may be beyond the limit until their own timers run.
    const std::uint64_t others =
        std::min(sessions_.tenants().memory_bytes() - bytes_, limit / 8 * 7);
    return tenancy::ExceedsShare(bytes_, bytes_ + others, limit);
  };
  if (!exceeds()) return;
  std::ranges::sort(watched_, std::greater(), &Watched::bytes);
  for (std::size_t i = 0; i < watched_.size() && exceeds(); ++i) {
    SetBytes(bytes_ - watched_[i].bytes);
    sessions_.store().GetLedger()->RecordExceededShare(tenant_, tenancy::Resource::kMemory, now_ms);
    if (Client* const client = sessions_.Find(watched_[i].client)) client->quota->Evict();
  }
}

void TenantMemory::SetBytes(std::uint64_t bytes) {
  sessions_.tenants().memory_bytes() += bytes - std::exchange(bytes_, bytes);
}

}  // namespace tern::session
