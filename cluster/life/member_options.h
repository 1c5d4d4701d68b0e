// The identity and configuration of a node, as membership needs them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/directory/lease.h"
#include "cluster/life/admission.h"
#include "cluster/life/placement_monitor.h"
#include "cluster/life/record.h"
#include "storage/base/shared_bytes.h"

namespace tern::life {

using directory::Incarnation;
using directory::NodeId;

// The message may be lost.
using SendToNode = std::function<void(const std::string& node, SharedBytes bytes)>;

struct DirectorySetting {
  std::string_view key;
  std::string value;
};

// Returns the next setting that a bootstrapped directory needs before any node may register.
using GetUpgradeStep = std::function<std::optional<DirectorySetting>(const directory::Directory&)>;

// See README.md, "Full disks". Both are called on the control thread.
struct DiskAlarm {
  std::function<bool()> is_raised_here = [] { return false; };
  std::function<void(bool is_raised)> on_peers_changed = [](bool) {};
};

struct MemberOptions {
  Record record;
  std::string name;
  directory::BootId boot;
  directory::LeaseTimes lease;
  // See PlacementOptions::is_factor_exact.
  std::uint8_t replication_factor = 3;
  directory::FormatVersion formats = kUnderstood;
  FrontDesk* desk = nullptr;  // null: no node can join
  PlacementOptions placement = {};
  GetUpgradeStep get_upgrade_step = {};
  DiskAlarm disk_alarm = {};
  std::uint32_t stored_shards = 0;  // one more than the highest shard in this node's tables

  [[nodiscard]] NodeId GetSelf() const { return record.IdAt(*record.PlaceOf(name)); }
  // Empty if neither the directory nor the bootstrap record has the node.
  [[nodiscard]] std::string FindName(const directory::Directory& directory, NodeId node) const {
    if (const directory::Node* const known = directory.nodes().Find(node)) return known->name;
    for (std::size_t place = 0; place < record.founders.size(); ++place) {
      if (record.IdAt(place) == node) return record.founders[place].name;
    }
    return {};
  }
};

}  // namespace tern::life
