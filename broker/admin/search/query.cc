#include "broker/admin/search/query.h"

#include "broker/admin/calls/page.h"
#include "broker/tenancy/names.h"
#include "storage/base/fields.h"
#include "ternmq/admin/v1/search.pb.h"

namespace tern::admin {
namespace {

std::optional<SortOrder> ParseSortOrder(std::string_view text) {
  if (text.empty() || text == "client_id") return SortOrder::kClientId;
  if (text == "queued") return SortOrder::kQueued;
  if (text == "dropped") return SortOrder::kDropped;
  return std::nullopt;
}

bool ReadSearchCursor(const std::string& cursor, SearchQuery& query) {
  std::uint8_t order = 0;
  std::vector<std::uint8_t> client_id;
  if (!DecodeCursor(cursor, order, query.after_rank, client_id)) return false;
  query.after_client_id.emplace(AsText(client_id));
  return order == static_cast<std::uint8_t>(query.order);
}

}  // namespace

Outcome ParseSearchQuery(const ternmq::admin::v1::SearchClientsRequest& request,
                         SearchQuery& query) {
  constexpr auto kInvalid = Outcome::Kind::kInvalid;
  query.prefix = tenancy::QualifyName(request.tenant(), request.prefix());
  if (request.any_tenant() && request.tenant().empty()) query.local_prefix.swap(query.prefix);
  query.user = request.user();
  query.node = request.node();
  if (!request.address().empty()) {
    query.network = net::Network::Parse(request.address());
    if (!query.network) {
      return {kInvalid,
              "address: expected an IP address without a port, a network such as 10.0.0.0/8 whose "
              "host bits are zero, or unix"};
    }
  }
  query.connected = request.state().empty() || request.state() == "connected";
  query.offline = request.state().empty() || request.state() == "offline";
  if (!query.connected && !query.offline) return {kInvalid, "state: expected connected or offline"};
  if (query.network || !query.node.empty()) query.offline = false;
  query.durable = request.kind().empty() || request.kind() == "durable";
  query.ephemeral = request.kind().empty() || request.kind() == "ephemeral";
  if (!query.durable && !query.ephemeral) return {kInvalid, "kind: expected durable or ephemeral"};
  const std::optional<SortOrder> order = ParseSortOrder(request.sort());
  if (!order) return {kInvalid, "sort: expected client_id, queued or dropped"};
  query.order = *order;
  query.limit = Page::ClampLimit(request.limit());
  if (!request.cursor().empty() && !ReadSearchCursor(request.cursor(), query)) {
    return {kInvalid,
            "cursor: invalid; pass the value of next from the previous page of the same search"};
  }
  return {};
}

std::string MakeSearchCursor(SortOrder order, const SortKey& last) {
  return EncodeCursor(static_cast<std::uint8_t>(order), last.rank, AsBytes(last.client_id));
}

}  // namespace tern::admin
