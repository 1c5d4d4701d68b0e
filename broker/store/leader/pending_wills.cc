#include "broker/store/leader/pending_wills.h"

#include <algorithm>

namespace tern::replica {

void PendingWills::Follow(const ShardOutbox& outbox) {
  const std::uint64_t trimmed = outbox.trimmed_up_to();
  while (!clients_.empty() && clients_.begin()->first <= trimmed) {
    const auto& [number, client_id] = *clients_.begin();
    if (Of(client_id) == number) last_.erase(client_id);
    clients_.erase(clients_.begin());
  }
  seen_up_to_ = std::max(seen_up_to_, trimmed);
  for (; seen_up_to_ < outbox.last_number(); ++seen_up_to_) {
    const ShardOutbox::Item& item = outbox.items()[seen_up_to_ - trimmed];
    if (!item.is_will()) continue;
    clients_.emplace(item.number, item.client_id);
    last_[item.client_id] = item.number;
  }
}

std::optional<std::uint64_t> PendingWills::Of(std::string_view client_id) const {
  const auto found = last_.find(client_id);
  if (found == last_.end()) return std::nullopt;
  return found->second;
}

}  // namespace tern::replica
