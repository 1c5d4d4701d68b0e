#include "broker/admin/handlers/config_calls.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// Files of a hundred thousand users take seconds to read.
constexpr auto kReloadPatience = std::chrono::seconds(30);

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

Outcome Reload(ConfigSource& configuration, v1::ReloadConfigResponse& answer) {
  const auto reloaded = configuration.AskForReload(kReloadPatience);
  if (!reloaded)
    return {Outcome::Kind::kTimeout, "the reload is still running; see the log for its result"};
  for (const config::Change& change : reloaded->changes) {
    auto& shown = *answer.add_changes();
    shown.set_key(change.key);
    shown.set_before(change.before);
    shown.set_after(change.after);
    shown.set_needs_restart(!change.reloadable);
    if (const auto* const obstacle = FindObstacle(change, reloaded->unapplied)) {
      shown.set_state(obstacle->is_refused ? "refused" : "waiting");
    } else {
      shown.set_state(change.reloadable ? "in_force" : "needs_restart");
    }
  }
  for (const config::UnappliedEntry& entry : reloaded->unapplied) {
    if (!entry.is_refused) answer.add_waiting(entry.ToText());
  }
  for (const std::string& problem : reloaded->problems) answer.add_problems(problem);
  if (reloaded->problems.empty()) return {};
  return {Outcome::Kind::kDone, reloaded->problems.front()};
}

}  // namespace

void AddConfigCalls(ConfigSource* configuration,
                    const std::function<std::vector<config::UnappliedEntry>()>& list_unapplied,
                    CallTable& table) {
  table.Add<v1::GetConfigRequest, v1::GetConfigResponse>(
      "GetConfig", [configuration, list_unapplied](const auto& request, auto& answer) {
        return configuration == nullptr ? kNone
                                        : Get(*configuration, list_unapplied(), request, answer);
      });
  table.Add<v1::ReloadConfigRequest, v1::ReloadConfigResponse>(
      "ReloadConfig", [configuration](const auto&, auto& answer) {
        return configuration == nullptr ? kNone : Reload(*configuration, answer);
      });
}

}  // namespace tern::admin
