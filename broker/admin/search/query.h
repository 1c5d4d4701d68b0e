// A validated search for clients and sessions: its filters, its order and where its page begins.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/admin/api/outcome.h"
#include "broker/net/network.h"
#include "broker/tenancy/names.h"

namespace ternmq::admin::v1 {
class SearchClientsRequest;
}

namespace tern::admin {

enum class SortOrder : std::uint8_t { kClientId = 0, kQueued = 1, kDropped = 2 };

// A position in the results: higher ranks come first, and equal ones go by client identifier.
struct SortKey {
  std::uint64_t rank = 0;
  std::string_view client_id;

  [[nodiscard]] bool operator<(const SortKey& other) const {
    return rank != other.rank ? rank > other.rank : client_id < other.client_id;
  }
};

struct SearchQuery {
  std::string prefix;
  std::string local_prefix;  // of the identifier, with or without its tenant
  std::string user;
  std::optional<net::Network> network;
  std::string node;
  bool connected = true;
  bool offline = true;
  bool durable = true;
  bool ephemeral = true;
  SortOrder order = SortOrder::kClientId;
  std::uint32_t limit = 0;
  // The last row of the previous page.
  std::uint64_t after_rank = 0;
  std::optional<std::string> after_client_id;

  [[nodiscard]] bool MatchesNames(std::string_view client_id, std::string_view user_name) const {
    return client_id.starts_with(prefix) &&
           (client_id.starts_with(local_prefix) ||
            tenancy::SplitName(client_id).local.starts_with(local_prefix)) &&
           (user.empty() || user == user_name);
  }
  [[nodiscard]] std::uint64_t GetRank(std::uint64_t queued, std::uint64_t dropped) const {
    if (order == SortOrder::kClientId) return 0;
    return order == SortOrder::kQueued ? queued : dropped;
  }
  [[nodiscard]] bool IsAfterCursor(const SortKey& key) const {
    return !after_client_id || SortKey{after_rank, *after_client_id} < key;
  }
};

Outcome ParseSearchQuery(const ternmq::admin::v1::SearchClientsRequest& request,
                         SearchQuery& query);

// The cursor of the page that follows `last`.
[[nodiscard]] std::string MakeSearchCursor(SortOrder order, const SortKey& last);

}  // namespace tern::admin
