// Who of the live nodes cannot reach whom, and who is let go for it (rule 4: live means linked with
// every other live node). The memory of the directory's leader for one term. Pure.
//
// Renewals of leases name the live nodes that the sender cannot reach. A pair that stays apart for
// kPatience costs one of the two its lease: the one with more broken links; else the one that does
// not lead the directory; else the one with the higher name. A node that was let go is readmitted
// when it is linked with all, after a pause that doubles each time.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "cluster/directory/nodes.h"
#include "cluster/directory/types.h"

namespace tern::directory {

class LinkWatch {
 public:
  static constexpr std::uint64_t kPatienceMs = 1000;
  static constexpr std::uint64_t kPauseMs = 2000;
  static constexpr std::uint64_t kPauseMaxMs = 300'000;
  // After so long without being let go a node begins with the first pause again.
  static constexpr std::uint64_t kForgivenMs = 600'000;

  // `from` cannot reach exactly these, at this time. What it does not name it reaches.
  void Report(NodeId from, std::span<const NodeId> unreachable, std::uint64_t now_ms);
  // Nothing is known of its links any more.
  void Forget(NodeId node);

  // Whom to let go now. Only nodes count that are up and have spoken since the link broke.
  [[nodiscard]] std::optional<NodeId> Victim(const Nodes& nodes, NodeId leader,
                                             std::uint64_t now_ms) const;
  void LetGo(NodeId node, std::uint64_t now_ms);
  // Whether a joiner may become up: its pause is over and every up node and it reach each other.
  [[nodiscard]] bool MayJoin(const Nodes& nodes, NodeId joiner, std::uint64_t now_ms) const;
  [[nodiscard]] bool Broken(NodeId a, NodeId b) const;

 private:
  struct Pause {
    std::uint64_t length_ms = 0;
    std::uint64_t until_ms = 0;
  };

  [[nodiscard]] std::size_t BrokenLinks(const Nodes& nodes, NodeId node) const;

  // (who cannot, whom) since when.
  std::map<std::pair<NodeId, NodeId>, std::uint64_t> broken_;
  std::set<NodeId> heard_;  // who has reported, since others ceased to reach him
  std::map<NodeId, Pause> pauses_;
};

}  // namespace tern::directory
