#include "broker/session/tenant/global_backlog.h"

#include <utility>

#include "broker/session/sessions.h"

namespace tern::session {
namespace {

constexpr std::uint64_t kChargeBacklogMs = 50;

}  // namespace

void GlobalBacklog::Add(std::string_view tenant, std::uint64_t change) {
  tenants_.AddToTenant(tenant, {.bytes = change});
  // The timer runs for as long as anything waits.
  if (timer_.armed()) return;
  if (sessions_.store().GetLedger() != nullptr)
    sessions_.Arm(timer_, sessions_.now_ms() + kChargeBacklogMs);
}

bool GlobalBacklog::ExceedsShare(std::string_view tenant) const {
  // A large tenant's messages stay when the limit falls, which must not cost a small one.
  const std::uint64_t own = tenants_.Get(tenant).bytes;
  const std::uint64_t limit = sessions_.tenants().GetMemoryLimit();
  return own > limit / 64 && tenancy::ExceedsShare(own, tenants_.total().bytes, limit);
}

void GlobalBacklog::OnTimer(net::Timer& /*timer*/, std::uint64_t now_ms) {
  tenancy::Ledger& ledger = *sessions_.store().GetLedger();
  for (const auto& [tenant, amount] : tenants_.all()) {
    if (!charges_.contains(tenant)) charges_[tenant].tally = ledger.Find(tenant);
  }
  for (auto& [tenant, charge] : charges_) {
    const std::uint64_t bytes = tenants_.Get(tenant).bytes;
    if (bytes == charge.bytes) continue;
    tenancy::Figures change = {};
    change[tenancy::figure::kClientBacklog] = bytes - std::exchange(charge.bytes, bytes);
    if (charge.tally != nullptr) ledger.Add(*charge.tally, change, now_ms);
  }
  std::erase_if(charges_, [](const auto& entry) { return entry.second.bytes == 0; });
  if (!charges_.empty()) sessions_.Arm(timer_, now_ms + kChargeBacklogMs + charges_.size() / 16);
}

}  // namespace tern::session
