// Tells the tenants' Ledger what the store knows: the live nodes, what the shards that this thread
// leads hold, and the limits of streams.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "broker/store/request_router.h"
#include "broker/store/shard_replica.h"

namespace tern::replica {

class UsageCollector {
 public:
  UsageCollector(NodeContext& node, const ShardReplicas& shards, const life::ShardRange& range)
      : node_(node), shards_(shards), range_(range), is_led_(node.map.capacity) {}

  void UpdateNodes(std::uint64_t now_ms);
  void UpdateStreams();
  // After the shards have run, and before any client learns of a new session or subscription.
  void Collect(const ShardScheduler& scheduler, std::uint64_t now_ms);

 private:
  void Count(const std::string& tenant, std::uint64_t drops, std::uint64_t now_ms);

  NodeContext& node_;
  const ShardReplicas& shards_;
  const life::ShardRange range_;
  std::vector<bool> is_led_;
  TenantCounts::Changes changes_;
  std::map<std::string, std::uint64_t, std::less<>> stream_bytes_;
};

}  // namespace tern::replica
