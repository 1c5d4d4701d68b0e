#include "broker/store/retained/floor_reader.h"

#include <algorithm>
#include <set>
#include <utility>

namespace tern::replica {
namespace {

std::set<std::uint32_t> ListShardsOfFilters(const ShardMap& layout,
                                            const std::vector<std::string>& filters) {
  std::set<std::uint32_t> shards;
  if (std::ranges::all_of(filters, &ShardMap::IsExactFilter)) {
    for (const std::string& filter : filters) shards.insert(layout.ShardOfRetained(filter));
    return shards;
  }
  for (std::uint32_t shard = 0; shard < layout.shards; ++shard) {
    if (layout.HoldsRetained(shard)) shards.insert(shard);
  }
  return shards;
}

}  // namespace

void FloorReader::Read(net::ConnectionHandle connection, std::vector<std::string> filters,
                       Done done) {
  FinishNow(connection);
  unsent_.push_back(
      std::make_shared<Query>(Query{connection, std::move(filters), std::move(done)}));
  by_connection_[connection] = unsent_.back();
}

void FloorReader::FinishNow(net::ConnectionHandle connection) {
  const auto found = by_connection_.find(connection);
  if (found == by_connection_.end()) return;
  const std::shared_ptr<Query> query = found->second;
  Finish(*query);
}

void FloorReader::Flush(const ShardMap& layout, std::uint64_t now_ms, const SendRequest& send) {
  std::map<std::uint32_t, Queries> by_shard;
  for (const std::shared_ptr<Query>& query : std::exchange(unsent_, {})) {
    if (!query->done) continue;
    for (const std::uint32_t shard : ListShardsOfFilters(layout, query->filters)) {
      if (overdue_.contains(shard)) {
        query->lacks_shard = true;
        continue;
      }
      by_shard[shard].push_back(query);
      ++query->awaited;
    }
    if (query->awaited == 0) Finish(*query);
  }
  for (auto& [shard, queries] : by_shard) {
    requests_.emplace(++last_number_, Request{shard, now_ms, std::move(queries)});
    send(shard, last_number_);
  }
}

void FloorReader::Expire(std::uint64_t now_ms) {
  while (!requests_.empty() && requests_.begin()->second.sent_ms + kWaitMs <= now_ms) {
    const auto request = requests_.extract(requests_.begin());
    overdue_[request.mapped().shard] = request.key();
    for (const std::shared_ptr<Query>& query : request.mapped().queries) {
      if (!query->done) continue;
      query->lacks_shard = true;
      if (--query->awaited == 0) Finish(*query);
    }
  }
}

void FloorReader::TakeResponse(std::uint64_t number, const session::RetainedFloor& floor) {
  const auto request = requests_.extract(number);
  if (!request) {
    std::erase_if(overdue_, [number](const auto& entry) { return entry.second == number; });
    return;
  }
  for (const std::shared_ptr<Query>& query : request.mapped().queries) {
    if (!query->done) continue;
    query->floor.insert(query->floor.end(), floor.begin(), floor.end());
    if (--query->awaited == 0) Finish(*query);
  }
}

void FloorReader::Finish(Query& query) {
  by_connection_.erase(query.connection);
  if (query.lacks_shard) counters_.CountUnordered(session::UnorderedCause::kSubscribe);
  session::RetainedFloor floor = std::move(query.floor);
  std::ranges::sort(floor, {}, &session::RetainedVersion::shard);
  std::exchange(query.done, nullptr)(std::move(floor));
}

void FloorReader::Clear() {
  unsent_.clear();
  requests_.clear();
  overdue_.clear();
  by_connection_.clear();
}

}  // namespace tern::replica
