// Tables by connection.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>
#include <absl/hash/hash.h>

#include <cstddef>
#include <cstdint>
#include <type_traits>

#include "broker/net/connection_handle.h"

namespace tern::replica {

struct ConnectionHash {
  std::size_t operator()(net::ConnectionHandle connection) const {
    return absl::Hash<std::uint64_t>()(connection.raw());
  }
};

// For entries that come and go with requests.
template <typename Value>
using ConnectionMap = absl::flat_hash_map<net::ConnectionHandle, Value, ConnectionHash>;

struct ConnectionLess {
  // Requests come in runs of one connection, for which the CPU predicts a linear search.
  // NOLINTNEXTLINE(readability-identifier-naming): Abseil looks for this name.
  using absl_btree_prefer_linear_node_search = std::true_type;

  bool operator()(net::ConnectionHandle a, net::ConnectionHandle b) const {
    return a.raw() < b.raw();
  }
};

// For entries that every connection has. It takes half the memory of a hash table, never stalls to
// rehash, and has the same order in every run. Erasing moves other entries.
template <typename Value>
using ConnectionTree = absl::btree_map<net::ConnectionHandle, Value, ConnectionLess>;

// Null if there is no entry. Requests come in runs of one connection, so `last` remembers the entry
// that was found. The caller resets it whenever it adds or erases one.
template <typename Table, typename Entry>
[[nodiscard]] auto FindCached(Table& table, Entry*& last, net::ConnectionHandle connection)
    -> decltype(&last->second) {
  if (last == nullptr || last->first != connection) {
    const auto found = table.find(connection);
    if (found == table.end()) return nullptr;
    last = &*found;
  }
  return &last->second;
}

}  // namespace tern::replica
