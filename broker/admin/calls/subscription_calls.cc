// Subscriptions: first the durable ones, shard by shard, then those of the clients on each reactor,
// which end with the connection.
#include <algorithm>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/node_pages.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/calls/shard_range.h"
#include "broker/admin/calls/subscription_query.h"
#include "broker/session/client.h"
#include "broker/store/protocol/shard_map.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

constexpr std::string_view kDurable = "durable";
constexpr std::string_view kEphemeral = "ephemeral";

// Subscriptions, or clients without any, that one slice looks at.
constexpr std::uint32_t kSliceSteps = 400;

// Where a list goes on. Shards come before reactors: they are the same on every node, so another
// one can go on with them.
struct Place {
  std::uint32_t home = 0;   // a shard; behind the last one, a reactor
  std::string client_id;    // in a shard: whose turn it is
  std::string filter;       // and the last one that was looked at; empty: none
  std::uint32_t slot = 0;   // on a reactor: of the connection
  std::uint32_t place = 0;  // and of the subscription among the client's
};

struct SubscriptionSlice {
  std::vector<v1::Subscription> found;
  Place next;
};

v1::Subscription& AddTo(SubscriptionSlice& slice, std::string_view client_id,
                        std::string_view filter) {
  v1::Subscription& row = slice.found.emplace_back();
  row.set_client_id(std::string(client_id));
  row.set_filter(std::string(filter));
  return row;
}

// On the reactor. `only`: the place is of this client, and no other is asked for; empty: all.
SubscriptionSlice ReadEphemeral(const session::Sessions& sessions, const SubscriptionQuery& query,
                                Place from, std::uint32_t wanted, std::string_view only) {
  SubscriptionSlice slice;
  const auto clients = sessions.clients();
  for (std::uint32_t steps = 0; from.slot < clients.size(); ++from.slot, from.place = 0) {
    session::Client* client = clients[from.slot].get();
    if (!only.empty() && (client == nullptr || client->client_id() != only)) break;
    const bool is_wanted = client != nullptr && client->client_id().starts_with(query.prefix());
    auto* subscriptions = is_wanted ? client->subscriptions.get() : nullptr;
    const std::uint32_t places = subscriptions != nullptr ? subscriptions->places() : 0;
    for (; from.place < places; ++from.place) {
      if (slice.found.size() == wanted || ++steps > kSliceSteps) {
        slice.next = from;
        return slice;
      }
      const auto shown = subscriptions->At(from.place);
      if (!shown || !query.Wants(shown->text)) continue;
      v1::Subscription& row = AddTo(slice, client->client_id(), shown->text);
      row.set_qos(static_cast<std::uint32_t>(shown->subscriber.qos()));
      row.set_no_local(shown->subscriber.no_local());
      row.set_retain_as_published(shown->subscriber.retain_as_published());
      row.set_subscription_identifier(shown->subscriber.identifier);
    }
    if (!only.empty()) break;
    if (++steps > kSliceSteps) {
      slice.next = {from.home, {}, {}, from.slot + 1, 0};
      return slice;
    }
  }
  slice.next.home = from.home + 1;
  return slice;
}

// On the store's loop.
SubscriptionSlice ReadDurable(const replica::StoreView& leader, const SubscriptionQuery& query,
                              const Place& from, std::uint32_t wanted, std::string_view only) {
  SubscriptionSlice slice;
  const auto& all = leader.shard(from.home).sessions().all();
  std::uint32_t steps = 0;
  for (auto at = all.lower_bound(std::max(from.client_id, query.prefix()));
       at != all.end() && at->first.starts_with(query.prefix()); ++at) {
    const replica::SessionRecord& record = *at->second;
    if (!only.empty() && at->first != only) break;
    // The filter is of the client that the place names; that one may have gone.
    const bool goes_on = at->first == from.client_id && !from.filter.empty();
    const auto& kept = record.subscriptions;
    std::string_view previous = goes_on ? std::string_view(from.filter) : std::string_view();
    for (auto each = kept.UpperBound(previous); each != kept.end(); ++each) {
      if (slice.found.size() == wanted || ++steps > kSliceSteps) {
        slice.next.home = from.home;
        slice.next.client_id = record.client_id;
        slice.next.filter = previous;
        return slice;
      }
      const auto [text, subscription] = *each;
      previous = text;
      if (!query.Wants(text)) continue;
      v1::Subscription& row = AddTo(slice, record.client_id, text);
      const session::SubscriptionOptions& options = subscription.options;
      row.set_qos(static_cast<std::uint32_t>(options.qos));
      row.set_no_local(options.no_local);
      row.set_retain_as_published(options.retain_as_published);
      row.set_subscription_identifier(options.identifier);
      row.set_durable(true);
    }
    if (++steps > kSliceSteps) {
      slice.next.home = from.home;
      slice.next.client_id = record.client_id;
      // Nothing is greater than this, so the client is done.
      slice.next.filter = "\xFF";
      return slice;
    }
  }
  slice.next.home = from.home + 1;
  return slice;
}

std::string TextOf(const Place& place) {
  return EncodeCursor(place.home, place.client_id, place.filter, place.slot, place.place);
}

class Lister {
 public:
  Lister(NodeCalls& node, const v1::ListSubscriptionsRequest& request)
      : node_(node),
        request_(request),
        query_(request.filter(), request.topic(), request.tenant()),
        shards_(node.store().shards()),
        first_(request.kind() == kEphemeral ? shards_ : 0),
        end_(request.kind() == kDurable
                 ? shards_
                 : shards_ + static_cast<std::uint32_t>(node.reactors().size())) {}

