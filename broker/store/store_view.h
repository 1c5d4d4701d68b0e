// Reads the shards of one thread by number or client ID, for the admin API and the metrics.
//
// Used on that thread, except for range() and shards().
#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "broker/store/leader/shard_view.h"
#include "broker/store/protocol/shard_map.h"
#include "cluster/life/shard_range.h"
#include "storage/base/check.h"

namespace tern::replica {

class StoreView {
 public:
  StoreView(const life::ShardRange& range, const ShardMap& map)
      : range_(range), map_(map), count_(map.at_start) {}
  void Add(const ShardView& shard) { shards_.push_back(shard); }
  void SetShards(std::uint32_t count) { count_ = count; }

  [[nodiscard]] const life::ShardRange& range() const { return range_; }
  // With those that a split has yet to create.
  [[nodiscard]] std::span<const ShardView> all() const { return shards_; }
  // Those of range() that exist, and their numbers.
  [[nodiscard]] std::span<const ShardView> own() const {
    return std::span(shards_).first(range_.Count(shards()));
  }
  [[nodiscard]] std::vector<std::uint32_t> ListOwn() const { return range_.List(shards()); }
  // Of the cluster.
  [[nodiscard]] std::uint32_t shards() const { return count_; }
  [[nodiscard]] std::uint32_t ShardOfClient(std::string_view client_id) const {
    return map_.ShardOfClient(client_id, shards());
  }
  [[nodiscard]] const ShardView& OfShard(std::uint32_t number) const {
    TERN_CHECK(range_.Contains(number), "a shard is read on its own thread");
    return shards_[range_.GetPosition(number)];
  }
  [[nodiscard]] const ShardView& OfClient(std::string_view client_id) const {
    return OfShard(ShardOfClient(client_id));
  }
  [[nodiscard]] const Shard& shard(std::uint32_t number) const { return OfShard(number).state(); }
  [[nodiscard]] std::int64_t now_ms() const { return shards_.front().now_ms(); }

  // See ShardView.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const {
    return OfClient(client_id).ConnectionOf(client_id);
  }
  [[nodiscard]] const SessionRecord* FindSession(std::string_view client_id) const {
    return OfClient(client_id).FindSession(client_id);
  }

 private:
  const life::ShardRange range_;
  const ShardMap map_;
  std::atomic<std::uint32_t> count_;
  std::vector<ShardView> shards_;
};

}  // namespace tern::replica
