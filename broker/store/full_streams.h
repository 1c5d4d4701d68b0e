// Learns from the shards' leaders which partitions are full, and marks them in this node's catalog,
// so that reactors refuse a publish before anybody receives it.

#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/session/store.h"
#include "broker/streams/calls.h"

namespace tern::replica {

class FullStreams {
 public:
  // Makes its calls in the name of `self`.
  FullStreams(session::Store& store, net::ConnectionHandle self) : store_(store), self_(self) {}

  // In each turn.
  void Follow(const std::shared_ptr<const streams::Catalog>& catalog) {
    if (catalog_ == catalog) return;
    catalog_ = catalog;
    for (const auto& [id, stream] : catalog->definitions().streams) {
      if (!stream.refuses_when_full) continue;
      for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
        const std::uint32_t shard = stream.ShardOf(partition, catalog->shards());
        if (!full_.contains(shard)) Watch(shard, {});
        const streams::PartitionKey key{id, partition};
        catalog->SetFull(key, std::ranges::binary_search(full_[shard], key));
      }
    }
  }

  void TakeReply(const streams::Reply& reply) {
    Watch(static_cast<std::uint32_t>(reply.id), reply.full);
    Follow(std::exchange(catalog_, nullptr));
  }

  // The proxies have forgotten the calls.
  void Clear() {
    catalog_.reset();
    full_.clear();
  }

 private:
  void Watch(std::uint32_t shard, const std::vector<streams::PartitionKey>& full) {
    full_[shard] = full;
    store_.CallStream(self_, {shard, shard, streams::call::WatchFull{full}});
  }

  session::Store& store_;
  const net::ConnectionHandle self_;
  std::shared_ptr<const streams::Catalog> catalog_;
  std::map<std::uint32_t, std::vector<streams::PartitionKey>> full_;  // of the watched shards
};

}  // namespace tern::replica
