// The routes of tenants.proto. Each works from any node.
#include <array>
#include <string>
#include <utility>

#include "broker/accounts/validation.h"
#include "broker/admin/accounts/table_page.h"
#include "broker/admin/streams/definition_service.h"
#include "broker/admin/tenants/tenant_service.h"
#include "broker/admin/tenants/tenant_usage.h"
#include "broker/tenancy/names.h"
#include "ternmq/admin/v1/tenants.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

void WriteTenant(const tenancy::Tenant& tenant, v1::Tenant& message) {
  constexpr std::array<const char*, 3> kStateNames = {"enabled", "disabled", "deleting"};
  message.set_name(tenant.name);
  message.set_state(kStateNames[static_cast<std::size_t>(tenant.state)]);
  message.set_from_file(tenant.is_from_file);
  for (const accounts::QuotaField& quota : accounts::kQuotaFields) {
    v1::Tenant::GetReflection()->SetUInt64(&message,
                                           v1::Tenant::descriptor()->FindFieldByName(quota.name),
                                           tenant.quotas.*quota.member);
  }
}

accounts::TenantEdit ReadTenantEdit(const v1::ChangeTenantRequest& request, accounts::Mode mode,
                                    const accounts::QuotaEdit& defaults) {
  accounts::TenantEdit edit{mode, request.name(), defaults};
  if (request.has_disabled()) {
    edit.state = request.disabled() ? tenancy::State::kDisabled : tenancy::State::kEnabled;
  }
  const auto& reflection = *v1::ChangeTenantRequest::GetReflection();
  for (std::size_t i = 0; i < edit.quotas.size(); ++i) {
    const auto* const field =
        v1::ChangeTenantRequest::descriptor()->FindFieldByName(accounts::kQuotaFields[i].name);
    if (reflection.HasField(request, field)) edit.quotas[i] = reflection.GetUInt64(request, field);
  }
  return edit;
}

Outcome ReadTenant(const TenantService& service, const std::string& name, v1::Tenant& message) {
  if (!tenancy::IsValidName(name)) return {Outcome::Kind::kInvalid, tenancy::kNameRule};
  const auto all = service.GetAccounts();
  const tenancy::Tenant* const tenant = all->tenants.Find(name);
  if (tenant == nullptr)
    return {Outcome::Kind::kNotFound, "tenant \"" + name + "\" does not exist"};
  WriteTenant(*tenant, message);
  return {};
}

Outcome ReadTenantPage(const TenantService& service, const v1::ListTenantsRequest& request,
                       v1::ListTenantsResponse& page) {
  const auto get_name = [&only = request.tenant()](const tenancy::Tenant& tenant) {
    return only.empty() || only == tenant.name ? tenant.name : std::string_view();
  };
  page.set_first_tenant_warning(service.ExplainFirstTenantLockout());
  return ReadTablePage(service.GetAccounts()->tenants, request, *page.mutable_next(), get_name,
                       [&](const tenancy::Tenant& tenant, std::string_view) {
                         v1::Tenant& row = *page.add_tenants();
                         WriteTenant(tenant, row);
                         const std::size_t bytes = row.ByteSizeLong();
                         WriteTenantUsage(service.node(), row);
                         return bytes;
                       });
}

Outcome ChangeTenants(TenantService& service, std::vector<accounts::Edit> edits,
                      v1::TenantRevision& response) {
  std::uint64_t revision = 0;
  std::vector<std::string> warnings;
  Outcome outcome = service.ChangeAndWarn(std::move(edits), warnings, &revision);
  for (std::string& warning : warnings) response.add_warnings(std::move(warning));
  response.set_revision(revision);
  return outcome;
}

Outcome CheckStreamsFit(TenantService& service, const v1::ChangeTenantRequest& request) {
  const std::string why =
      streams::ExplainTooSmallQuota(service.definitions().ReadCatalog()->definitions(),
                                    request.name(), request.max_stored_bytes());
  return why.empty() ? Outcome() : Outcome(Outcome::Kind::kConflict, why);
}

Outcome CreateTenant(TenantService& service, const v1::ChangeTenantRequest& request,
                     v1::TenantRevision& response) {
  return ChangeTenants(
      service, {ReadTenantEdit(request, accounts::Mode::kCreate, service.GetDefaults())}, response);
}

Outcome UpdateTenant(TenantService& service, const v1::ChangeTenantRequest& request,
                     v1::TenantRevision& response) {
  v1::Tenant tenant;
  Outcome outcome = ReadTenant(service, request.name(), tenant);
  if (outcome.done()) outcome = CheckStreamsFit(service, request);
  if (!outcome.done()) return outcome;
  return ChangeTenants(service, {ReadTenantEdit(request, accounts::Mode::kUpdate, {})}, response);
}

Outcome BeginTenantDeletion(TenantService& service, const v1::DeleteTenantRequest& request,
                            v1::TenantRevision& response) {
  const std::string& name = request.name();
  v1::Tenant tenant;
  Outcome outcome = ReadTenant(service, name, tenant);
  if (outcome.done()) outcome = service.definitions().CheckTenantIsUnconfigured(name);
  if (!outcome.done()) return outcome;
  // No file has it any more, even if that is not committed yet.
  const accounts::TenantEdit edit{
      accounts::Mode::kUpdate, name, {}, tenancy::State::kDeleting, false};
  return ChangeTenants(service, {edit}, response);
}

Outcome ImportTenants(TenantService& service, const v1::ImportTenantsRequest& request,
                      v1::TenantRevision& response) {
  if (std::cmp_greater(request.tenants_size(), accounts::kEditsMax)) {
    return {Outcome::Kind::kTooLarge,
            "import at most " + std::to_string(accounts::kEditsMax) + " tenants per request"};
  }
  const auto all = service.GetAccounts();
  std::vector<accounts::Edit> edits;
  for (const v1::ChangeTenantRequest& tenant : request.tenants()) {
    const tenancy::Tenant* const old = all->tenants.Find(tenant.name());
    const bool replaces = request.replace() && old != nullptr && !old->is_from_file;
    if (Outcome fits = CheckStreamsFit(service, tenant); replaces && !fits.done()) return fits;
    edits.emplace_back(ReadTenantEdit(
        tenant, replaces ? accounts::Mode::kPut : accounts::Mode::kEnsure, service.GetDefaults()));
  }
  return ChangeTenants(service, std::move(edits), response);
}

}  // namespace

void AddTenantCalls(TenantService& service, Cluster& cluster) {
  cluster.Add(rpc::ListTenants, std::bind_front(ReadTenantPage, std::cref(service)));
  cluster.Add(rpc::GetTenant, [&service](const auto& request, auto& tenant) {
    Outcome outcome = ReadTenant(service, request.name(), tenant);
    WriteTenantUsage(service.node(), tenant);
    return outcome;
  });
  cluster.Add(rpc::GetTenantMetrics, [&service](const auto& request, auto& response) {
    WriteTenantMetrics(service.node(), request.tenant(), *response.mutable_text());
    return Outcome();
  });
  const auto add_change = [&](auto method, auto* change) {
    cluster.Add(method, nullptr, [&service, change](Cluster&, const auto& request, auto& response) {
      return change(service, request, response);
    });
  };
  add_change(rpc::CreateTenant, CreateTenant);
  add_change(rpc::UpdateTenant, UpdateTenant);
  add_change(rpc::DeleteTenant, BeginTenantDeletion);
  add_change(rpc::ImportTenants, ImportTenants);
}

}  // namespace tern::admin
