// Tables by connection.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_map.h>
#include <absl/hash/hash.h>

#include <cstddef>
#include <cstdint>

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

// For entries that every connection has. It takes half the memory of a hash table, never stalls to
// rehash, and has the same order in every run. Erasing moves other entries.
template <typename Value>
using ConnectionTree = absl::btree_map<net::ConnectionHandle, Value>;

}  // namespace tern::replica
