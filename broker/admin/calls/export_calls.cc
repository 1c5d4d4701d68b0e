// What a backup reads: sessions with their queues, and retained messages, page by page.
//
// A session's subscriptions and the numbers of what is queued are of one moment; later pages have
// what is left of those messages.
#include <algorithm>
#include <future>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/calls/queue_reader.h"
#include "broker/admin/calls/record_pages.h"
#include "broker/admin/calls/retained.h"
#include "broker/admin/calls/stored_message.h"
#include "broker/admin/nodes/routes.h"
#include "broker/routing/dollar_filter.h"
#include "broker/store/protocol/shard_map.h"
#include "broker/streams/subscription.h"
#include "storage/base/fields.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

// Retained messages that are looked at in one turn.
constexpr std::uint32_t kExportSliceMessages = 16;
// What one turn of the store copies of sessions, in bytes. A session, subscription or message also
// counts with a fixed cost.
constexpr std::size_t kTurnCost = std::size_t{128} << 10;
constexpr std::size_t kItemCost = 1024;
// Ends a page among clients that have nothing to export.
constexpr int kPageTurnsMax = 200;

// Offsets do not survive a restore, so a backup has only sequence numbers.
void ShowPosition(const streams::Catalog& catalog, std::span<const std::uint64_t> numbers,
                  v1::Subscription& subscription) {
  if (numbers.empty()) return;
  const streams::Stream* const stream =
      streams::ResolveSubscription(catalog, subscription.filter()).stream;
  // If its stream is deleted, it reads the next one of that name from the beginning.
  if (stream == nullptr) return subscription.mutable_position()->add_times_us(0);
  for (const streams::ReaderStart& start : streams::DecodePosition(numbers, *stream).partitions) {
    subscription.mutable_position()->add_times_us(start.time_us);
  }
}

void ShowSession(const streams::Catalog& catalog, const replica::Shard& shard,
                 const replica::SessionRecord& record, v1::StoredSession& session) {
  session.set_client_id(record.client_id);
  session.set_user_name(record.user_name);
  session.set_session_expiry_s(record.expiry_s);
  for (const auto& [text, kept] : record.subscriptions) {
    v1::Subscription& subscription = *session.add_subscriptions();
    subscription.set_filter(std::string(text));
    subscription.set_qos(static_cast<std::uint32_t>(kept.options.qos));
    subscription.set_no_local(kept.options.no_local);
    subscription.set_retain_as_published(kept.options.retain_as_published);
    subscription.set_subscription_identifier(kept.options.identifier);
    subscription.set_durable(true);
    ShowPosition(catalog, shard.streams().FindPositions(record.id, text), subscription);
  }
  for (const auto& [packet_id, received] : record.received) {
    session.add_received_packet_ids(packet_id);
  }
  if (record.bridge != nullptr) {
    const config::BridgeQueue& queue = record.bridge->claim().queue;
    v1::StoredBridge& bridge = *session.mutable_bridge();
    bridge.set_max_messages(queue.messages);
    bridge.set_max_bytes(queue.bytes);
    bridge.set_drop_oldest(queue.full == config::QueueFull::kDropOldest);
    bridge.set_keep_qos0(queue.keep_qos0);
  }
}

// A session whose queue is being read.
struct SessionExport {
  v1::StoredSession session;
  QueuePlace place;
  std::future<QueueSlice> slice = {};  // from place.next on, if that has been requested
};

// On the store's loop.
SessionExport BeginExport(const streams::Catalog& catalog, replica::ShardLoop& store,
                          std::uint32_t shard, const replica::SessionRecord& record) {
  SessionExport begun{{}, {shard, record.id, 1, record.queue.last_sequence()}};
  ShowSession(catalog, store.view().shard(shard), record, begun.session);
  if (record.queue.messages().size() == 0) {
    begun.place.next = begun.place.last + 1;
    return begun;
  }
  std::promise<QueueSlice> promise;
  begun.slice = promise.get_future();
  ReadQueue(store, begun.place, std::move(promise));
  return begun;
}

