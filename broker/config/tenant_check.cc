#include "broker/config/tenant_check.h"

#include <functional>
#include <set>

#include "broker/config/assignment.h"
#include "broker/config/entry_checker.h"
#include "broker/config/known_keys.h"
#include "broker/mqtt/topic.h"
#include "broker/tenancy/names.h"

namespace tern::config {
namespace {

class TenantChecker : EntryChecker {
 public:
  TenantChecker(Loaded& loaded, std::span<const std::string> parse_problems)
      : EntryChecker(loaded, "", parse_problems) {}

  void FinishTenant(const std::string& key, Tenant& tenant) {
    if (WasRejected(key)) return;
    if (tenant.name.empty()) {
      Report(key + ".name", "is required");
    } else if (!tenancy::IsValidName(tenant.name)) {
      Report(key + ".name", tenancy::kNameRule);
    } else if (!names_.insert(tenant.name).second) {
      Report(key + ".name", "another tenant has this name");
    }
    ApplyDefaultQuotas(key, tenant);
  }

  void WarnOfUnknownTenant(const std::string& entry, const std::string& tenant) {
    if (!tenancy::IsValidName(tenant) || names_.contains(tenant) ||
        loaded().settings.tenancy.auto_create)
      return;
    const std::string key = entry + ".tenant";
    loaded().warnings.push_back(Problem(FindOrigin(key), key,
                                        "tenant " + tenant +
                                            " is not in the configuration; the entry works only if "
                                            "that tenant is created at run time"));
  }

  void CheckListener(const std::string& key, const Listener& listener) {
    if (listener.tenant == tenancy::kGlobal) {
      if (listener.tls.tenant != TlsTenant::kNone) {
        Report(key + ".tls.tenant", "would reject every client, because the tenant is $global");
      }
    } else if (!listener.tenant.empty() && !tenancy::IsValidName(listener.tenant)) {
      Report(key + ".tenant", std::string("expected $global or a name; ") + tenancy::kNameRule);
    }
    WarnOfUnknownTenant(key, listener.tenant);
    const std::string& prefix = listener.mount_point;
    if (prefix.empty()) return;
    if (prefix.size() > 1000 || prefix.starts_with('$') || !mqtt::ValidTopicName(prefix)) {
      Report(key + ".mount_point",
             "expected up to 1000 bytes of UTF-8 without '+' or '#' that do not start with '$'");
    }
  }

 private:
  void ApplyDefaultQuotas(const std::string& key, Tenant& tenant) {
    Tenant defaults{.quotas = loaded().settings.tenancy.defaults};
    for (const Setting<Tenant>& row : TenantSettings()) {
      const Field field = row.field(defaults);
      const auto* quota = std::get_if<std::uint64_t*>(&field);
      if (quota == nullptr || **quota == 0) continue;
      const std::string row_key = std::string(key).append(".").append(row.key);
      const bool is_omitted = loaded().origins.emplace(row_key, "tenancy.defaults").second;
      if (is_omitted) *std::get<std::uint64_t*>(row.field(tenant)) = **quota;
    }
  }

  std::set<std::string> names_;
};

}  // namespace

void FinishAndCheckTenants(Loaded& loaded) {
  const std::vector<std::string> parse_problems = loaded.problems;
  TenantChecker checker(loaded, parse_problems);
  Settings& settings = loaded.settings;
  for (std::size_t i = 0; i < settings.tenants.size(); ++i) {
    checker.FinishTenant(FormatEntryKey("tenants", i), settings.tenants[i]);
  }
  for (std::size_t i = 0; i < settings.listeners.size(); ++i) {
    checker.CheckListener(FormatEntryKey("listeners", i), settings.listeners[i]);
  }
  const auto check_list = [&checker](std::string_view list, const auto& entries, auto get_tenant) {
    for (std::size_t i = 0; i < entries.size(); ++i) {
      checker.WarnOfUnknownTenant(FormatEntryKey(list, i), std::invoke(get_tenant, entries[i]));
    }
  };
  check_list("streams", settings.streams, &streams::StreamSpec::tenant);
  check_list("queues", settings.queues, &streams::QueueSpec::tenant);
  check_list("sinks", settings.sinks, [](const Sink& sink) { return sink.source.tenant; });
  check_list("bridges", settings.bridges, &Bridge::tenant);
}

}  // namespace tern::config
