// The cluster's directory as a state machine: nodes, placement of shards, settings.
//
// Applies the entries of group 0 (FORMAT.md) in order, the same on every node: no clock, no random
// number, no I/O, no thread. Who asks whom for a lease, and what to propose next, is the leader's
// (lease.h, links.h, rebalancer.h) and changes nothing here.
//
// Life: made empty, or filled from rows, by the group's host; applies on its worker.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cluster/directory/entry.h"
#include "cluster/directory/nodes.h"
#include "cluster/directory/placement.h"
#include "storage/base/status.h"

namespace tern::directory {

// What became of an entry: for whoever proposed it, and for those whom it concerns.
struct Applied {
  // Whether it changed something.
  bool changed = false;
  NodeRefusal refusal = NodeRefusal::kNone;  // register, up, down, drain, leave, admit
  // register: the node and its incarnation. down: whose end it was. admit: the node.
  NodeId node;
  Incarnation incarnation;
  // Incarnations that are over from now on: their routes, claims, wills, barriers, streams end.
  std::vector<std::pair<NodeId, Incarnation>> ended;
  std::optional<PlaceChange> placed;  // place, with its replica
};

class Directory {
 public:
  static constexpr std::size_t kSettingsMax = 256;

  // Anything but ok: the entry is damaged or of a newer program, nothing changed, and the node must
  // stop.
  Status Apply(std::span<const std::uint8_t> bytes, Applied& applied);

  // All of it as bytes, and back in the place of what is here (state.cc). kCorrupt, kNotSupported:
  // as Apply(), and nothing here can be used.
  [[nodiscard]] std::vector<std::uint8_t> Encode() const;
  Status Decode(std::span<const std::uint8_t> bytes);

  [[nodiscard]] bool founded() const { return replicas_ != 0; }
  [[nodiscard]] const ClusterId& cluster() const { return cluster_; }
  // Nodes that should keep each shard.
  [[nodiscard]] std::size_t replicas() const { return replicas_; }
  [[nodiscard]] const Nodes& nodes() const { return nodes_; }
  [[nodiscard]] const Placement& placement() const { return placement_; }
  // The format that nodes may write. Absent nodes do not hold it below kOldestWrittenFormat.
  [[nodiscard]] FormatVersion GetFormat() const {
    return std::max(nodes_.CommonVersion(), kOldestWrittenFormat);
  }
  [[nodiscard]] const std::map<std::string, std::string, std::less<>>& settings() const {
    return settings_;
  }

 private:
  void Do(const FoundEntry& found);
  void Do(const RegisterEntry& entry);
  void Do(const UpEntry& up);
  void Do(const DownEntry& down);
  void Do(const DrainEntry& drain);
  void Do(const LeaveEntry& leave);
  void Do(const PlaceEntry& place);
  void Do(const SettingEntry& setting);
  void Do(const AdmitEntry& admit);
  void Do(const SectionEntry& section);
  void Do(const ProfileEntry& entry);
  void Do(const SplitStep& step) { applied_.changed = placement_.Apply(step); }

  void AdoptAgreedFactor();
  void Judge(NodeRefusal refusal);

  ClusterId cluster_{};
  std::uint8_t replicas_ = 0;       // 0: not founded
  std::uint8_t agreed_factor_ = 0;  // the last one that all nodes had configured
  Nodes nodes_;
  Placement placement_;
  std::map<std::string, std::string, std::less<>> settings_;
  Applied applied_;  // of the entry that is being applied
};

}  // namespace tern::directory
