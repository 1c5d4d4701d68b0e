// What surrounds a node's store leaders: the router, the shard sets and the store workers.
// ClusterStore connects them to other nodes; StandaloneStore has none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "broker/replica/leader/shard_layout.h"
#include "broker/replica/office/shard_executor.h"
#include "broker/replica/office/store_request.h"

namespace tern::replica {

class NodeStore {
 public:
  virtual ~NodeStore() = default;

  [[nodiscard]] virtual ShardLayout layout() const = 0;
  // Where the reactors send their requests.
  [[nodiscard]] virtual RequestSink& gate() = 0;
  // Where the leaders send theirs, which are never held.
  [[nodiscard]] virtual RequestSink& router() = 0;
  // For the events of a leader, by its position in StoreLeaders::all().
  [[nodiscard]] virtual session::StoreEvents& answers(std::size_t position) = 0;
  [[nodiscard]] virtual ShardExecutor& executor() = 0;
  // The connection on this node that owns the client ID; null if there is none.
  [[nodiscard]] virtual net::ConnectionHandle ConnectionOf(std::string_view client_id) const = 0;

  // Whether the turn that begins may use the workers.
  [[nodiscard]] virtual bool MayFork() const = 0;
  // The steps of a turn: after the host has received, before and after the leaders flush, and after
  // the host has submitted.
  virtual void Receive() = 0;
  virtual void RunSets() = 0;
  virtual void Flush() {}
  virtual void Send() {}
  // Work is left for the next turn, which should come at once.
  [[nodiscard]] virtual bool busy() const = 0;
};

}  // namespace tern::replica
