// Keeps the flags in this node's catalog as the shards' leaders have them, so that a reactor can
// refuse a publish to a full stream before anybody receives it.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/streams/calls.h"
#include "broker/streams/catalog.h"
#include "cluster/life/shard_range.h"

namespace tern::replica {

class PartitionFlags {
 public:
  using Call = std::function<void(streams::Call&&)>;

  // Watches the shards of `range`.
  PartitionFlags(const life::ShardRange& range, Call call)
      : range_(range), call_(std::move(call)) {}

  // In each turn.
  void Follow(const std::shared_ptr<const streams::Catalog>& catalog) {
    if (catalog_ == catalog) return;
    catalog_ = catalog;
    for (const auto& [key, flag] : catalog->flags()) {
      if (!range_.Contains(flag.shard)) continue;
      if (!flagged_.contains(flag.shard)) Watch(flag.shard, {});
      flag.Update(key, flagged_[flag.shard]);
    }
  }

  void TakeReply(const streams::Reply& reply) {
    Watch(static_cast<std::uint32_t>(reply.id), reply.flagged);
    Follow(std::exchange(catalog_, nullptr));
  }

  // The proxies have forgotten the calls.
  void Clear() {
    catalog_.reset();
    flagged_.clear();
  }

 private:
  void Watch(std::uint32_t shard, const std::vector<streams::PartitionKey>& flagged) {
    flagged_[shard] = flagged;
    call_({shard, shard, streams::call::WatchFlags{flagged}});
  }

  const life::ShardRange range_;
  const Call call_;
  std::shared_ptr<const streams::Catalog> catalog_;
  std::map<std::uint32_t, std::vector<streams::PartitionKey>> flagged_;  // of the watched shards
};

}  // namespace tern::replica
