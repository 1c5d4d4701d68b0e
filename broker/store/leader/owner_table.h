// Which client of a shard a network connection belongs to.
#pragma once

#include <vector>

#include "broker/net/connection_handle.h"
#include "broker/store/protocol/connection_map.h"
#include "broker/store/protocol/live_nodes.h"

namespace tern::replica {

struct LedClient;

class OwnerTable {
 public:
  // Null if it is nobody's.
  [[nodiscard]] LedClient* Find(net::ConnectionHandle connection) const {
    const auto found = clients_.find(connection);
    return found == clients_.end() ? nullptr : found->second;
  }
  void Set(net::ConnectionHandle connection, LedClient& client) { clients_[connection] = &client; }
  void Clear(net::ConnectionHandle connection) { clients_.erase(connection); }

  [[nodiscard]] std::vector<net::ConnectionHandle> List(NodeNumber node) const {
    std::vector<net::ConnectionHandle> connections;
    for (const auto& [connection, client] : clients_) {
      if (NodeOf(connection) == node) connections.push_back(connection);
    }
    return connections;
  }

 private:
  ConnectionTree<LedClient*> clients_;
};

}  // namespace tern::replica
