// What the control thread (Controller) and the shard threads (Member) tell each other. Each value
// describes one moment, so a late one is as safe to act on as a late message from another node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/directory/directory.h"
#include "cluster/directory/serving_set.h"
#include "cluster/raft/types.h"

namespace tern::life {

// What the link probes have shown. It is current also on a node whose directory is not.
struct Connectivity {
  std::optional<directory::NodeSet> serving_set;
  directory::NodeSet hung_disks;
  directory::NodeSet leased;
  // The peers whose link either end has found bad.
  directory::NodeSet bad_links;
  // The peers with a good link and a working disk.
  directory::NodeSet usable_peers;
  // Those of them in the serving set, which can take a leadership from this node.
  directory::NodeSet successors;
  // The peers whose Raft and lease messages are dropped, because their link is bad and not needed.
  std::vector<std::string> quarantined;
  // The last incarnation of this process that a peer has reported as declared down.
  directory::Incarnation ended;

  [[nodiscard]] bool IsQuarantined(const std::string& node) const {
    return std::ranges::find(quarantined, node) != quarantined.end();
  }
  friend bool operator==(const Connectivity&, const Connectivity&) = default;
};

struct DirectoryView {
  std::shared_ptr<const directory::Directory> directory;  // as of `applied`
  raft::LogIndex applied;
  raft::LogIndex checkpointed;
  std::vector<raft::ReplicaId> voters;
  std::vector<raft::ReplicaId> committed_voters;
  directory::NodeId leader;
  raft::Term term;
  bool leads = false;
  bool has_successor = false;              // if it leads
  bool has_live_quorum = false;            // see HasLiveQuorum()
  std::uint64_t slow_write_ms = 0;         // how long a slow journal write has been pending
  std::uint64_t generation = 0;            // how many incarnations of this process have ended
  std::vector<directory::NodeId> demoted;  // as the first shard loop has reported
  Connectivity connectivity;

  friend bool operator==(const DirectoryView&, const DirectoryView&) = default;
};

struct StoreReport {
  // The view that the store has acted on, and this node's state in it.
  raft::LogIndex applied;
  directory::Incarnation incarnation;
  bool is_up = false;
  std::uint64_t slow_write_ms = 0;  // as above
  std::uint64_t checkpoints = 0;    // rounds of the shards
  bool wants_checkpoint = false;    // of the directory

  // Only the first loop reports the rest.
  std::vector<directory::NodeId> unreachable;  // of the nodes that are alive in that view
  std::vector<directory::NodeId> demoted;
  // The committed voters of the first shard. Empty unless this node leads the directory.
  std::vector<raft::ReplicaId> first_shard_voters;
};

}  // namespace tern::life
