#include "broker/admin/accounts/account_service.h"

#include <chrono>
#include <thread>
#include <utility>

#include "broker/accounts/encoding.h"
#include "broker/admin/calls/ask.h"
#include "broker/tenancy/names.h"

namespace tern::admin {
namespace {

Outcome ConvertResult(const accounts::Result& result) {
  using Code = accounts::Result::Code;
  switch (result.code) {
    case Code::kOk:
      return {};
    case Code::kNotFound:
      return {Outcome::Kind::kNotFound, result.message};
    case Code::kConflict:
      return {Outcome::Kind::kConflict, result.message};
    case Code::kNotProposed:
      return {Outcome::Kind::kUnavailable, result.message};
    case Code::kUnknown:
      break;
  }
  return {Outcome::Kind::kTimeout, result.message};
}

}  // namespace

void AccountService::Attach(Environment environment) {
  environment_ = std::move(environment);
  environment_.node->store().HostAccounts(replica_, environment_.has_group);
}

void AccountService::RegisterMetrics(Metrics& metrics) const {
  constexpr std::string_view kName = "ternmq_accounts";
  constexpr std::string_view kHelp = "Users, roles and bans that are managed at run time, by kind.";
  metrics.AddGauge(kName, kHelp, {{"kind", "user"}},
                   [this] { return static_cast<double>(source_.Get()->users.size()); });
  metrics.AddGauge(kName, kHelp, {{"kind", "role"}},
                   [this] { return static_cast<double>(source_.Get()->roles.size()); });
  metrics.AddGauge(kName, kHelp, {{"kind", "ban"}},
                   [this] { return static_cast<double>(source_.Get()->bans.size()); });
  metrics.AddGauge("ternmq_accounts_bytes",
                   "Size of the run-time users and roles, as counted against the limit of 64 MiB.",
                   {}, [this] { return static_cast<double>(source_.Get()->bytes); });
  metrics.AddGauge("ternmq_accounts_revision",
                   "Number of changes to users, roles and bans that are in force on this node.", {},
                   enforced_revision_);
}

Outcome AccountService::CheckLease() const {
  if (environment_.lease == nullptr || environment_.lease->Good()) return {};
  return {Outcome::Kind::kUnavailable,
          "this node has no serving lease, so its users, roles and bans may be outdated; retry or "
          "ask another node"};
}

Outcome AccountService::CheckTenant(const std::string& tenant) const {
  if (tenant.empty() || source_.Get()->tenants.Find(tenant) != nullptr) return {};
  if (!tenancy::IsValidName(tenant)) return {Outcome::Kind::kInvalid, tenancy::kNameRule};
  return {Outcome::Kind::kNotFound, "tenant \"" + tenant + "\" does not exist; create it first"};
}

Outcome AccountService::Commit(const accounts::Change& change, std::uint64_t& revision) {
  if (Outcome outcome = MaybeAddGroup(); !outcome.done()) return outcome;
  for (const accounts::Edit& edit : change.edits) {
    const auto* const user = std::get_if<accounts::UserEdit>(&edit);
    if (user == nullptr) continue;
    if (Outcome outcome = CheckTenant(user->tenant); !outcome.done()) return outcome;
  }
  const accounts::Change complete = accounts::AddDeletionBans(
      change, *source_.Get(), environment_.has_other_login, environment_.may_become_global);
  return CommitEntry(accounts::EncodeChange(complete), revision);
}

Outcome AccountService::CommitEntry(std::span<const std::uint8_t> bytes, std::uint64_t& revision) {
  using Promise = std::promise<accounts::Result>;
  const auto result = Await<accounts::Result>(
      environment_.node->store().accounts_loop(),
      [this, entry = SharedBytes::Copy(bytes)](Promise promise) {
        replica_.Propose(entry, [shared = std::make_shared<Promise>(std::move(promise))](
                                    const accounts::Result& done) { shared->set_value(done); });
      });
  if (!result) {
    return {Outcome::Kind::kTimeout,
            "the change was not committed within 5 seconds (quorum lost, or a slow or full disk); "
            "it may still take effect, so check and repeat it"};
  }
  revision = result->revision;
  return ConvertResult(*result);
}

Outcome AccountService::MaybeAddGroup() {
  if (environment_.lease != nullptr) return {};
  replica::ShardLoops& store = environment_.node->store();
  {
    const std::lock_guard lock(group_mutex_);
    if (!environment_.has_group) {
      if (const Status status = environment_.record_group(); !status.ok()) {
        return {Outcome::Kind::kInternal, status.sentence()};
      }
      environment_.has_group = true;
      store.first().loop().PostCall([&store] { store.AddAccountGroup(); });
    }
  }
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (!Ask(store.first().loop(), [this] { return replica_.is_leader(); }).value_or(false)) {
    if (std::chrono::steady_clock::now() > end) return TooSlow();
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return {};
}

std::uint64_t AccountService::AwaitEnforced(std::uint64_t revision) const {
  const auto get_enforced = [this] {
    return static_cast<std::uint64_t>(enforced_revision_.Value());
  };
  std::unique_lock lock(enforced_mutex_);
  enforced_changed_.wait_for(lock, std::chrono::seconds(1),
                             [&] { return get_enforced() >= revision; });
  return get_enforced();
}

void AccountService::OnChange() {
  replica::ShardLoops& store = environment_.node->store();
  // At once, because a reactor in a running round may already see the change.
  store.RefreshAccounts();
  store.first().loop().PostCall([this] { MaybeStartRound(); });
}

void AccountService::MaybeStartRound() {
  const std::uint64_t revision = source_.Get()->revision;
  if (loops_in_round_ > 0 || static_cast<std::int64_t>(revision) == enforced_revision_.Value()) {
    return;
  }
  replica::ShardLoops& store = environment_.node->store();
  loops_in_round_ = store.all().size() + environment_.node->reactors().size();
  const auto finish = [this, revision, &loop = store.first().loop()] {
    loop.PostCall([this, revision] { FinishRoundOnLoop(revision); });
  };
  // The store comes first: a client that a reactor disconnects has its will checked there.
  // OnChange() may not have been called for this revision yet.
  store.RefreshAccounts();
  store.PostToAll([finish](replica::ShardLoop& /*loop*/) { finish(); });
  for (const auto& sessions : environment_.node->reactors()) {
    sessions->reactor().PostCall(
        [sessions = sessions.get(), finish] { sessions->access().EnforceAccounts(finish); });
  }
}

void AccountService::FinishRoundOnLoop(std::uint64_t revision) {
  if (--loops_in_round_ > 0) return;
  {
    const std::lock_guard lock(enforced_mutex_);
    enforced_revision_.Set(static_cast<std::int64_t>(revision));
  }
  enforced_changed_.notify_all();
  MaybeStartRound();
}

}  // namespace tern::admin
