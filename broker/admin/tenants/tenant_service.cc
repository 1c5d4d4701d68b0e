#include "broker/admin/tenants/tenant_service.h"

#include <thread>
#include <utility>

#include "broker/accounts/encoding.h"
#include "broker/admin/accounts/account_calls.h"
#include "broker/admin/accounts/account_service.h"
#include "broker/admin/accounts/messages.h"
#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/shard_range.h"
#include "broker/admin/streams/definition_service.h"
#include "broker/admin/streams/definition_warnings.h"
#include "broker/admin/tenants/prefix_check.h"
#include "storage/base/fields.h"
#include "storage/base/log.h"
#include "ternmq/admin/v1/tenants.pb.h"

namespace tern::admin {

namespace v1 = ternmq::admin::v1;

TenantService::TenantService(NodeCalls& node, Cluster& cluster, AccountService& accounts,
                             DefinitionService& definitions, const config::Settings& settings)
    : node_(node),
      cluster_(cluster),
      accounts_(accounts),
      definitions_(definitions),
      settings_(settings) {
  cluster.Add(rpc::CommitTenants, std::bind_front(&TenantService::CommitHere, this));
  AddPrefixCheckSteps(*this, cluster);
}

void TenantService::SetDefaults(const tenancy::Quotas& defaults) {
  const std::lock_guard lock(mutex_);
  defaults_ = defaults;
}

accounts::QuotaEdit TenantService::GetDefaults() const {
  const std::lock_guard lock(mutex_);
  return accounts::MakeQuotaEdit(defaults_);
}

Outcome TenantService::Change(std::vector<accounts::Edit> edits, std::uint64_t* revision) {
  accounts::Change change{auth::GetUnixSeconds(), {}};
  for (accounts::Edit& edit : edits) {
    if (Outcome outcome = AddEdit(std::move(edit), change); !outcome.done()) return outcome;
  }
  const std::string lockout = ExplainFirstTenantLockout();
  if (Outcome outcome = CheckFirstTenant(); !outcome.done()) return outcome;
  v1::TenantEntry request;
  request.set_entry(std::string(AsText(accounts::EncodeChange(change))));
  v1::TenantRevision response;
  Outcome outcome = cluster_.CallDirectoryLeader(rpc::CommitTenants, request, response);
  if (!outcome.done()) return outcome;
  if (!lockout.empty()) log::Warn(lockout);
  if (revision != nullptr) *revision = response.revision();
  return AwaitAccounts(cluster_, response.revision());
}

Outcome TenantService::ChangeAndWarn(std::vector<accounts::Edit> edits,
                                     std::vector<std::string>& warnings, std::uint64_t* revision) {
  std::string lockout = ExplainFirstTenantLockout();
  if (Outcome outcome = Change(std::move(edits), revision); !outcome.done()) return outcome;
  warnings = ListOvercommitments();
  for (const std::string& warning : warnings) log::Warn(warning);
  if (!lockout.empty()) warnings.push_back(std::move(lockout));
  return {};
}

std::vector<std::string> TenantService::ListOvercommitments() const {
  const auto all = GetAccounts();
  std::vector<tenancy::Quotas> quotas;
  all->tenants.VisitAfter({}, [&quotas](const tenancy::Tenant& tenant) {
    if (tenant.state != tenancy::State::kDeleting && tenant.quotas != tenancy::Quotas())
      quotas.push_back(tenant.quotas);
    return true;
  });
  if (quotas.empty()) return {};
  const auto catalog = definitions_.ReadCatalog();
  std::uint64_t other_stream_bytes = 0;
  for (const auto& [id, stream] : catalog->definitions().streams) {
    const tenancy::Tenant* const owner =
        all->tenants.Find(tenancy::SplitStream(stream.name).tenant);
    if (owner == nullptr || owner->quotas.max_stored_bytes == 0)
      other_stream_bytes += stream.retention.max_bytes;
  }
  std::vector<std::string> warnings = config::ListOvercommitments(
      settings_, quotas, other_stream_bytes, definitions_.ReadCapacities());
  tenancy::Ledger& ledger = node_.store().shared().ledger;
  ledger.UseAccounts(*all);
  for (const auto& [id, stream] : catalog->definitions().streams) {
    std::string text = ExplainUndersizedStream(stream, ledger.stored_quota_sum());
    if (!text.empty()) warnings.push_back(std::move(text));
  }
  return warnings;
}

std::string TenantService::ExplainFirstTenantLockout() const {
  return GetAccounts()->reserves_tenant_prefix ? "" : config::ExplainFirstTenantLockout(settings_);
}

Outcome TenantService::ContinueScan(ScanStep method, v1::TenantScan& scan) const {
  const v1::TenantScan request = scan;
  for (const auto end = ScanClock::now() + Cluster::kLeaderTimeout;;
       std::this_thread::sleep_for(Cluster::kRetryPause)) {
    ShardRange range;
    Outcome outcome = FindShardRange(cluster_, request.cursor(), range);
    if (outcome.done()) outcome = cluster_.CallNode(range.leader, method, request, scan);
    if (outcome.kind() != Outcome::Kind::kUnavailable || ScanClock::now() > end) return outcome;
  }
}

Outcome TenantService::CheckDeleting(const tenancy::Tenant& tenant) const {
  if (Outcome outcome = accounts_.CheckLease(); !outcome.done()) return outcome;
  const auto all = GetAccounts();
  const tenancy::Tenant* const row = all->tenants.Find(tenant.name);
  if (row != nullptr && row->id == tenant.id && row->state == tenancy::State::kDeleting) return {};
  return {Outcome::Kind::kConflict, "the tenant is not being deleted"};
}

std::shared_ptr<const auth::Accounts> TenantService::GetAccounts() const {
  return accounts_.source().Get();
}

bool TenantService::LeadsDirectory() const {
  const auto leads = [&replica = accounts_.replica()] { return replica.is_leader(); };
  return Ask(node_.store().accounts_loop(), leads).value_or(false);
}

Outcome TenantService::CheckFirstTenant() {
  if (GetAccounts()->reserves_tenant_prefix) return {};
  Outcome outcome = accounts_.CheckLease();
  if (outcome.done()) outcome = accounts_.MaybeAddGroup();
  if (outcome.done()) outcome = CheckPrefixIsFree(*this);
  // What the check found may belong to a tenant that another call has just created.
  return GetAccounts()->reserves_tenant_prefix ? Outcome() : outcome;
}

Outcome TenantService::CommitHere(const v1::TenantEntry& request, v1::TenantRevision& response) {
  accounts::Change change;
  if (const Status status = accounts::DecodeChange(AsBytes(request.entry()), change);
      !status.ok()) {
    return {Outcome::Kind::kInvalid, status.sentence()};
  }
  std::uint64_t revision = 0;
  Outcome outcome = accounts_.Commit(change, revision);
  response.set_revision(revision);
  return outcome;
}

}  // namespace tern::admin
