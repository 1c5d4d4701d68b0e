// Asks several shard threads at once, under the rules of ask.h. A shard may be read only on its own
// thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <numeric>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/store/loop/shard_groups.h"
#include "broker/store/loop/shard_loops.h"

namespace tern::admin {

// Calls `read(loop, item)` on the loop `find_loop(item)`. The answers are in the items' order.
template <typename Item, typename FindLoop, typename Read,
          typename Answer = std::invoke_result_t<const Read&, replica::ShardLoop&, const Item&>>
std::optional<std::vector<Answer>> AskPerItem(std::vector<Item> items, const FindLoop& find_loop,
                                              const Read& read) {
  std::map<replica::ShardLoop*, std::vector<std::pair<std::size_t, Item>>> by_loop;
  for (std::size_t i = 0; i < items.size(); ++i) {
    replica::ShardLoop& loop = find_loop(items[i]);
    by_loop[&loop].emplace_back(i, std::move(items[i]));
  }
  using Part = std::vector<std::pair<std::size_t, Answer>>;
  std::vector<std::future<Part>> parts;
  for (auto& asked : by_loop) {
    std::promise<Part> promise;
    parts.push_back(promise.get_future());
    replica::ShardLoop& loop = *asked.first;
    loop.loop().PostCall(
        [&loop, read, own = std::move(asked.second), promise = std::move(promise)]() mutable {
          Part part;
          part.reserve(own.size());
          for (const auto& [index, item] : own) part.emplace_back(index, read(loop, item));
          promise.set_value(std::move(part));
        });
  }
  const auto deadline = ScanClock::now() + kPatience;
  std::vector<Answer> answers(items.size());
  for (std::future<Part>& part : parts) {
    if (part.wait_until(deadline) != std::future_status::ready) return std::nullopt;
    for (auto& [index, answer] : part.get()) answers[index] = std::move(answer);
  }
  return answers;
}

// The same on the loop of each item's client ID.
template <typename Item, typename Read, typename GetId = std::identity>
auto AskPerClient(const replica::ShardLoops& store, std::vector<Item> items, const Read& read,
                  GetId get_id = {}) {
  const auto find_loop = [&](const Item& item) -> replica::ShardLoop& {
    return store.OfClient(std::invoke(get_id, item));
  };
  return AskPerItem(std::move(items), find_loop, read);
}

// `read(loop, shard)` for every shard.
template <typename Read>
auto AskPerShard(const replica::ShardLoops& store, const Read& read) {
  std::vector<std::uint32_t> shards(store.shards());
  std::iota(shards.begin(), shards.end(), 0U);
  return AskPerItem(std::move(shards), std::bind_front(&replica::ShardLoops::OfShard, &store),
                    read);
}

// `read(loop)` for every loop, in the order of their shards.
template <typename Read>
auto AskPerLoop(const replica::ShardLoops& store, Read read) {
  std::vector<std::uint32_t> first_shards;
  for (const auto& each : store.all()) first_shards.push_back(each->view().range().first);
  return AskPerItem(std::move(first_shards), std::bind_front(&replica::ShardLoops::OfShard, &store),
                    [read](replica::ShardLoop& loop, std::uint32_t) { return read(loop); });
}

// Other threads may read only its counters and gauges.
[[nodiscard]] inline replica::ShardGroups& GetShardGroups(replica::ShardLoop& loop) {
  return dynamic_cast<replica::ShardGroups&>(loop.hosting());
}

// In a cluster. Any thread.
[[nodiscard]] inline bool LeadsAnyShard(const replica::ShardLoops& store) {
  return std::ranges::any_of(store.all(),
                             [](const auto& each) { return each->cluster()->leads().Value() > 0; });
}

}  // namespace tern::admin
