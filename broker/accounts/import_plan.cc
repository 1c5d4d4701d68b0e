#include "broker/accounts/import_plan.h"

#include <stdexcept>
#include <utility>

#include "broker/accounts/encoding.h"
#include "broker/accounts/validation.h"

namespace tern::accounts {
namespace {

// Exists while the first import is incomplete. Part of the format.
constexpr const char* kImportMarkerRole = "$import-in-progress";
// With one more edit of the largest size, a change still fits into a log entry.
constexpr std::size_t kImportChangeBytes = std::size_t{128} << 10U;

}  // namespace

void ValidatePlan(const ImportPlan& plan) {
  Change change;
  change.edits.assign(plan.roles.begin(), plan.roles.end());
  change.edits.insert(change.edits.end(), plan.users.begin(), plan.users.end());
  for (const Edit& edit : change.edits) {
    const std::string problem = ValidateEdit(edit);
    if (!problem.empty()) throw std::runtime_error(problem);
  }
  auth::Accounts accounts;
  std::vector<std::string> keys;
  const Result result = ApplyChange(change, accounts, keys);
  if (result.code != Result::Code::kOk) throw std::runtime_error(result.message);
}

bool IsFirstImportDue(const auth::Accounts& accounts) {
  return accounts.revision == 0 || accounts.roles.Find(kImportMarkerRole) != nullptr;
}

std::vector<Change> PlanFirstImport(const ImportPlan& plan, const auth::Accounts& accounts) {
  std::vector<Change> changes;
  if (accounts.revision == 0) changes.push_back({0, {RoleEdit{Mode::kCreate, kImportMarkerRole}}});
  std::size_t bytes = kImportChangeBytes;
  const auto add = [&](auto edit) {
    if (bytes >= kImportChangeBytes || changes.back().edits.size() == kEditsMax) {
      // Fails once the import is complete, so that a late duplicate brings back no deleted user.
      changes.push_back({0, {RoleEdit{Mode::kUpdate, kImportMarkerRole}}});
      bytes = 0;
    }
    edit.mode = Mode::kPut;
    edit.rules.clear = true;
    bytes += EncodeChange({0, {edit}}).size();
    changes.back().edits.emplace_back(std::move(edit));
  };
  for (const RoleEdit& role : plan.roles) add(role);
  for (const UserEdit& user : plan.users) add(user);
  changes.push_back({0, {RoleEdit{Mode::kDelete, kImportMarkerRole}}});
  return changes;
}

}  // namespace tern::accounts
