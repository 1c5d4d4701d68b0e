#include "broker/reconcile/tenant_deleter.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "broker/accounts/validation.h"
#include "broker/admin/accounts/account_calls.h"
#include "broker/admin/calls/retained.h"
#include "broker/admin/streams/definition_service.h"
#include "broker/reconcile/session_purge.h"
#include "broker/tenancy/names.h"
#include "storage/base/log.h"
#include "ternmq/admin/v1/tenants.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr std::uint32_t kPurgedTopicsMax = 250;  // of one batch

class TenantRemoval {
 public:
  TenantRemoval(TenantService& service, const tenancy::Tenant& tenant,
                const std::atomic<bool>& is_stopping)
      : service_(service), tenant_(tenant), is_stopping_(is_stopping) {}

  Outcome Run() {
    Outcome outcome = AwaitAccounts(service_.cluster(), service_.GetAccounts()->revision);
    // A second pass finds what requests in flight have stored behind the first.
    for (int pass = 0; outcome.done() && (pass < 2 || found_ > 0); ++pass) {
      found_ = 0;
      outcome = DeleteSessions();
      if (outcome.done()) outcome = DeleteRetainedUnder("/#");
      if (outcome.done()) outcome = DeleteRetainedUnder("$/#");
    }
    if (outcome.done()) outcome = CheckInCharge();
    if (outcome.done()) outcome = service_.definitions().DeleteTenant(tenant_.name);
    // Last, because they keep their clients out, and because the limit on bans can stop this step.
    if (outcome.done()) outcome = DeleteUsers();
    return outcome.done() ? service_.Change({MakeEdit(accounts::Mode::kDelete)}) : outcome;
  }

 private:
  // Fails its change if the name has passed to a new tenant.
  [[nodiscard]] accounts::TenantEdit MakeEdit(accounts::Mode mode) const {
    return {
        .mode = mode, .name = tenant_.name, .state = tenancy::State::kDeleting, .id = tenant_.id};
  }

  Outcome CheckInCharge() const {
    if (!is_stopping_ && service_.LeadsDirectory()) return service_.CheckDeleting(tenant_);
    return {Outcome::Kind::kUnavailable, "this node is stopping or has lost leadership"};
  }

  Outcome DeleteSessions() {
    v1::TenantScan scan;
    scan.set_tenant(tenant_.name);
    scan.set_tenant_id(tenant_.id);
    Outcome outcome;
    do {
      outcome = CheckInCharge();
      if (outcome.done()) outcome = service_.ContinueScan(rpc::PurgeTenantSessions, scan);
    } while (outcome.done() && !scan.cursor().empty());
    found_ += scan.found();
    return outcome;
  }

  Outcome DeleteRetainedUnder(const char* suffix) {
    v1::ListRetainedRequest request;
    request.set_filter(std::string(tenancy::kPrefix) + tenant_.name + suffix);
    request.set_limit(kPurgedTopicsMax);
    Outcome outcome;
    do {
      v1::ListRetainedResponse page;
      outcome = service_.cluster().Call(rpc::ListRetained, request, page);
      std::vector<mqtt::MessageView> deletions;
      for (const v1::RetainedTopic& row : page.topics())
        deletions.push_back(MakeDeletion(row.topic()));
      if (outcome.done()) outcome = CheckInCharge();
      if (outcome.done()) outcome = SetRetained(service_.node(), deletions);
      found_ += deletions.size();
      request.set_cursor(page.next());
    } while (outcome.done() && !request.cursor().empty());
    return outcome;
  }

  Outcome DeleteUsers() const {
    for (;;) {
      std::vector<accounts::Edit> edits = {MakeEdit(accounts::Mode::kUpdate)};
      service_.GetAccounts()->users.VisitAfter("", [&](const auth::User& user) {
        if (user.tenant != tenant_.name) return true;
        edits.emplace_back(accounts::UserEdit{
            .mode = accounts::Mode::kDelete, .name = user.name, .tenant = user.tenant});
        return edits.size() < accounts::kEditsMax;
      });
      if (edits.size() == 1) return {};
      Outcome outcome = CheckInCharge();
      if (outcome.done()) outcome = service_.Change(std::move(edits));
      if (!outcome.done()) return outcome;
    }
  }

  TenantService& service_;
  const tenancy::Tenant& tenant_;
  const std::atomic<bool>& is_stopping_;
  std::uint64_t found_ = 0;  // by this pass
};

}  // namespace

TenantDeleter::TenantDeleter(TenantService& service, Cluster& cluster) : service_(service) {
  cluster.Add(rpc::PurgeTenantSessions, std::bind_front(PurgeTenantSessions, std::cref(service)));
}

void TenantDeleter::Poll() {
  const auto all = service_.GetAccounts();
  if (all->revision == idle_revision_) return;
  if (attempt_.valid() && attempt_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    return;
  }
  std::vector<tenancy::Tenant> tenants;
  all->tenants.VisitAfter("", [&](const tenancy::Tenant& tenant) {
    if (tenant.state == tenancy::State::kDeleting) tenants.push_back(tenant);
    return true;
  });
  if (tenants.empty()) {
    idle_revision_ = all->revision;
    return;
  }
  try {
    attempt_ = std::async(std::launch::async, &TenantDeleter::DeleteAll, this, std::move(tenants));
  } catch (const std::system_error& error) {
    log::Warn("cannot start a thread to delete tenants; retrying", {{"error", error.what()}});
  }
}

void TenantDeleter::Stop() {
  is_stopping_ = true;
  if (attempt_.valid()) attempt_.wait();
}

void TenantDeleter::DeleteAll(const std::vector<tenancy::Tenant>& tenants) {
  auto logged = std::exchange(logged_, {});
  for (const tenancy::Tenant& tenant : tenants) {
    if (is_stopping_ || !service_.LeadsDirectory()) return;
    const Outcome outcome = TenantRemoval(service_, tenant, is_stopping_).Run();
    if (outcome.done()) {
      log::Info("tenant deleted", {{"tenant", tenant.name}});
      continue;
    }
    logged_[tenant.name] = outcome.sentence();
    if (logged[tenant.name] == outcome.sentence()) continue;
    log::Warn("the deletion of a tenant is interrupted; the leader will retry",
              {{"tenant", tenant.name}, {"reason", outcome.sentence()}});
  }
}

}  // namespace tern::admin
