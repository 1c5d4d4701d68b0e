// The cluster's directory as a state machine: nodes, placement of shards, routes of shards,
// settings.
//
// Applies the entries of group 0 (FORMAT.md) in order, the same on every node: no clock, no random
// number, no I/O, no thread. Who asks whom for a lease, and what to propose next, is the leader's
// (lease.h, links.h, keepers.cc) and changes nothing here.
//
// Life: made empty, or filled from rows, by the group's host; applies on its worker.
#pragma once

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
#include "cluster/directory/routes.h"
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
  std::optional<PlaceChange> placed;                // place, with its replica
  Routes::Outcome routes = Routes::Outcome::kDone;  // write routes, routes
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
  // Every node knows of sections with keepers of their own.
  [[nodiscard]] bool PlacesSections() const { return nodes_.CommonVersion() >= kPlacesSections; }
  [[nodiscard]] bool RepairsPlacement() const {
    return nodes_.CommonVersion() >= kRepairsPlacement;
  }
  // Replicas are assigned by shard set (sections.h), not shard by shard (keepers.cc).
  [[nodiscard]] bool PlacesBySet(std::uint16_t sets) const {
    return sets > 1 ? PlacesSections() : RepairsPlacement();
  }
  [[nodiscard]] const Routes& routes() const { return routes_; }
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
  void Do(const WriteRoutesEntry& write);
  void Do(const RoutesEntry& routes);
  void Do(const SettingEntry& setting);
  void Do(const AdmitEntry& admit);
  void Do(const SectionEntry& section);
  void Do(const ProfileEntry& entry);

  void AdoptAgreedFactor();
  void Judge(NodeRefusal refusal);

  ClusterId cluster_{};
  std::uint8_t replicas_ = 0;       // 0: not founded
  std::uint8_t agreed_factor_ = 0;  // the last one that all nodes had configured
  Nodes nodes_;
  Placement placement_;
  Routes routes_;
  std::map<std::string, std::string, std::less<>> settings_;
  Applied applied_;  // of the entry that is being applied
};

}  // namespace tern::directory
