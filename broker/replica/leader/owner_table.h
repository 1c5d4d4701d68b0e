// Which client of the store a network connection belongs to: a pointer for each connection, by
// reactor and by slot.
//
// A new leader may be told of two connections in one slot, in any order: one that has ended, which
// the log does not say yet, and the next one. Whoever comes second is kept aside.
//
// Whoever looks something up compares the handle with the one that the client itself knows. Home:
// the store's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <unordered_map>
#include <vector>

#include "broker/net/connection_handle.h"

namespace tern::replica {

template <typename Client>
class OwnerTable {
 public:
  // `is_sparse`: it gets few of the connections, so it keeps them all aside and has no slots.
  explicit OwnerTable(bool is_sparse = false) : is_sparse_(is_sparse) {}

  // Null when nothing was set for this slot.
  [[nodiscard]] Client* Find(net::ConnectionHandle connection) const noexcept {
    if (!aside_.empty()) {
      const auto found = aside_.find(connection);
      if (found != aside_.end()) return found->second;
    }
    if (connection.reactor() >= reactors_.size()) return nullptr;
    const std::vector<Client*>& slots = reactors_[connection.reactor()];
    return connection.slot() < slots.size() ? slots[connection.slot()] : nullptr;
  }
  void Set(net::ConnectionHandle connection, Client& client) {
    if (is_sparse_) {
      aside_[connection] = &client;
      return;
    }
    if (connection.reactor() >= reactors_.size()) reactors_.resize(connection.reactor() + 1);
    std::vector<Client*>& slots = reactors_[connection.reactor()];
    if (connection.slot() >= slots.size()) slots.resize(connection.slot() + std::size_t{1});
    Client*& here = slots[connection.slot()];
    if (here != nullptr && here != &client) {
      aside_[connection] = &client;
    } else {
      here = &client;
    }
  }
  // For walking over a reactor's slots. That misses the connections that are kept aside.
  [[nodiscard]] std::size_t CountSlots(std::uint32_t reactor) const {
    return reactor < reactors_.size() ? reactors_[reactor].size() : 0;
  }
  [[nodiscard]] Client* GetSlot(std::uint32_t reactor, std::size_t slot) const {
    return reactors_[reactor][slot];
  }
  // Those of the reactors [from, to).
  [[nodiscard]] std::vector<net::ConnectionHandle> ListAside(std::uint32_t from,
                                                             std::uint32_t to) const {
    std::vector<net::ConnectionHandle> found;
    for (const auto& [connection, client] : aside_) {
      if (connection.reactor() >= from && connection.reactor() < to) found.push_back(connection);
    }
    return found;
  }
  // The slot must have been set.
  void Clear(net::ConnectionHandle connection) noexcept {
    if (aside_.erase(connection) != 0 || is_sparse_) return;
    reactors_[connection.reactor()][connection.slot()] = nullptr;
  }

 private:
  bool is_sparse_;
  std::vector<std::vector<Client*>> reactors_;
  std::unordered_map<net::ConnectionHandle, Client*> aside_;
};

}  // namespace tern::replica
