// What the gates of all loops share: the chain of providers, the threads behind them, the files in
// force; and the reload that replaces the files as a set.
//
// Life: made by the composition root before the gates, destroyed after the loops have ended; Stop()
// ends its threads before. Home: the thread that made it, which is main's; providers say themselves
// from where they may be called.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "broker/auth/access_set.h"
#include "broker/auth/gate.h"
#include "broker/auth/http_provider.h"
#include "broker/auth/provider.h"
#include "broker/auth/worker_pool.h"
#include "broker/config/settings.h"
#include "storage/base/counter.h"

namespace tern::auth {

struct AuthorityCounters {
  Counter reloads;
  Counter failed_reloads;
};

class Authority {
 public:
  // Passwords that wait to be checked before further ones are answered with "busy".
  static constexpr std::size_t kHashQueueMax = 1000;

  // `access` comes from LoadAccess() and is not null. With `executor` passwords are checked there
  // and not on threads of its own (tests). `hooks`, if there is one, is asked before all others.
  Authority(const config::Auth& settings, std::shared_ptr<const AccessSet> access,
            Executor* executor = nullptr, std::unique_ptr<Provider> hooks = nullptr);
  ~Authority();
  Authority(const Authority&) = delete;
  Authority& operator=(const Authority&) = delete;

  [[nodiscard]] Gate::Environment GateOn(net::Loop& loop) const {
    return {loop,          chain_,
            access_,       settings_.cache_entries,
            scram_secret_, settings_.check_retain_source,
            accounts_};
  }
  // Adds run-time users, roles and bans. Before the first GateOn(); `accounts` outlives the gates.
  void UseAccounts(const AccountSource& accounts);
  [[nodiscard]] std::span<const std::unique_ptr<Provider>> chain() const { return chain_; }
  [[nodiscard]] const config::Auth& settings() const { return settings_; }

  // Reads the files again. When all are good, they are in force for gates made from now on, and
  // returned for those that there are; else nothing changes, the log and `problems` say why, and
  // null is returned.
  std::shared_ptr<const AccessSet> Reload(std::span<const config::Listener> listeners,
                                          std::vector<std::string>& problems);

  // Null without auth.http.url.
  [[nodiscard]] const HttpProvider* http() const noexcept { return http_; }
  // Passwords that wait; any thread.
  [[nodiscard]] std::size_t hash_queue() const noexcept;
  [[nodiscard]] const AuthorityCounters& counters() const noexcept { return counters_; }

  // Ends the threads. What was asked and is not answered stays unanswered.
  void Stop();

 private:
  Executor& GetExecutor();

  const config::Auth settings_;
  std::shared_ptr<const AccessSet> access_;
  std::unique_ptr<WorkerPool> pool_;
  Executor* executor_;  // the caller's or pool_; null while nothing is hashed
  std::vector<std::unique_ptr<Provider>> chain_;
  HttpProvider* http_ = nullptr;  // one of the chain
  const AccountSource* accounts_ = nullptr;
  const Bytes scram_secret_;
  AuthorityCounters counters_;
};

}  // namespace tern::auth
