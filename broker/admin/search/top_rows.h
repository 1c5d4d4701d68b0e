// Selects one page of a search from rows that arrive in any order, in the memory of one page.
//
// Selecting from the pages of several nodes gives the same page as selecting from all their rows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "broker/admin/search/query.h"

namespace tern::admin {

// See ScanRow in search.proto.
struct RowCounters {
  std::uint64_t connection = 0;
  bool durable = false;
  std::uint32_t queued = 0;
  std::uint64_t dropped = 0;
  std::uint64_t dropped_slow = 0;
};

class TopRows {
 public:
  // A page ends with the row that brings its client identifiers to this size.
  static constexpr std::size_t kIdBytesMax = std::size_t{256} << 10U;

  struct Row {
    std::uint64_t rank = 0;
    std::string client_id;
    RowCounters counters;

    [[nodiscard]] SortKey key() const { return {rank, client_id}; }
    [[nodiscard]] bool operator<(const Row& other) const { return key() < other.key(); }
  };

  // `query` outlives this.
  explicit TopRows(const SearchQuery& query) : query_(query) {}

  // Allocates only if the row belongs on the page so far.
  void Offer(std::string_view client_id, const RowCounters& counters);

  [[nodiscard]] const std::set<Row>& rows() const { return rows_; }
  // Whether a row after the page was offered.
  [[nodiscard]] bool has_more() const { return has_more_; }

 private:
  const SearchQuery& query_;
  std::set<Row> rows_;
  std::size_t id_bytes_ = 0;
  bool has_more_ = false;
};

}  // namespace tern::admin
