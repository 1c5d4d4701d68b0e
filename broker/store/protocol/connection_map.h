// A hash table by connection, for lookups on the message path.
#pragma once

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

template <typename Value>
using ConnectionMap = absl::flat_hash_map<net::ConnectionHandle, Value, ConnectionHash>;

}  // namespace tern::replica
