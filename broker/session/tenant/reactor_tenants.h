// What the tenants have on one reactor: their meters, and the memory that they share (G13).
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/auth/gate.h"
#include "broker/session/tenant/global_backlog.h"
#include "broker/session/tenant/tenant_meter.h"

namespace tern::session {

class ReactorTenants {
 public:
  explicit ReactorTenants(Sessions& sessions);

  // Null if the store counts no tenants.
  void UseLedger(tenancy::Ledger* ledger) noexcept { ledger_ = ledger; }

  // A tenant exists, or the configuration mentions one.
  [[nodiscard]] bool are_used() const noexcept { return are_expected_ || gate_.has_tenants(); }
  // Whether the topic's tenant has reached max_stored_bytes.
  [[nodiscard]] bool IsFull(std::string_view topic) {
    if (!topic.starts_with('$') || ledger_ == nullptr) return false;
    ledger_->Refresh(full_);
    return full_.Contains(topic);
  }
  // Null if there is no such tenant. The caller must count something in it, or retain it.
  [[nodiscard]] TenantMeter* FindMeter(std::string_view tenant);

  // What the clients of all tenants may hold, and what they do; see TenantMemory.
  [[nodiscard]] std::uint64_t GetMemoryLimit() const noexcept;
  [[nodiscard]] std::uint64_t& memory_bytes() noexcept { return memory_bytes_; }
  [[nodiscard]] GlobalBacklog& global_backlog() noexcept { return global_backlog_; }

 private:
  Sessions& sessions_;
  const auth::Gate& gate_;
  const bool are_expected_;
  tenancy::Ledger* ledger_ = nullptr;
  tenancy::FullTenants full_;
  std::uint64_t memory_bytes_ = 0;
  TenantMeter::Table meters_;
  GlobalBacklog global_backlog_{sessions_};
};

}  // namespace tern::session
