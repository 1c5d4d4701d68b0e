// Checks whether a node without a lease is still a member. While it was down or paused it may have
// been removed, or another disk may have taken its name. The check also announces this node's
// address: after all nodes have moved at once, only the seeds connect them.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "cluster/bootstrap/discovery.h"

namespace tern::bootstrap {

// How this process identifies itself in handshakes.
[[nodiscard]] peer::Identity MakeIdentity(const Membership& membership, peer::Boot boot);

class MembershipWatch {
 public:
  // `membership` outlives the watch.
  MembershipWatch(Options options, const Membership& membership, peer::Boot boot);

  // Asks the other nodes if a check is due, and blocks meanwhile. Returns the member list of each
  // that responded. Throws disk::DataDirError if this data directory is no member any more, and
  // ends the process if a node knows a later boot of it.
  [[nodiscard]] std::vector<life::Record> Poll();
  // Call instead of Poll() while the node has a lease.
  void CloseIdleConnections();
  // Throws disk::DataDirError if a seed or a node at one of `addresses` says that this node was
  // replaced. Asks at once, also while this node has a lease.
  void RequireNotFenced(const std::vector<std::string>& addresses) const;
  // Why a node rejected this one in the last Poll(); empty if none did.
  [[nodiscard]] const std::string& rejection() const { return rejection_; }

 private:
  static constexpr auto kPause = std::chrono::seconds(2);

  [[nodiscard]] bool uses_tls() const { return !options_.tls.ca_file.empty(); }
  void ExitIfRolledBack(peer::Meeting& meeting, const peer::Meeting::Place& place) const;

  const Options options_;
  const Membership& membership_;
  std::unique_ptr<peer::Meeting> meeting_;  // keeps its connections between polls
  const directory::BootId boot_;
  peer::Meeting::Bytes notice_;
  PeerErrorLog errors_;
  std::string rejection_;
  std::chrono::steady_clock::time_point next_ = std::chrono::steady_clock::now() + kPause;
};

}  // namespace tern::bootstrap
