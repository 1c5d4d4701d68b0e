// Decides whether a node is ready, and whether its full disk stops the whole cluster. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace tern::admission {

// A disk that rejects messages.
struct FullDisk {
  // Whether deleting stored data could make it accept them again.
  [[nodiscard]] bool CanDeletingRelieve() const;

  std::uint64_t free_bytes = 0;
  std::uint64_t table_bytes = 0;
  std::uint64_t free_bytes_min = 0;
  bool is_journal_full = false;
};

struct ReplicaState {
  bool is_drained = false;
  bool is_catching_up = false;
};

// Whether the peers of a cluster node must reject messages too (cluster/life/README.md).
[[nodiscard]] bool RaisesDiskAlarm(const FullDisk& disk, std::uint64_t capacity_bytes,
                                   const ReplicaState& replicas);

// A node that is ready has a reason if its service is limited.
struct Readiness {
  bool ok = true;
  std::string reason = {};
};

// A node that listens. An empty text means that there is no such cause.
struct NodeState {
  std::string not_serving = {};  // why it has no serving lease, or is drained
  std::string stall = {};        // why no client can connect
  Readiness catch_up = {};
  std::optional<FullDisk> full_disk = {};
  bool is_memory_full = false;
  bool can_draining_relieve_memory = false;
};

[[nodiscard]] Readiness JudgeReadiness(const NodeState& node);

}  // namespace tern::admission
