#include "broker/admin/handlers/dynamic_security.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <thread>

#include "broker/accounts/import_plan.h"
#include "broker/config/assignment.h"
#include "storage/base/log.h"
#include "storage/base/text_file.h"

namespace tern::admin {
namespace {

// Throws std::runtime_error.
accounts::ImportPlan LoadImportPlan(const config::Settings& settings) {
  const std::string& path = settings.auth.dynamic_security_file;
  std::string problem;
  const std::optional<std::string> json = ReadWholeFile(path, problem);
  if (!json) throw std::runtime_error(path + ": auth.dynamic_security_file: " + problem);
  const bool has_acl_file = !settings.auth.acl_file.empty() ||
                            std::ranges::any_of(settings.listeners, [](const auto& one) {
                              return !one.acl_file.empty();
                            });
  accounts::ImportPlan plan = accounts::ConvertDynamicSecurity(path, *json, has_acl_file);
  try {
    accounts::ValidatePlan(plan);
    if (plan.roles.size() == accounts::kRolesMax) {
      throw std::runtime_error("has too many roles; the import needs one for itself");
    }
  } catch (const std::runtime_error& error) {
    throw std::runtime_error(path + ": " + error.what());
  }
  config::MakeOneLineEach(plan.warnings);
  return plan;
}

// Succeeds only on the directory's leader.
Outcome CommitImport(const accounts::ImportPlan& plan, const auth::Accounts& current,
                     AccountService& service) {
  for (const accounts::Change& change : accounts::PlanFirstImport(plan, current)) {
    std::uint64_t revision = 0;
    if (Outcome outcome = service.Commit(change, revision); !outcome.done()) return outcome;
  }
  for (const std::string& warning : plan.warnings) log::Warn(warning);
  log::Info("imported the dynamic security file",
            {{"users", plan.users.size()}, {"roles", plan.roles.size()}});
  return {};
}

}  // namespace

void CheckDynamicSecurity(config::Loaded& loaded, bool with_warnings) {
  if (loaded.settings.auth.dynamic_security_file.empty()) return;
  try {
    const accounts::ImportPlan plan = LoadImportPlan(loaded.settings);
    if (!with_warnings) return;
    loaded.warnings.insert(loaded.warnings.end(), plan.warnings.begin(), plan.warnings.end());
  } catch (const std::runtime_error& error) {
    loaded.problems.emplace_back(error.what());
    config::MakeOneLineEach(loaded.problems);
  }
}

// Every node waits here, and the one that leads the directory imports.
bool ImportDynamicSecurity(const config::Settings& settings, AccountService& service,
                           const std::function<void(std::string)>& set_phase,
                           const std::function<bool()>& stopped,
                           const std::function<void()>& poll) {
  constexpr std::chrono::seconds kLogInterval(10);
  auto next_log = std::chrono::steady_clock::now() + kLogInterval;
  std::optional<accounts::ImportPlan> plan;
  for (;;) {
    Outcome outcome = service.MaybeAddGroup();
    const std::shared_ptr<const auth::Accounts> current = service.source().Get();
    if (outcome.done() && !accounts::IsFirstImportDue(*current)) break;
    if (outcome.done()) {
      set_phase("importing auth.dynamic_security_file");
      if (!plan) plan = LoadImportPlan(settings);
      outcome = CommitImport(*plan, *current, service);
      if (outcome.done()) return true;
    }
    if (stopped && stopped()) return false;
    if (std::chrono::steady_clock::now() > next_log) {
      next_log = std::chrono::steady_clock::now() + kLogInterval;
      log::Warn(
          "waiting for the import of auth.dynamic_security_file, which the cluster's leader does "
          "at its start; if it runs without that setting, use ternctl user import --dynsec",
          {{"problem", outcome.sentence()}});
    }
    poll();
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  log::Info(
      "run-time users were set up before, so auth.dynamic_security_file is read only for anonymous "
      "clients; to import it again, use ternctl user import --dynsec");
  return true;
}

}  // namespace tern::admin
