// Connects the replicated accounts with the rest of a node: it commits changes, and puts each new
// revision into force on the reactors.
//
// Life: made before the store worker, which it outlives. Attach() before the worker is opened.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>

#include "broker/accounts/deletion.h"
#include "broker/accounts/replica.h"
#include "broker/admin/api/outcome.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/metrics.h"
#include "broker/net/licence.h"
#include "storage/base/status.h"

namespace tern::admin {

class AccountService {
 public:
  struct Environment {
    NodeCalls* node = nullptr;
    const net::Licence* lease = nullptr;  // null on a standalone node
    // Of a standalone node, which runs the accounts' Raft group only once it has been needed:
    bool has_group = false;
    std::function<Status()> record_group;     // makes `has_group` true for all later starts; blocks
    accounts::HasOtherLogin has_other_login;  // blocks
    accounts::MayBecomeGlobal may_become_global;  // blocks
  };

  AccountService() : replica_(source_, [this] { OnChange(); }) {}

  void Attach(Environment environment);
  void RegisterMetrics(Metrics& metrics) const;

  [[nodiscard]] const auth::AccountSource& source() const { return source_; }
  [[nodiscard]] accounts::Replica& replica() { return replica_; }

  // The following are for threads that may wait.

  // Fails on a node whose accounts may be stale.
  Outcome CheckLease() const;
  // Fails if a user cannot have this tenant.
  Outcome CheckTenant(const std::string& tenant) const;
  // Commits a validated change. kUnavailable: nothing was proposed, because another node leads.
  Outcome Commit(const accounts::Change& change, std::uint64_t& revision);
  // The same for any entry of accounts::Replica, after MaybeAddGroup().
  Outcome CommitEntry(std::span<const std::uint8_t> bytes, std::uint64_t& revision);
  // Waits up to a second until every shard thread has `revision`, and every reactor has applied it
  // to all of its clients. Returns the revision for which that holds.
  [[nodiscard]] std::uint64_t AwaitEnforced(std::uint64_t revision) const;
  // On a standalone node, starts the accounts' group and waits until its log is applied.
  Outcome MaybeAddGroup();

 private:
  // On the loop of group 0.
  void OnChange();
  // On the first shard thread.
  void MaybeStartRound();
  void FinishRoundOnLoop(std::uint64_t revision);

  auth::AccountSource source_;
  accounts::Replica replica_;
  Environment environment_;
  std::mutex group_mutex_;  // guards environment_.has_group after Attach()
  // One round runs at a time, so that a stream of changes cannot keep a reactor from finishing.
  std::size_t loops_in_round_ = 0;
  Gauge enforced_revision_;  // set under the next mutex
  mutable std::mutex enforced_mutex_;
  mutable std::condition_variable enforced_changed_;
};

}  // namespace tern::admin
