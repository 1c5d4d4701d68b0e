#include "broker/admin/streams/stream_status.h"

#include <set>
#include <utility>
#include <vector>

#include "broker/session/streams/stream_subscriptions.h"

namespace tern::admin {

StreamStatus FetchStreamStatus(NodeCalls& node, std::shared_ptr<const streams::Catalog> catalog,
                               const streams::Stream* only, std::chrono::milliseconds timeout) {
  std::set<std::uint32_t> shards;
  for (const auto& [id, stream] : catalog->definitions().streams) {
    if (only != nullptr && only != &stream) continue;
    for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
      shards.insert(stream.ShardOf(partition, catalog->shards()));
    }
  }
  std::vector<streams::Call> calls;
  calls.reserve(shards.size());
  for (const std::uint32_t shard : shards) calls.push_back({0, shard, streams::call::Describe()});
  const std::vector<StreamReply> replies = CallShards(node, calls, timeout);
  StreamStatus status{std::move(catalog), session::ReadWallTimeUs()};
  for (std::size_t i = 0; i < calls.size(); ++i) {
    if (replies[i] == nullptr) continue;
    status.Add(calls[i].shard, *replies[i]);
    status.has_format_13 = status.has_format_13 && replies[i]->age_clock_ms != 0;
  }
  return status;
}

StreamStatus ReadLedStreams(replica::ShardLoop& store) {
  StreamStatus status{store.store().shared().catalog_source.Get(), session::ReadWallTimeUs()};
  if (status.catalog->empty()) return status;
  for (const std::uint32_t shard : store.view().range().List(status.catalog->shards())) {
    const replica::ShardView& view = store.view().OfShard(shard);
    if (view.leads()) status.Add(shard, view.DescribeStreams());
  }
  return status;
}

}  // namespace tern::admin
