#include "broker/reconcile/tenant_creator.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/accounts/validation.h"
#include "broker/admin/accounts/account_calls.h"
#include "broker/tenancy/names.h"
#include "storage/base/log.h"

namespace tern::admin {
namespace {

constexpr std::size_t kCreationRequestsMax = 10'000;
// Bounds the log lines, and the scans that a refused first tenant costs.
constexpr auto kPauseAfterFailedCreation = std::chrono::seconds(1);

}  // namespace

void TenantCreator::RegisterMetrics(Metrics& metrics) const {
  metrics.AddGauge("ternmq_tenant_creations_waiting",
                   "Clients queued for tenancy.auto_create; above 10,000 they are rejected.", {},
                   waiting_);
}

void TenantCreator::Start() {
  thread_ = std::thread([this] { Run(); });
}

void TenantCreator::Stop() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
  for (const auto& [name, done] : std::exchange(requests_, {})) {
    done(mqtt::Reason::kServerUnavailable);
  }
}

void TenantCreator::Create(std::string tenant, Done done) {
  std::unique_lock lock(mutex_);
  if (is_stopping_ || requests_.size() == kCreationRequestsMax) {
    const auto reason = is_stopping_ ? mqtt::Reason::kServerUnavailable : mqtt::Reason::kServerBusy;
    ++rejected_;
    lock.unlock();
    return done(reason);
  }
  requests_.emplace(std::move(tenant), std::move(done));
  waiting_.Set(std::ssize(requests_));
  changed_.notify_one();
}

void TenantCreator::Run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return is_stopping_ || !requests_.empty(); });
    if (is_stopping_) return;
    const Requests batch = std::exchange(requests_, {});
    const std::uint64_t rejected = std::exchange(rejected_, 0);
    waiting_.Set(0);
    lock.unlock();
    if (rejected > 0) {
      log::Warn("too many clients wait for the creation of a tenant", {{"rejected", rejected}});
    }
    const Outcome outcome = CreateBatch(batch);
    if (!outcome.done()) {
      log::Warn("cannot create a tenant",
                {{"tenant", batch.rbegin()->first}, {"reason", outcome.sentence()}});
    }
    const bool is_decided = outcome.done() || outcome.kind() == Outcome::Kind::kConflict;
    const auto all = service_.GetAccounts();
    for (const auto& [name, done] : batch) {
      const auto decision = all->tenants.Find(name) != nullptr ? mqtt::Reason::kSuccess
                                                               : mqtt::Reason::kNotAuthorized;
      done(is_decided ? decision : mqtt::Reason::kServerUnavailable);
    }
    lock.lock();
    if (outcome.done()) continue;
    changed_.wait_for(lock, kPauseAfterFailedCreation, [this] { return is_stopping_; });
  }
}

Outcome TenantCreator::CreateBatch(const Requests& batch) {
  Outcome outcome;
  for (auto at = batch.begin(); outcome.done() && at != batch.end();) {
    const auto all = service_.GetAccounts();
    // A change is all or nothing, so only a single edit may exceed the limit.
    const std::size_t room =
        std::clamp<std::size_t>(tenancy::kTenantsMax - all->tenants.size(), 1, accounts::kEditsMax);
    std::vector<accounts::Edit> edits;
    for (; at != batch.end() && edits.size() < room; at = batch.upper_bound(at->first)) {
      if (all->tenants.Find(at->first) != nullptr) continue;
      edits.emplace_back(
          accounts::TenantEdit{accounts::Mode::kEnsure, at->first, service_.GetDefaults()});
    }
    outcome =
        edits.empty() ? AwaitAccounts(service_.cluster(), all->revision) : service_.Change(edits);
    if (!outcome.done()) break;
    for (const accounts::Edit& edit : edits) {
      log::Info("tenant created for a client",
                {{"tenant", std::get<accounts::TenantEdit>(edit).name}});
    }
  }
  return outcome;
}

}  // namespace tern::admin
