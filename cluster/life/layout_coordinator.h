// The part of the directory's leader in the change to one leader per shard.
//
//   every live node reports        -> prepare(a): nodes hold requests, leaders seal their shards
//   all are drained and all sealed -> commit
//   not so within kPrepareMsMax    -> abort, and try again later
//
// A report of attempt a stays true until the directory ends that attempt, so reports may be lost,
// repeated or late, and a new leader of the directory starts with none.
//
// Life: one term of the directory's leadership. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "cluster/directory/directory.h"
#include "cluster/directory/layout.h"

namespace tern::life {

// Sent only by nodes that are configured for one leader per shard, or once an attempt has begun.
struct LayoutReport {
  directory::NodeId node;
  directory::Incarnation incarnation;
  // The node is drained and holds requests until this attempt ends. 0: it only agrees to begin.
  std::uint32_t attempt = 0;
  // Bit n: this node's replicas show that attempt's seal in all shards of founding set n.
  std::uint16_t sealed_sets = 0;

  friend bool operator==(const LayoutReport&, const LayoutReport&) = default;
};

class LayoutCoordinator {
 public:
  // Clients wait this long at most for an attempt that fails. A publish times out after 10 s.
  static constexpr std::uint64_t kPrepareMsMax = 2000;
  // Doubles with each aborted attempt, up to 64 times.
  static constexpr std::uint64_t kRetryMs = 5000;

  // Returns the index of the entry; nothing if it cannot be proposed now.
  using Propose = std::function<std::optional<raft::LogIndex>(const directory::Entry&)>;

  // `directory` has applied all entries of earlier terms.
  LayoutCoordinator(const directory::Directory& directory, std::uint16_t founding_sets,
                    Propose propose);

  void Receive(const LayoutReport& report);
  void Turn(raft::LogIndex applied, std::uint64_t now_ms);

 private:
  [[nodiscard]] std::optional<directory::Layout> ChooseNext(std::uint64_t elapsed_ms) const;
  // Null if the node's current incarnation has sent none.
  [[nodiscard]] const LayoutReport* FindReport(const directory::Node& node) const;
  [[nodiscard]] bool AllNodesAgree() const;
  [[nodiscard]] bool IsPrepared() const;
  void LogAbort() const;

  const directory::Directory& directory_;
  const std::uint16_t founding_sets_;
  const Propose propose_;
  std::map<directory::NodeId, LayoutReport> reports_;
  directory::Layout layout_;
  std::uint64_t since_ms_ = 0;  // when this leader first saw layout_
  raft::LogIndex proposed_;
};

}  // namespace tern::life
