// What the shard threads and the reactors of a node have in common. README.md lists the rules.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "broker/store/body/body_pool.h"
#include "broker/store/leader/node_context.h"
#include "broker/store/leader/store_counters.h"
#include "broker/store/routes/route_table.h"
#include "broker/store/shard_links.h"

namespace tern::replica {

struct SharedState : SharedByLeaders {
  SharedState(routing::Index& subscriptions, const ShardMap& shard_map,
              std::uint32_t loop_count = 1, std::size_t slice_items = kSliceItems)
      : SharedByLeaders(shard_map, loop_count),
        index(subscriptions),
        map(shard_map),
        loops(loop_count),
        routes(index, map, slice_items),
        counters(map.capacity) {}

  // A shard shares its loop with the children that it may still get. Retained messages and streams
  // are in the first shards, so those are spread first.
  [[nodiscard]] life::ShardRange GetRange(std::uint32_t loop) const {
    std::uint32_t period = map.shards;
    while (period < loops) period *= 2;
    return life::ShardRange(period, loops, loop, map.capacity);
  }

  // See session::Store.
  [[nodiscard]] bool NeedsRetainedFloor() const { return has_versioned_writes.Value() != 0; }
  // Of all shards.
  template <typename Member>
  [[nodiscard]] auto Sum(Member StoreCounters::*member) const {
    decltype(Member().Value()) sum = 0;
    for (const StoreCounters* const shard : counters) sum += (shard->*member).Value();
    return sum;
  }

  routing::Index& index;
  const ShardMap map;
  const std::uint32_t loops;
  RouteTable routes;
  const std::shared_ptr<BodyPool> bodies = std::make_shared<BodyPool>();
  // The highest life::DirectoryView::generation of any thread.
  std::atomic<std::uint64_t> generation = 0;
  // The highest NodeContext::shards of any thread, and their number when the doubling is complete.
  std::atomic<std::uint32_t> shards = map.at_start;
  std::atomic<std::uint32_t> target_shards = map.at_start;
  // In place of a directory, on a standalone node: twice the shards, and 1 if the next is placed.
  std::atomic<std::uint32_t> split_steps = 2 * map.at_start;
  Gauge held_requests;  // by the reactors' gates

  // Fixed before the first turn.
  std::vector<Store*> stores;                  // by loop
  std::vector<const StoreCounters*> counters;  // by shard
  ShardLinks::Post post;
};

}  // namespace tern::replica
