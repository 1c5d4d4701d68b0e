// Reads the shards of a node by number or client ID, for the admin API and the metrics.
//
// Used on the store thread, except for shards() and the counters.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "broker/store/leader/shard_view.h"
#include "broker/store/protocol/shard_map.h"

namespace tern::replica {

class StoreView {
 public:
  void Add(const ShardView& shard) { shards_.push_back(shard); }

  [[nodiscard]] std::span<const ShardView> all() const { return shards_; }
  [[nodiscard]] std::uint32_t shards() const { return static_cast<std::uint32_t>(shards_.size()); }
  [[nodiscard]] const ShardView& OfShard(std::uint32_t number) const { return shards_[number]; }
  [[nodiscard]] const ShardView& OfClient(std::string_view client_id) const {
    return shards_[ShardOf(client_id, shards())];
  }
  [[nodiscard]] const Shard& shard(std::uint32_t number) const { return shards_[number].state(); }
  [[nodiscard]] std::int64_t now_ms() const { return shards_.front().now_ms(); }

  // See ShardView.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const {
    return OfClient(client_id).ConnectionOf(client_id);
  }
  [[nodiscard]] const SessionRecord* FindSession(std::string_view client_id) const {
    return OfClient(client_id).FindSession(client_id);
  }

  // Of all shards.
  template <typename Member>
  [[nodiscard]] auto Sum(Member StoreCounters::*member) const {
    decltype((shards_.front().counters().*member).Value()) sum = 0;
    for (const ShardView& shard : shards_) sum += (shard.counters().*member).Value();
    return sum;
  }

 private:
  std::vector<ShardView> shards_;
};

}  // namespace tern::replica
