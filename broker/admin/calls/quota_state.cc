#include "broker/admin/calls/quota_state.h"

#include <functional>
#include <map>

#include "broker/config/quantity.h"
#include "broker/tenancy/names.h"

namespace tern::admin {

QuotaState::QuotaState(tenancy::Ledger& ledger, const tenancy::Tenant& tenant)
    : usage(ledger.Read(tenant.name)) {
  namespace figure = tenancy::figure;
  const tenancy::Quotas& quotas = tenant.quotas;
  limits = {quotas.max_connections, quotas.max_sessions,       quotas.max_subscriptions,
            quotas.publish_rate,    quotas.publish_bytes_rate, quotas.max_stored_bytes};
  used = {usage.connections,
          usage.sessions,
          usage.subscriptions,
          usage.totals[figure::kPerSecond],
          usage.totals[figure::kPerSecond + 1],
          usage.stored_bytes};
  for (std::size_t quota = 0; quota < tenancy::kCountQuotas; ++quota) {
    is_reached[quota] = limits[quota] != 0 && used[quota] >= limits[quota];
  }
  const auto get_load = [this](tenancy::Quota quota) {
    return limits[quota] == 0
               ? -1
               : static_cast<double>(used[quota]) / static_cast<double>(limits[quota]);
  };
  // Rates hold within 10 %, and the API is rejected instead of paused.
  tenancy::Quota rate = get_load(tenancy::kMessageRate) > get_load(tenancy::kByteRate)
                            ? tenancy::kMessageRate
                            : tenancy::kByteRate;
  // The measured second may be empty, as when a burst has just begun.
  const bool is_paused = usage.totals[figure::kPaused] != 0;
  if (is_paused) rate = usage.scarce_rate;
  is_reached[rate] = limits[rate] != 0 && (is_paused || get_load(rate) >= 0.9);
  tenancy::FullTenants full;
  ledger.Refresh(full);
  is_reached[tenancy::kStoredBytes] = full.Contains(tenancy::QualifyTopic(tenant.name, "any"));
}

std::string QuotaState::DescribeStorage() const {
  std::multimap<std::uint64_t, std::string_view, std::greater<>> parts;
  for (std::size_t kind = 0; kind < tenancy::kStoredKinds.size(); ++kind) {
    if (usage.stored_by_kind[kind] != 0)
      parts.emplace(usage.stored_by_kind[kind], tenancy::kStoredKinds[kind]);
  }
  std::string text = "max_stored_bytes (" + config::FormatRoundedSize(usage.stored_bytes) + " of " +
                     config::FormatRoundedSize(limits[tenancy::kStoredBytes]);
  const char* separator = ": ";
  for (const auto& [bytes, kind] : parts) {
    text.append(separator).append(kind).append(" ").append(config::FormatRoundedSize(bytes));
    separator = ", ";
  }
  return text + ")";
}

std::string QuotaState::DescribeOtherQuotas() const {
  constexpr std::array kEffects = {
      "new connections are rejected", "new durable sessions are rejected",
      "new subscriptions are rejected", "publishers are slowed down", "publishers are slowed down"};
  std::string text;
  for (std::size_t quota = 0; quota < kEffects.size(); ++quota) {
    if (!is_reached[quota]) continue;
    text.append(text.empty() ? "" : "; and ").append(tenancy::kQuotaKeys[quota]);
    const bool is_rate = quota >= tenancy::kCountQuotas;
    const bool is_paused = is_rate && usage.totals[tenancy::figure::kPaused] != 0;
    text.append(" (").append(is_paused ? "all" : std::to_string(used[quota])).append(" of ");
    text.append(std::to_string(limits[quota])).append("), so ");
    const bool is_only_near = is_rate && !is_paused && used[quota] < limits[quota];
    text.append(is_only_near ? "it has little room for a higher rate" : kEffects[quota]);
  }
  return text;
}

}  // namespace tern::admin
