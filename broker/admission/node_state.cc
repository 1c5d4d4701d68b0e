#include "broker/admission/node_state.h"

namespace tern::admission {

bool FullDisk::CanDeletingRelieve() const {
  return free_bytes_min != 0 && !is_journal_full &&
         free_bytes + table_bytes >= free_bytes_min / 4 * 5;
}

bool RaisesDiskAlarm(const FullDisk& disk, std::uint64_t capacity_bytes,
                     const ReplicaState& replicas) {
  const bool tables_are_half_of_used = disk.free_bytes + 2 * disk.table_bytes >= capacity_bytes;
  return tables_are_half_of_used && disk.CanDeletingRelieve() && !replicas.is_drained &&
         !replicas.is_catching_up;
}

Readiness JudgeReadiness(const NodeState& node) {
  const std::string disk_is_full = "the disk of the data directory is full";
  if (!node.not_serving.empty()) {
    // The cluster refuses its lease to a node that cannot write.
    const bool cannot_write = node.full_disk && node.full_disk->is_journal_full;
    return {false, cannot_write ? disk_is_full + "; " + node.not_serving : node.not_serving};
  }
  if (!node.stall.empty()) return {false, node.stall};
  if (!node.catch_up.ok) return node.catch_up;
  // Replicas fill up together. If all reported 503, a load balancer would keep out the subscribers
  // that can free disk or memory.
  if (node.full_disk) return {node.full_disk->CanDeletingRelieve(), disk_is_full};
  if (node.is_memory_full) {
    return {node.can_draining_relieve_memory,
            "the memory budget is exhausted: only clients that resume a session are accepted"};
  }
  return node.catch_up;
}

}  // namespace tern::admission
