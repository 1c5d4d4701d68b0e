// Which of its quotas a tenant has reached, for the API, the problem list and explain.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "broker/tenancy/tenant.h"
#include "broker/tenancy/usage/ledger.h"

namespace tern::admin {

struct QuotaState {
  QuotaState(tenancy::Ledger& ledger, const tenancy::Tenant& tenant);

  // "max_stored_bytes (1MiB of 1MiB: retained 900KiB, sessions 124KiB)"
  [[nodiscard]] std::string DescribeStorage() const;
  // The other quotas that are reached, each with its effect; empty if none is.
  [[nodiscard]] std::string DescribeOtherQuotas() const;

  tenancy::Usage usage;
  // By tenancy::Quota.
  std::array<std::uint64_t, tenancy::kQuotaKeys.size()> limits = {};
  std::array<std::uint64_t, tenancy::kQuotaKeys.size()> used = {};
  std::array<bool, tenancy::kQuotaKeys.size()> is_reached = {};
};

}  // namespace tern::admin
