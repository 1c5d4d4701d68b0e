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

// A file with problems changes nothing.
void Node::ReadAdminTokens(std::vector<std::string>& problems) {
  if (api_ == nullptr || settings_.admin.token_file.empty()) return;
  admission::ParsedAdminTokens parsed = admission::ReadAdminTokens(settings_.admin.token_file);
  for (const std::string& problem : parsed.problems) {
    log::Error("failed to reload admin tokens; keeping the previous ones", {{"problem", problem}});
    problems.push_back(problem);
  }
  if (!parsed.problems.empty()) return;
  api_->UseTokens(std::make_shared<const admission::AdminTokens>(std::move(parsed.tokens)));
}

void Node::ReloadAdminJwt(const config::AdminJwt& jwt, std::vector<std::string>& problems) {
  if (api_ == nullptr) return;
  for (const std::string& problem : admin_->ConfigureJwt(jwt, *api_)) {
    log::Error("failed to reload admin JWT keys; keeping the previous ones",
               {{"problem", problem}});
    problems.push_back(problem);
  }
}

// A file with problems changes nothing; no file bans nobody.
void Node::ReadBans(const std::string& file, std::vector<std::string>& problems) {
  admission::ParsedBans parsed = admission::ReadBans(file);
  for (const std::string& problem : parsed.problems) {
    log::Error("failed to reload the ban list; keeping the previous one", {{"problem", problem}});
    problems.push_back(problem);
  }
  if (!parsed.problems.empty()) return;
  if (serving_) {  // At start-up they are among the warnings about the configuration.
    for (const std::string& warning : parsed.warnings) log::Warn(warning);
  }
  if (!file.empty()) {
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
    reactors_[i]->PostCall([sessions = sessions_[i].get(), rates] { sessions->UseRates(rates); });
  }
}

std::vector<config::UnappliedEntry> Node::Reload(const config::Settings& now,
                                                 std::vector<std::string>& problems) {
  listeners_.Reload(problems);
  admin_->ReloadCertificates(problems);
  UseLimits(now);
  expiry_watch_.Configure(settings_, now, ListTlsLayers());
  hooks_.ClearCaches();
  tenants_->SetDefaults(now.tenancy.defaults);
  std::vector<config::UnappliedEntry> unapplied = file_definitions_->Reload(now);
  sinks_.Configure(now.sinks);
  ProtectStateTopics(now.bridges);
  std::vector<bridge::Bridges::Entry> old_bridges = bridges_->List();
  bridges_->Apply(now.bridges);
  ReadBans(now.limits.ban_file, problems);
  ReadAdminTokens(problems);
  ReloadAdminJwt(now.admin.jwt, problems);
  admin::CountTopics(now.admin.topic_metrics, *calls_, topic_metrics_);
  ReloadAccess(problems);
  if (nodes_ != nullptr) {
    std::ranges::move(
        admin::ListWaitingBridges(*nodes_, *bridges_, std::move(old_bridges), now.bridges),
        std::back_inserter(unapplied));
  }
  return unapplied;
}

void Node::ReloadAccess(std::vector<std::string>& problems) {
  const std::shared_ptr<const auth::AccessSet> access =
      authority_.Reload(settings_.listeners, problems);
  if (access == nullptr) return;
  // First, because it checks the wills of the clients that the reactors disconnect.
  store_.UseAccess(access);
  for (std::size_t i = 0; i < reactors_.size(); ++i) {
    reactors_[i]->PostCall(
        [sessions = sessions_[i].get(), access]() { sessions->UseAccess(access); });
  }
}

}  // namespace tern::node
