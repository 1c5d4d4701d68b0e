// This node's replica of the accounts and of the definitions of streams: a second state machine in
// the directory's Raft group.
//
// Life: outlives the host of the groups. Home: the host's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "broker/accounts/change.h"
#include "broker/auth/account_source.h"
#include "broker/streams/catalog.h"
#include "cluster/group/host.h"

namespace tern::accounts {

class Replica {
 public:
  using Done = std::function<void(const Result&)>;

  // Publishes each new state to `source`, and then calls `on_change`.
  Replica(auth::AccountSource& source, std::function<void()> on_change)
      : source_(source), on_change_(std::move(on_change)) {}

  // Before MakeMachine(). `publish` gets each new revision of the streams and queues.
  void WatchDefinitions(std::function<void(const streams::Definitions&)> publish) {
    publish_definitions_ = std::move(publish);
  }

  // Returns the machine for group 0 of `host`, which passes all other entries to `directory`. A
  // standalone node passes null; its group holds a directory that has not been bootstrapped.
  [[nodiscard]] std::unique_ptr<group::Machine> MakeMachine(
      group::Host& host, std::unique_ptr<group::Machine> directory);

  // If so, everything that earlier leaders committed is applied.
  [[nodiscard]] bool is_leader() const { return is_leader_; }

  // `entry` comes from EncodeChange() or streams::EncodeDefinitions(). Calls `done` once, at the
  // latest when leadership is lost.
  void Propose(const SharedBytes& entry, Done done);

 private:
  class Machine;

  void Install(std::shared_ptr<const auth::Accounts> accounts);
  void Apply(const raft::Entry& entry, group::Tag tag);
  void InstallDefinitions(const streams::Definitions& definitions);
  void ApplyDefinitions(const raft::Entry& entry, group::Tag tag);
  void WriteCheckpoint(table::Batch& batch);
  void FinishCheckpoint(bool durable);
  void Respond(group::Tag tag, const Result& result);

  auth::AccountSource& source_;
  const std::function<void()> on_change_;
  group::Host* host_ = nullptr;
  bool is_leader_ = false;
  std::set<std::string> dirty_keys_;       // changed since the last checkpoint began
  std::set<std::string> checkpoint_keys_;  // in the checkpoint that is being written
  streams::Definitions definitions_;
  std::function<void(const streams::Definitions&)> publish_definitions_ = [](const auto&) {};
  std::map<group::Tag, Done> proposals_;
  group::Tag last_tag_{std::uint64_t{1} << 32U};  // far above the directory's own
};

}  // namespace tern::accounts