  Outcome List(v1::ListSubscriptionsResponse& answer) {
    Place place;
    if (!DecodeCursor(request_.cursor(), place.home, place.client_id, place.filter, place.slot,
                      place.place)) {
      return RejectCursor();
    }
    const bool only = !request_.client_id().empty();
    if (only && request_.cursor().empty()) {
      if (Outcome found = FindClient(place); !found.done()) return found;
    }
    place.home = std::max(place.home, first_);
    const std::uint32_t end = only ? std::min(place.home + 1, end_) : end_;
    Page page(request_.limit());
    while (place.home < end) {
      const std::uint32_t wanted = page.wanted();
      if (wanted == 0) break;
      auto slice = Read(place, wanted);
      if (!slice) return TooSlow();
      page.Took(slice->found.size());
      for (v1::Subscription& row : slice->found) answer.add_subscriptions()->Swap(&row);
      const std::uint32_t before = std::exchange(place, std::move(slice->next)).home;
      // The next leader is asked for the rest. A search for few rows would otherwise scan it twice.
      if (place.home != before && IsLedElsewhere(place.home)) break;
    }
    if (place.home < end) answer.set_next(TextOf(place));
    return {};
  }

 private:
  [[nodiscard]] bool IsLedElsewhere(std::uint32_t home) const {
    return home < shards_ && !node_.store().OfShard(home).store().shard(home).is_local();
  }

  std::optional<SubscriptionSlice> Read(const Place& place, std::uint32_t wanted) {
    const std::string& only = request_.client_id();
    if (place.home >= shards_) {
      session::Sessions& sessions = *node_.reactors()[place.home - shards_];
      return Ask(sessions.reactor(), [&sessions, query = query_, place, wanted, only] {
        return ReadEphemeral(sessions, query, place, wanted, only);
      });
    }
    replica::ShardLoop& home = node_.store().OfShard(place.home);
    return Ask(home.loop(), [&leader = home.view(), query = query_, place, wanted, only] {
      return ReadDurable(leader, query, place, wanted, only);
    });
  }

  // Where the subscriptions of the one client stand.
  Outcome FindClient(Place& place) {
    struct Whereabouts {
      net::ConnectionHandle connection;
      bool durable = false;
    };
    const std::string& client_id = request_.client_id();
    replica::ShardLoop& home = node_.store().OfClient(client_id);
    const auto found = Ask(home.loop(), [&store = home.store(), client_id] {
      return Whereabouts{store.ConnectionOf(client_id),
                         store.view().FindSession(client_id) != nullptr};
    });
    if (!found) return TooSlow();
    const auto reactor = node_.ReactorOf(found->connection);
    if (found->durable && request_.kind() != kEphemeral) {
      place.home = node_.store().map().ShardOfClient(client_id, shards_);
      place.client_id = client_id;
    } else if (!found->durable && reactor && request_.kind() != kDurable) {
      place.home = shards_ + *reactor;
      place.slot = found->connection.slot();
    } else {
      return {Kind::kNotFound, client_id + " has no session and is not connected"};
    }
    return {};
  }

  NodeCalls& node_;
  const v1::ListSubscriptionsRequest& request_;
  const SubscriptionQuery query_;
  const std::uint32_t shards_;
  const std::uint32_t first_;  // homes from here
  const std::uint32_t end_;    // to here are asked for
};

// `part` is "durable", or "ephemeral" with a blank and a node's name.
Outcome ReadSubscriptionPart(const Cluster& cluster, const std::string& part,
                             v1::ListSubscriptionsRequest& request,
                             v1::ListSubscriptionsResponse& page, std::string& node) {
  request.set_kind(part.substr(0, part.find(' ')));
  ShardRange range;
  if (part != kDurable) {
    node = part.substr(part.find(' ') + 1);
  } else if (!request.client_id().empty()) {
    std::vector<std::string> leaders;
    Outcome found = cluster.FindClientLeaders({request.client_id()}, leaders);
    if (!found.done()) return found;
    node = leaders.front();
  } else {
    if (Outcome found = FindShardRange(cluster, request.cursor(), range); !found.done())
      return found;
    node = range.leader;
  }
  Outcome outcome = CallForPage(cluster, node, rpc::ListSubscriptions, request, page);
  // After a failure too, so that the list continues with the next leader.
  ClipPage(range, TextOf(Place{range.end, {}, {}, 0, 0}), *page.mutable_subscriptions(),
           *page.mutable_next());
  return outcome;
}

Outcome ListSubscriptions(const Cluster& cluster, const v1::ListSubscriptionsRequest& request,
                          v1::ListSubscriptionsResponse& response) {
  if (!request.kind().empty() && request.kind() != kDurable && request.kind() != kEphemeral) {
    return {Kind::kInvalid, "kind: expected durable or ephemeral"};
  }
  std::vector<std::string> up;
  if (Outcome listing = cluster.ListUp(up); !listing.done()) return listing;
  std::vector<std::string> parts;
  if (request.kind() != kEphemeral) parts.emplace_back(kDurable);
  if (request.kind() != kDurable) {
    for (const std::string& node : up) parts.push_back(std::string(kEphemeral) + ' ' + node);
  }
  return ListParts(cluster, parts, std::bind_front(ReadSubscriptionPart, std::cref(cluster)),
                   &v1::ListSubscriptionsResponse::subscriptions_size, request, response);
}

}  // namespace

void AddSubscriptionCalls(NodeCalls& node, Cluster& cluster) {
  const auto list_own = [&node](const auto& request, auto& response) -> Outcome {
    if (const auto problem = SubscriptionQuery::Problem(request.filter(), request.topic())) {
      return {Kind::kInvalid, *problem};
    }
    return Lister(node, request).List(response);
  };
  cluster.Add(rpc::ListSubscriptions, list_own, ListSubscriptions);
}

}  // namespace tern::admin