// Adds messages until the queue ends or `page_bytes` reaches the size of a page.
Outcome ContinueExport(NodeCalls& node, SessionExport& running, std::size_t& page_bytes,
                       v1::ExportSessionResponse& response) {
  QueuePlace& place = running.place;
  replica::ShardLoop& store = node.store().OfShard(place.shard);
  while (place.next <= place.last && page_bytes < kExportBytes) {
    std::optional<QueueSlice> slice;
    if (!running.slice.valid()) {
      slice = Await<QueueSlice>(store.loop(), [&store, place](auto promise) {
        ReadQueue(store, place, std::move(promise));
      });
    } else if (running.slice.wait_for(kPatience) == std::future_status::ready) {
      slice = running.slice.get();
    }
    if (!slice) return TooSlow();
    if (!slice->readable) return {Kind::kInternal, "cannot read the queued messages from disk"};
    AttachPayloads(*slice);
    for (v1::StoredMessage& message : slice->messages) {
      page_bytes += message.ByteSizeLong();
      response.add_queued()->Swap(&message);
    }
    place.next = slice->next;
  }
  if (place.next <= place.last) {
    response.set_next(EncodeCursor(place.shard, place.session.raw(), place.next, place.last));
  }
  return {};
}

Outcome ExportSession(NodeCalls& node, const v1::ExportSessionRequest& request,
                      v1::ExportSessionResponse& response) {
  SessionExport running;
  if (request.cursor().empty()) {
    replica::ShardLoop& store = node.store().OfClient(request.client_id());
    auto begun = Ask(store.loop(), [&store, client_id = request.client_id(),
                                    catalog = node.store().shared().catalog_source.Get()] {
      std::optional<SessionExport> found;
      if (const replica::SessionRecord* const record = store.view().FindSession(client_id)) {
        const std::uint32_t shard = store.view().ShardOfClient(client_id);
        found = BeginExport(*catalog, store, shard, *record);
      }
      return found;
    });
    if (!begun) return TooSlow();
    if (!*begun || node.LacksTenant(request.client_id()))
      return {Kind::kNotFound, "no session found for client " + request.client_id()};
    running = **std::move(begun);
    response.mutable_session()->Swap(&running.session);
  } else {
    QueuePlace& place = running.place;
    std::uint64_t session = 0;
    if (!DecodeCursor(request.cursor(), place.shard, session, place.next, place.last) ||
        place.shard >= node.store().map().capacity) {
      return RejectCursor();
    }
    place.shard = node.store().ShardOfClient(request.client_id());  // It may have split.
    place.session = replica::SessionId(session);
  }
  std::size_t bytes = 0;
  return ContinueExport(node, running, bytes, response);
}

// On the store's loop. The queues' pages are then read from disk together.
RecordSlice<SessionExport> BeginExports(const streams::Catalog& catalog, replica::ShardLoop& store,
                                        const RecordPlace& from, std::string_view tenant) {
  std::size_t cost = 0;
  const auto is_full = [&cost](std::size_t /*rows*/) { return cost >= kTurnCost; };
  return ReadRecords<SessionExport>(
      store.view(), from, tenant, is_full, [&](const replica::SessionRecord& record) {
        std::optional<SessionExport> begun;
        if (!record.durable || record.expiry_s == 0) return begun;
        cost += kItemCost * (1 + record.subscriptions.size());
        for (auto at = record.queue.messages().LowerBound(0); at && cost < kTurnCost; ++at) {
          cost += kItemCost + at->cost;
        }
        begun = BeginExport(catalog, store, from.shard, record);
        return begun;
      });
}

Outcome ExportOwnShard(NodeCalls& node, const v1::ExportShardRequest& request,
                       v1::ExportShardResponse& response) {
  std::optional<RecordPlace> place = ParseRecordPlace(request.cursor());
  const replica::ShardMap& map = node.store().map();
  const std::uint32_t shards = node.store().shards();
  if (request.shard() >= shards) return ReportNoShardLeader();
  // A child continues with the cursor of the shard that it has split from.
  if (!place || place->shard >= shards ||
      (!request.cursor().empty() &&
       map.GetAncestor(request.shard(), std::max(place->shard + 1, map.shards)) != place->shard)) {
    return RejectCursor();
  }
  place->shard = request.shard();
  response.set_shards(shards);
  for (std::uint32_t child = request.shards(); child >= map.shards && child < shards; ++child) {
    if (map.GetAncestor(child, request.shards()) == request.shard()) response.add_children(child);
  }
  replica::ShardLoop& store = node.store().OfShard(request.shard());
  std::size_t bytes = 0;
  for (int turn = 0; turn < kPageTurnsMax; ++turn) {
    auto slice = Ask(store.loop(), [&store, from = *place, tenant = request.tenant(),
                                    catalog = node.store().shared().catalog_source.Get()] {
      return BeginExports(*catalog, store, from, tenant);
    });
    if (!slice) return TooSlow();
    for (SessionExport& running : slice->rows) {
      if (node.LacksTenant(running.session.client_id())) continue;
      v1::ExportSessionResponse& row = *response.add_sessions();
      row.mutable_session()->Swap(&running.session);
      bytes += row.ByteSizeLong();
      if (Outcome read = ContinueExport(node, running, bytes, row); !read.done()) return read;
      if (bytes < kExportBytes) continue;
      response.set_next(TextOf(RecordPlace{request.shard(), row.session().client_id()}));
      return {};
    }
    place = std::move(slice->next);
    if (place->shard != request.shard()) return {};
  }
  response.set_next(TextOf(*place));
  return {};
}

