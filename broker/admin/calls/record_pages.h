// Lists of what the shards keep of clients: by shard, then by client identifier.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <vector>

#include "broker/store/store_view.h"
#include "broker/tenancy/names.h"

namespace tern::admin {

struct RecordPlace {
  std::uint32_t shard = 0;
  std::string client_id;  // the last one that was looked at; empty: none
};

// Of a cursor; an empty one is the beginning. Nothing: this is none.
[[nodiscard]] std::optional<RecordPlace> ParseRecordPlace(const std::string& cursor);
[[nodiscard]] std::string TextOf(const RecordPlace& place);

inline auto StopAt(std::size_t wanted) {
  return [wanted](std::size_t rows) { return rows == wanted; };
}

template <typename Row>
struct RecordSlice {
  std::vector<Row> rows;
  RecordPlace next;
};

// On the store's loop, for about a tenth of a millisecond: rows until `is_full` of their number.
// `show` makes one of a record, or nothing. With a tenant, neither rows nor the next place are
// another's.
template <typename Row, typename Show>
RecordSlice<Row> ReadRecords(const replica::StoreView& leader, const RecordPlace& from,
                             std::string_view tenant, const auto& is_full, const Show& show) {
  constexpr std::uint32_t kRecordsMax = 200;
  RecordSlice<Row> slice;
  const auto& all = leader.shard(from.shard).sessions().all();
  const std::string prefix = tenancy::QualifyName(tenant, "");
  auto at = all.upper_bound(std::max(from.client_id, prefix));
  for (std::uint32_t n = 0; at != all.end() && at->first.starts_with(prefix); ++at) {
    if (is_full(slice.rows.size()) || n++ == kRecordsMax) {
      slice.next = {from.shard, std::string(std::prev(at)->first)};
      return slice;
    }
    if (std::optional<Row> row = show(*at->second)) slice.rows.push_back(*std::move(row));
  }
  slice.next = {from.shard + 1, {}};
  return slice;
}

}  // namespace tern::admin
