// What a running node takes over from its configuration and from the files that it names.

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/handlers/topic_metrics_calls.h"
#include "broker/admin/handlers/waiting_bridges.h"
#include "broker/node/admission_of.h"
#include "broker/node/node.h"
#include "storage/base/log.h"

namespace tern::node {

std::vector<WatchedFiles*> Node::ListWatchedFiles() {
  std::vector<WatchedFiles*> all = listeners_.ListWatchedFiles();
  std::ranges::copy(admin_->ListWatchedFiles(), std::back_inserter(all));
  all.push_back(&ban_file_);
  all.push_back(&access_files_);
  return all;
}

void Node::PollFiles() {
  for (WatchedFiles* files : ListWatchedFiles()) files->Poll();
  if (!listeners_.PollCrlReloads()) return;
  for (const auto& each : sessions_) {
    each->reactor().PostCall([sessions = each.get()] { sessions->access().RecheckCredentials(); });
  }
}

std::uint64_t Node::CountFailedReloads() const {
  return authority_.counters().failed_reloads.Value() + ban_file_.failures() +
         admin_->CountFailedReloads() +
         (configuration_ != nullptr ? configuration_->failed_reloads() : 0);
}

void Node::SetBanFile(const std::string& path) {
  ban_path_ = path;
  ban_file_.Watch(WatchPaths({path}));
}

// A file with problems changes nothing; no file bans nobody.
void Node::ReadBans(std::vector<std::string>& problems) {
  admission::ParsedBans parsed = admission::ReadBans(ban_path_);
  for (const std::string& problem : parsed.problems) {
    log::Error("failed to reload the ban list; keeping the previous one", {{"problem", problem}});
    problems.push_back(problem);
  }
  if (!parsed.problems.empty()) return;
  if (serving_) {  // At start-up they are among the warnings about the configuration.
    for (const std::string& warning : parsed.warnings) log::Warn(warning);
  }
  if (!ban_path_.empty()) {
    log::Info("ban list loaded", {{"clients", parsed.list.clients.size()},
                                  {"users", parsed.list.users.size()},
                                  {"networks", parsed.list.networks.size()}});
  }
  file_bans_.Set(std::move(parsed.entries));
  entrance_.SetBanned(parsed.list.networks);
  guard_.SetBanned(std::move(parsed.list));
}

void Node::UseLimits(const config::Settings& now) {
  const admission::EntranceOptions entrance = EntranceOptionsOf(now.limits, 0);
  entrance_.SetRates(entrance.node, entrance.per_address);
  guard_.SetFlapping(FlappingRuleOf(now.limits));
  memory_watch_->SetBudget(admission::BudgetOf(now.node.memory));
  const session::PublishRates rates = PublishRatesOf(now.limits);
  for (std::size_t i = 0; i < reactors_.size(); ++i) {
    reactors_[i]->PostCall(
        [sessions = sessions_[i].get(), rates] { sessions->backpressure().UseRates(rates); });
  }
}

std::vector<config::UnappliedEntry> Node::Reload(const config::Settings& now,
                                                 std::vector<std::string>& problems) {
  UseLimits(now);
  hooks_.ClearCaches();
  tenants_->SetDefaults(now.tenancy.defaults);
  std::vector<config::UnappliedEntry> unapplied = file_definitions_->Reload(now);
  sinks_.Configure(now.sinks);
  ProtectStateTopics(now.bridges);
  std::vector<bridge::Bridges::Entry> old_bridges = bridges_->List();
  bridges_->Apply(now.bridges);
  admin::CountTopics(now.admin.topic_metrics, *calls_, topic_metrics_);
  SetBanFile(now.limits.ban_file);
  admin_->SetJwt(now.admin.jwt);
  for (WatchedFiles* files : ListWatchedFiles()) files->Reload(problems);
  expiry_watch_.Configure(settings_, now, ListTlsLayers());
  if (!cluster_->is_standalone()) {
    std::ranges::move(
        admin::ListWaitingBridges(*cluster_, *bridges_, std::move(old_bridges), now.bridges),
        std::back_inserter(unapplied));
  }
  return unapplied;
}

void Node::ReloadAccess(std::vector<std::string>& problems) {
  const std::shared_ptr<const auth::AccessSet> access =
      authority_.Reload(settings_.listeners, problems);
  if (access == nullptr) return;
  log::Info("credentials and ACLs reloaded");
  // First, because it checks the wills of the clients that the reactors disconnect.
  store_.UseAccess(access);
  for (std::size_t i = 0; i < reactors_.size(); ++i) {
    reactors_[i]->PostCall(
        [sessions = sessions_[i].get(), access]() { sessions->access().UseFiles(access); });
  }
}

}  // namespace tern::node
