#include "broker/replica/office/floor_reader.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/replica/leader/floor_selection.h"

namespace tern::replica {
namespace {

std::set<std::uint32_t> ListSetsOfFilters(const ShardLayout& layout,
                                          const std::vector<std::string>& filters) {
  std::set<std::uint32_t> sets;
  if (std::ranges::all_of(filters, &ShardLayout::IsExactFilter)) {
    for (const std::string& filter : filters) sets.insert(layout.SetOfRetained(filter));
    return sets;
  }
  for (std::uint32_t set = 0; set < layout.sets; ++set) {
    if (layout.SetHoldsRetained(set)) sets.insert(set);
  }
  return sets;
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

void FloorReader::Flush(const ShardLayout& layout, std::uint64_t now_ms, const SendRequest& send) {
  std::map<std::uint32_t, Queries> by_set;
  for (const std::shared_ptr<Query>& query : std::exchange(unsent_, {})) {
    if (!query->done) continue;
    query->layout = layout;
    for (const std::uint32_t set : ListSetsOfFilters(layout, query->filters)) {
      if (overdue_.contains(set)) {
        query->lacks_set = true;
        continue;
      }
      by_set[set].push_back(query);
      ++query->awaited;
    }
    if (query->awaited == 0) Finish(*query);
  }
  for (auto& [set, queries] : by_set) {
    requests_.emplace(++last_number_, Request{set, now_ms, std::move(queries)});
    send(set, last_number_);
  }
}

void FloorReader::Expire(std::uint64_t now_ms) {
  while (!requests_.empty() && requests_.begin()->second.sent_ms + kWaitMs <= now_ms) {
    const auto request = requests_.extract(requests_.begin());
    overdue_[request.mapped().set] = request.key();
    for (const std::shared_ptr<Query>& query : request.mapped().queries) {
      if (!query->done) continue;
      query->lacks_set = true;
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
  if (query.lacks_set) counters_.CountUnordered(session::UnorderedCause::kSubscribe);
  session::RetainedFloor floor = std::move(query.floor);
  std::ranges::sort(floor, {}, &session::RetainedVersion::shard);
  NarrowFloor(query.layout, query.filters, floor);
  std::exchange(query.done, nullptr)(std::move(floor));
}

void FloorReader::Clear() {
  unsent_.clear();
  requests_.clear();
  overdue_.clear();
  by_connection_.clear();
}

}  // namespace tern::replica
