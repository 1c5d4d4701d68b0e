#include "broker/session/tenant/reactor_tenants.h"

#include <algorithm>
#include <utility>

#include "broker/auth/accounts.h"
#include "broker/session/sessions.h"

namespace tern::session {

ReactorTenants::ReactorTenants(Sessions& sessions)
    : sessions_(sessions),
      gate_(sessions.gate()),
      are_expected_(sessions.environment().expects_tenants) {}

TenantMeter* ReactorTenants::FindMeter(std::string_view tenant) {
  const auth::Accounts* const accounts = gate_.accounts();
  const tenancy::Tenant* const row = accounts == nullptr ? nullptr : accounts->tenants.Find(tenant);
  if (row == nullptr || ledger_ == nullptr) return nullptr;
  const TenantMeter::Key key{row->id, row->name};
  if (const auto found = meters_.find(key); found != meters_.end()) return &found->second;
  ledger_->UseAccounts(*accounts);
  auto tally = ledger_->Find(tenant);
  if (tally == nullptr) return nullptr;
  return &meters_.try_emplace(key, sessions_, meters_, key, std::move(tally)).first->second;
}

std::uint64_t ReactorTenants::GetMemoryLimit() const noexcept {
  Backpressure& backpressure = sessions_.backpressure();
  const std::uint64_t budget = backpressure.GetMemoryBudget() / sessions_.environment().reactors;
  if (backpressure.page_budget().is_memory_short()) return budget / 8;
  return std::max(budget / 3, std::uint64_t{2} * sessions_.settings().max_packet_size);
}

}  // namespace tern::session