// A shard that has left this node reads as empty, and one that has split as half. So what was read
// counts only if it still leads, and the number of shards is still the one from before.
Outcome ConfirmLeader(NodeCalls& node, std::uint32_t shard, std::uint32_t shards, Outcome read) {
  if (!read.done() && read.kind() != Kind::kNotFound) return read;
  replica::ShardLoop& store = node.store().OfShard(shard);
  const auto leads = Ask(store.loop(), [&store, shard, shards] {
    return store.view().shards() == shards && store.view().OfShard(shard).leads();
  });
  if (!leads) return TooSlow();
  return *leads ? std::move(read) : ReportNoShardLeader();
}

Outcome ExportShard(const Cluster& cluster, const v1::ExportShardRequest& request,
                    v1::ExportShardResponse& response) {
  if (request.shard() >= cluster.shards()) {
    if (request.shard() < request.shards()) return ReportNoShardLeader();  // Another node is ahead.
    return {Kind::kInvalid, "shard: expected less than " + std::to_string(cluster.shards())};
  }
  return cluster.CallShardLeader(request.shard(), rpc::ExportShard, request, response);
}

struct MessageSlice {
  std::vector<v1::StoredMessage> messages;
  std::optional<std::string> next;
};

MessageSlice ReadMessages(const StoreClient::RetainedPage& page) {
  MessageSlice slice;
  for (const session::MessageRef& message : page.messages) {
    ShowStored(message->view(), slice.messages.emplace_back());
  }
  slice.next = page.next;
  return slice;
}

Outcome ExportRetained(NodeCalls& node, const v1::ExportRetainedRequest& request,
                       v1::ExportRetainedResponse& answer) {
  const auto place = ParseCursor(request.cursor());
  if (!place) return RejectCursor();
  std::optional<std::string> from(AsText(*place));
  // "#" does not match topics that start with '$', so a second scan follows it.
  const std::string root = std::string(tenancy::kPrefix) + request.tenant();
  const RetainedRange range = request.tenant().empty()
                                  ? RetainedRange{"#", std::string(routing::kAllDollarTopics)}
                                  : RetainedRange{root + "/#", root + "$/#", true};
  for (std::size_t bytes = 0; from && bytes < kExportBytes;) {
    auto slice = range.Scan(node, *from, kExportSliceMessages, ReadMessages);
    if (!slice) return TooSlow();
    for (v1::StoredMessage& message : slice->messages) {
      // The broker's own values are made anew, and those of a deleted tenant cannot be imported.
      if (!node.CheckWritable(message.topic()).done()) continue;
      bytes += message.ByteSizeLong();
      answer.add_messages()->Swap(&message);
    }
    from = std::move(slice->next);
  }
  if (from) answer.set_next(CursorText(AsBytes(*from)));
  return {};
}

}  // namespace

void AddExportCalls(NodeCalls& node, Cluster& cluster) {
  const auto export_session = [&node](const v1::ExportSessionRequest& request, auto& response) {
    const std::uint32_t shards = node.store().shards();
    return ConfirmLeader(node, node.store().map().ShardOfClient(request.client_id(), shards),
                         shards, ExportSession(node, request, response));
  };
  const auto export_shard = [&node](const v1::ExportShardRequest& request, auto& response) {
    const std::uint32_t shards = node.store().shards();
    return ConfirmLeader(node, request.shard(), shards, ExportOwnShard(node, request, response));
  };
  cluster.Add(rpc::ExportSession, export_session, OnShardLeader());
  cluster.Add(rpc::ExportShard, export_shard,
              [&node](const Cluster& all, const v1::ExportShardRequest& request,
                      v1::ExportShardResponse& response) -> Outcome {
                // An older member may lead a shard at any time.
                if (!node.store().shared().catalog_source.has_format_13()) {
                  return {Kind::kNotFound, "this call needs cluster format 13"};
                }
                return ExportShard(all, request, response);
              });
  cluster.Add(rpc::ExportRetained, node.Bind(ExportRetained));
}

}  // namespace tern::admin
