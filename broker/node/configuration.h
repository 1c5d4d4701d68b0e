// The configuration in force, and the one way to reload it: on the thread of main, when SIGHUP
// comes, whoever sends it, or when a watched file has changed.
//
// The admin API asks for a reload by sending that signal to its own process, and is told what came
// of the next one. Life: made by main before the node. Threads: Reload() and Poll() are main's,
// everything else anybody's.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "broker/admin/handlers/config_calls.h"
#include "broker/config/load.h"
#include "broker/node/watched_files.h"
#include "storage/base/counter.h"

namespace tern::node {

class Node;

class Configuration final : public admin::ConfigSource {
 public:
  // `loaded` is what the process was started with. `watch` is empty without --watch-config.
  Configuration(config::Sources sources, config::Loaded loaded, tls::FileWatch watch);
  Configuration(const Configuration&) = delete;
  Configuration& operator=(const Configuration&) = delete;

  // Takes over what can change at run time and has the node do the same; a configuration with
  // problems changes nothing. What needs a restart is named each time, until it is done.
  void Reload(Node& node);
  // The same, if the watched file has changed.
  void Poll(Node& node);
  [[nodiscard]] std::uint64_t failed_reloads() const {
    return file_.failures() + peer_files_.failures() + partial_reloads_.Value();
  }
  [[nodiscard]] bool is_refused() const { return file_.is_refused() || peer_files_.is_refused(); }

  [[nodiscard]] std::optional<Reloaded> AskForReload(std::chrono::milliseconds patience) override;
  [[nodiscard]] std::vector<config::Effective> Effective() const override;
  // There will be no further reload: nobody needs to wait for one.
  void Stop();

 private:
  void ReadAgain(std::vector<std::string>& problems);
  void CheckPeerFiles(std::vector<std::string>& problems) const;
  void Apply(Node& node, std::vector<std::string> problems);
  void KeepOrigins(const config::Loaded& loaded, const std::vector<config::Change>& changes);

  const config::Sources sources_;
  WatchedFiles file_;
  // Read for each new connection, so a fault in them would show only then, or at the next start.
  WatchedFiles peer_files_{
      [this](std::vector<std::string>& problems) { CheckPeerFiles(problems); }};
  std::vector<config::Change> changes_;  // from ReadAgain() to Apply()
  Counter partial_reloads_;              // in which an entry was refused
  mutable std::mutex mutex_;
  std::condition_variable reloaded_;
  config::Loaded in_force_;
  std::uint64_t begun_ = 0;  // reloads
  std::uint64_t done_ = 0;
  bool stopped_ = false;
  Reloaded last_;
};

}  // namespace tern::node
