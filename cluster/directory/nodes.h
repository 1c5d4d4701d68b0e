// The nodes of the cluster, as every replica of the directory has them.
//
//   founded or admitted -> down -> register (a new incarnation) -> joining -> up -> down -> ...
//                               \-> left, or replaced by a new disk of the same name
//
// Everything that belongs to a node (routes, claims, wills, barriers, streams) hangs on its
// incarnation (rule 1). What ends one is an entry; nothing here knows time. Records of nodes that
// have gone stay, so that an old disk is told why it may not come back. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/directory/types.h"

namespace tern::directory {

// The settings of a node that placement depends on. Reported from format 10 on.
struct Profile {
  static constexpr std::size_t kZoneBytesMax = 64;
  static constexpr std::uint8_t kReplicationFactorMax = 7;

  std::string zone;
  bool arbiter = false;
  std::uint8_t replication_factor = 0;  // as configured there

  [[nodiscard]] bool IsReported() const { return replication_factor != 0; }

  friend bool operator==(const Profile&, const Profile&) = default;
};

struct Node {
  enum class Life : std::uint8_t {
    kJoining = 1,   // registered, catching up; serves nobody yet
    kUp = 2,        // counts: barriers wait for it, claims ask it
    kDown = 3,      // its incarnation has ended
    kLeft = 4,      // told to leave, for good
    kReplaced = 5,  // another disk has its name
  };
  // What it is asked to do, whether it lives or not.
  enum class Duty : std::uint8_t {
    kFull = 0,
    kDraining = 1,  // serves no clients and leads nothing, keeps its replicas
    kLeaving = 2,   // gives its replicas away, then goes for good
  };

  NodeId id;
  std::string name;
  DiskId disk{};
  std::string address;  // of the cluster listener
  Incarnation incarnation;
  BootId boot;
  FormatVersion version;  // the newest that it understands
  Life life = Life::kDown;
  Duty duty = Duty::kFull;
  Profile profile = {};

  [[nodiscard]] bool Alive() const { return life == Life::kJoining || life == Life::kUp; }
  [[nodiscard]] bool Gone() const { return life == Life::kLeft || life == Life::kReplaced; }
  [[nodiscard]] bool Stays() const { return !Gone() && duty != Duty::kLeaving; }

  friend bool operator==(const Node&, const Node&) = default;
};

[[nodiscard]] std::string_view Name(Node::Life life);
[[nodiscard]] std::string_view Name(Node::Duty duty);

// What a process says of itself when it wants to be a node.
struct Registration {
  std::string_view name;
  DiskId disk{};
  std::string_view address;
  BootId boot;
  FormatVersion version;
};

enum class NodeRefusal : std::uint8_t {
  kNone,
  kNameInUse,   // a node that is not down has this name and another disk
  kOldBoot,     // a newer process of this disk has registered: the disk went back in time
  kGone,        // this disk has left, or was replaced
  kTooMany,     // kNodesMax
  kTooOld,      // does not understand what the cluster writes
  kUnknown,     // no such node
  kStale,       // that incarnation is not the present one, or not in that state
  kLastVoters,  // what is left could not serve
};

[[nodiscard]] std::string_view Sentence(NodeRefusal refusal);

class Nodes {
 public:
  struct Registered {
    NodeRefusal refusal = NodeRefusal::kNone;
    NodeId node;
    Incarnation incarnation;
    std::optional<Incarnation> ended;  // of the same node, by this registration
    std::optional<NodeId> replaced;    // whose name it has now
  };

  // A new disk gets its number, in the place of a node of that name that is down. One that is known
  // keeps its own.
  Registered Admit(const Registration& registration, FormatVersion oldest);
  // The same process again gets the same answer while its incarnation lives, and a new incarnation
  // when it was declared down. `oldest` is what the cluster writes.
  Registered Register(const Registration& registration, FormatVersion oldest);
  // Joining -> up. Up -> up is no change and no refusal.
  NodeRefusal SetUp(NodeId node, Incarnation incarnation);
  NodeRefusal SetDown(NodeId node, Incarnation incarnation);
  // kLastVoters: every other node leaves, too. kStale: it leaves, and there is no way back.
  NodeRefusal SetDuty(NodeId node, Node::Duty duty);
  // False if nothing changed, or the incarnation is not the current one.
  bool SetProfile(NodeId node, Incarnation incarnation, const Profile& profile);
  // The node's replicas must have been moved away.
  NodeRefusal SetLeft(NodeId node);

  [[nodiscard]] const Node* Find(NodeId node) const;
  [[nodiscard]] const Node* FindName(std::string_view name) const;  // that is not gone
  [[nodiscard]] const Node* FindDisk(const DiskId& disk) const;
  [[nodiscard]] bool IsAlive(NodeId node, Incarnation incarnation) const;
  [[nodiscard]] std::vector<NodeId> Up() const;  // by id
  // The newest version that all nodes understand which are not gone and have told it.
  [[nodiscard]] FormatVersion CommonVersion() const;
  // The replication factor that all staying nodes, up or down, have reported. 0: there is none.
  [[nodiscard]] std::uint8_t GetAgreedFactor() const;
  // By id.
  [[nodiscard]] const std::map<NodeId, Node>& all() const { return nodes_; }

  // Puts a record back as it was; for loading.
  void Restore(Node node);

 private:
  [[nodiscard]] Node* Mutable(NodeId node);
  [[nodiscard]] std::size_t Present() const;
  [[nodiscard]] NodeId NextId() const;

  std::map<NodeId, Node> nodes_;
};

}  // namespace tern::directory
