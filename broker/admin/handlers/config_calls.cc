#include "broker/admin/handlers/config_calls.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// Files of a hundred thousand users take seconds to read.
constexpr auto kReloadPatience = std::chrono::seconds(30);
constexpr std::string_view kEntryLists[] = {"tenants", "streams", "queues", "sinks", "bridges"};

const Outcome kNone(Outcome::Kind::kUnavailable,
                    "this process has no configuration source to show or reload");

Outcome Get(const ConfigSource& configuration, std::span<const config::UnappliedEntry> unapplied,
            const v1::GetConfigRequest& request, v1::GetConfigResponse& answer) {
  for (config::Effective& setting : configuration.Effective()) {
    if (!setting.key.starts_with(request.prefix())) continue;
    v1::Setting& shown = *answer.add_settings();
    shown.set_key(setting.key);
    shown.set_value(std::move(setting.value));
    const auto affects = [&setting](const auto& entry) { return entry.Affects(setting.key); };
    if (std::ranges::any_of(unapplied, affects)) setting.origin += " (entry not in force)";
    shown.set_origin(setting.origin);
    shown.set_reloadable(setting.reloadable);
  }
  if (answer.settings_size() > 0) return {};
  return {Outcome::Kind::kNotFound, "no key begins with " + request.prefix()};
}

std::string_view JudgeChange(const config::Change& change,
                             std::span<const config::UnappliedEntry> unapplied) {
  if (const auto* const obstacle = FindObstacle(change, unapplied))
    return obstacle->is_refused ? "refused" : "waiting";
  return change.reloadable ? "in_force" : "needs_restart";
}

void AddRow(const config::Change& change, std::string_view state,
            v1::ReloadConfigResponse& answer) {
  auto& shown = *answer.add_changes();
  shown.set_key(change.key);
  shown.set_before(change.before);
  shown.set_after(change.after);
  shown.set_needs_restart(!change.reloadable);
  shown.set_state(std::string(state));
}

// The value of a key such as `queues` lists the names of its entries. Those that were added or
// removed get one row for each state, and each row begins with the list that the previous one left.
void AddListRows(const config::Change& change, std::span<const config::UnappliedEntry> unapplied,
                 const IsDefined& is_defined, v1::ReloadConfigResponse& answer) {
  std::vector<std::string> names = absl::StrSplit(change.before, ',', absl::SkipEmpty());
  const std::set<std::string> before(names.begin(), names.end());
  const std::set<std::string> after = absl::StrSplit(change.after, ',', absl::SkipEmpty());
  std::vector<std::string> changed;
  std::ranges::set_symmetric_difference(before, after, std::back_inserter(changed));
  const std::string kind = change.key.substr(0, change.key.size() - 1);
  std::map<std::string_view, std::set<std::string>> by_state;
  for (const std::string& name : changed) {
    const std::string_view state = JudgeChange({change.key, name, "", true}, unapplied);
    const bool is_kept = state == "in_force" && before.contains(name) && is_defined(kind, name);
    by_state[is_kept ? "not_deleted" : state].insert(name);
  }
  if (by_state.empty()) return AddRow(change, "in_force", answer);  // Only the order has changed.
  config::Change step{change.key, "", change.before, true};
  for (const auto& [state, entries] : by_state) {
    std::erase_if(names, [&removed = entries](const auto& name) { return removed.contains(name); });
    std::ranges::copy_if(entries, std::back_inserter(names),
                         [&after](const auto& name) { return after.contains(name); });
    const bool is_last = state == by_state.rbegin()->first;
    step.before = std::exchange(step.after, is_last ? change.after : absl::StrJoin(names, ","));
    AddRow(step, state, answer);
  }
}

Outcome Reload(ConfigSource& configuration, const IsDefined& is_defined,
               v1::ReloadConfigResponse& answer) {
  const auto reloaded = configuration.AskForReload(kReloadPatience);
  if (!reloaded)
    return {Outcome::Kind::kTimeout, "the reload is still running; see the log for its result"};
  for (const config::Change& change : reloaded->changes) {
    if (std::ranges::count(kEntryLists, change.key) != 0) {
      AddListRows(change, reloaded->unapplied, is_defined, answer);
    } else {
      AddRow(change, JudgeChange(change, reloaded->unapplied), answer);
    }
  }
  for (const config::UnappliedEntry& entry : reloaded->unapplied) {
    if (!entry.is_refused) answer.add_waiting(entry.ToText());
  }
  for (const std::string& problem : reloaded->problems) answer.add_problems(problem);
  for (const std::string& warning : reloaded->warnings) answer.add_warnings(warning);
  if (reloaded->problems.empty()) return {};
  return {Outcome::Kind::kDone, reloaded->problems.front()};
}

}  // namespace

void AddConfigCalls(ConfigSource* configuration,
                    const std::function<std::vector<config::UnappliedEntry>()>& list_unapplied,
                    const IsDefined& is_defined, Cluster& cluster) {
  cluster.Add(rpc::GetConfig, [configuration, list_unapplied](const auto& request, auto& answer) {
    return configuration == nullptr ? kNone
                                    : Get(*configuration, list_unapplied(), request, answer);
  });
  cluster.Add(rpc::ReloadConfig, [configuration, is_defined](const auto&, auto& answer) {
    return configuration == nullptr ? kNone : Reload(*configuration, is_defined, answer);
  });
}

}  // namespace tern::admin
