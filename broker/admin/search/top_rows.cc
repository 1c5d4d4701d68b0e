#include "broker/admin/search/top_rows.h"

#include <iterator>

namespace tern::admin {

void TopRows::Offer(std::string_view client_id, const RowCounters& counters) {
  const SortKey key{query_.GetRank(counters.queued, counters.dropped + counters.dropped_slow),
                    client_id};
  if (!query_.IsAfterCursor(key)) return;
  const bool is_full = rows_.size() >= query_.limit || id_bytes_ >= kIdBytesMax;
  if (is_full && rows_.rbegin()->key() < key) {
    has_more_ = true;
    return;
  }
  if (!rows_.insert({key.rank, std::string(client_id), counters}).second) return;
  id_bytes_ += client_id.size();
  while (rows_.size() > query_.limit ||
         id_bytes_ - rows_.rbegin()->client_id.size() >= kIdBytesMax) {
    id_bytes_ -= rows_.rbegin()->client_id.size();
    rows_.erase(std::prev(rows_.end()));
    has_more_ = true;
  }
}

}  // namespace tern::admin
