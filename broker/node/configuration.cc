#include "broker/node/configuration.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/node/configured_files.h"
#include "broker/node/node.h"
#include "broker/node/tls_of.h"
#include "storage/base/log.h"

namespace tern::node {
namespace {

void LogReloadResult(const admin::ConfigSource::Reloaded& reloaded) {
  for (const config::Change& change : reloaded.changes) {
    if (!change.reloadable) {
      log::Warn("changed setting requires a restart",
                {{"key", change.key}, {"value", change.after}});
    } else if (FindObstacle(change, reloaded.unapplied) == nullptr) {
      log::Info("reloaded", {{"key", change.key}, {"value", change.after}});
    }
  }
  for (const config::UnappliedEntry& entry : reloaded.unapplied) {
    if (entry.is_refused) {
      log::Error("configured entry is refused",
                 {{entry.kind, entry.name}, {"reason", entry.reason}});
    } else {
      log::Info("configured entry is waiting",
                {{entry.kind, entry.name}, {"reason", entry.reason}});
    }
  }
  if (reloaded.problems.empty()) return log::Info("configuration reloaded");
  log::Warn("configuration reloaded only in part", {{"refused", reloaded.problems.size()}});
}

}  // namespace

Configuration::Configuration(config::Sources sources, config::Loaded loaded, tls::FileWatch watch)
    : sources_(std::move(sources)),
      file_([this](auto& problems) { ReadAgain(problems); }),
      in_force_(std::move(loaded)) {
  file_.Watch(std::move(watch));
  peer_files_.Watch(WatchPaths(ListPeerFiles(in_force_.settings)));
}

void Configuration::Reload(Node& node) {
  {
    const std::lock_guard lock(mutex_);
    ++begun_;
  }
  std::vector<std::string> problems;
  file_.Reload(problems);
  Apply(node, std::move(problems));
}

void Configuration::Poll(Node& node) {
  if (file_.Poll()) Apply(node, {});
  peer_files_.Poll();
}

// Only this thread changes in_force_.
void Configuration::CheckPeerFiles(std::vector<std::string>& problems) const {
  config::Loaded running = in_force_;
  CheckBridgeFiles(running);
  CheckSinkTargets(running);
  std::ranges::move(CheckClusterAndHookFiles(in_force_), std::back_inserter(running.problems));
  for (std::string& problem : running.problems) {
    if (std::ranges::count(problems, problem) != 0) continue;
    log::Error(problem);
    problems.push_back(std::move(problem));
  }
}

void Configuration::Apply(Node& node, std::vector<std::string> problems) {
  Reloaded reloaded{std::exchange(changes_, {}), std::move(problems)};
  config::Loaded running;
  {
    const std::lock_guard lock(mutex_);
    running = in_force_;
  }
  const bool is_valid = reloaded.problems.empty();
  reloaded.unapplied = node.Reload(running.settings, reloaded.problems);
  reloaded.warnings = node.ListOvercommitments();
  if (!sources_.file) {
    reloaded.warnings.emplace_back(
        "this node runs without a configuration file; to use one, restart it with --config FILE");
  }
  peer_files_.Watch(WatchPaths(ListPeerFiles(running.settings)));
  peer_files_.Reload(reloaded.problems);
  for (const config::UnappliedEntry& entry : reloaded.unapplied) {
    if (entry.is_refused) reloaded.problems.push_back(entry.ToText());
  }
  if (std::ranges::any_of(reloaded.unapplied, &config::UnappliedEntry::is_refused))
    partial_reloads_.Add();
  if (is_valid) LogReloadResult(reloaded);
  const std::lock_guard lock(mutex_);
  done_ = begun_;
  last_ = std::move(reloaded);
  reloaded_.notify_all();
}

void Configuration::ReadAgain(std::vector<std::string>& problems) {
  config::Loaded loaded = config::Load(sources_);
  if (loaded.ok()) CheckBridgeFiles(loaded);
  if (loaded.ok()) CheckSinkTargets(loaded);
  if (!loaded.ok()) {
    for (const std::string& problem : loaded.problems) log::Error(problem);
    log::Error("failed to reload the configuration; keeping the previous one");
    problems.insert(problems.end(), loaded.problems.begin(), loaded.problems.end());
    return;
  }
  const std::lock_guard lock(mutex_);
  changes_ = config::Changes(in_force_.settings, loaded.settings);
  config::TakeOver(loaded.settings, in_force_.settings);
  KeepOrigins(loaded, changes_);
  log::SetLevel(in_force_.settings.log.level);
}

// A value that waits for a restart is not in force, and neither is its origin.
void Configuration::KeepOrigins(const config::Loaded& loaded,
                                const std::vector<config::Change>& changes) {
  auto origins = loaded.origins;
  for (const config::Change& change : changes) {
    if (change.reloadable) continue;
    const auto before = in_force_.origins.find(change.key);
    if (before == in_force_.origins.end()) {
      origins.erase(change.key);
    } else {
      origins[change.key] = before->second;
    }
  }
  in_force_.origins = std::move(origins);
}

std::optional<Configuration::Reloaded> Configuration::AskForReload(
    std::chrono::milliseconds patience) {
  std::unique_lock lock(mutex_);
  // One that has begun may have read the files already.
  const std::uint64_t awaited = begun_ + 1;
  kill(getpid(), SIGHUP);
  reloaded_.wait_for(lock, patience, [&] { return done_ >= awaited || stopped_; });
  if (done_ < awaited) return std::nullopt;
  return last_;
}

void Configuration::Stop() {
  const std::lock_guard lock(mutex_);
  stopped_ = true;
  reloaded_.notify_all();
}

std::vector<config::Effective> Configuration::Effective() const {
  const std::lock_guard lock(mutex_);
  return config::EffectiveSettings(in_force_);
}

}  // namespace tern::node
