// Ends the connections of nodes that were declared down, a slice per turn.
//
// A node's next incarnation reuses its connection handles, so the leader must neither take requests
// from it nor send it events while Contains() is true. Home: the store thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "broker/replica/leader/led_session.h"
#include "broker/replica/leader/node_lives.h"
#include "broker/replica/leader/owner_table.h"
#include "broker/replica/leader/slice.h"

namespace tern::replica {

class LostNodes {
 public:
  void Add(NodeNumber node) { cursors_[node] = {FirstReactorOf(node), 0, {}}; }
  void Clear() { cursors_.clear(); }
  [[nodiscard]] bool Contains(NodeNumber node) const { return cursors_.contains(node); }
  [[nodiscard]] bool empty() const { return cursors_.empty(); }

  void EndConnections(const OwnerTable<LedClient>& owners, Slice& slice);

 private:
  struct Cursor {
    std::uint32_t reactor = 0;
    std::size_t slot = 0;
    // Those without a slot that are left; listed after the last slot.
    std::optional<std::vector<net::ConnectionHandle>> aside;
  };

  std::map<NodeNumber, Cursor> cursors_;
};

}  // namespace tern::replica
