// What a backup reads: sessions with their queues, and retained messages, page by page.
//
// A session's subscriptions and the numbers of what is queued are of one moment; later pages have
// what is left of those messages.
#include <algorithm>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/calls/queue_reader.h"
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

struct Begun {
  v1::StoredSession session;
  QueuePlace place;
};

// On the store's loop. Nothing: there is no such session.
std::optional<Begun> Begin(const streams::Catalog& catalog, const replica::StoreView& leader,
                           const std::string& client_id) {
  const replica::SessionRecord* record = leader.FindSession(client_id);
  if (record == nullptr) return std::nullopt;
  Begun begun;
  ShowSession(catalog, leader.OfClient(client_id).state(), *record, begun.session);
  begun.place = {replica::ShardOf(client_id, leader.shards()), record->id, 1,
                 record->queue.last_sequence()};
  return begun;
}

Outcome ExportSession(NodeCalls& node, const v1::ExportSessionRequest& request,
                      v1::ExportSessionResponse& answer) {
  QueuePlace place;
  if (request.cursor().empty()) {
    replica::ShardLoop& store = node.store().OfClient(request.client_id());
    auto begun = Ask(store.loop(), [&leader = store.view(), client_id = request.client_id(),
                                    catalog = node.store().shared().catalog_source.Get()] {
      return Begin(*catalog, leader, client_id);
    });
    if (!begun) return TooSlow();
    if (!*begun || node.LacksTenant(request.client_id()))
      return {Kind::kNotFound, "no session found for client " + request.client_id()};
    answer.mutable_session()->Swap(&(*begun)->session);
    place = (*begun)->place;
  } else {
    std::uint64_t session = 0;
    if (!DecodeCursor(request.cursor(), place.shard, session, place.next, place.last) ||
        place.shard >= node.store().shards()) {
      return RejectCursor();
    }
    place.session = replica::SessionId(session);
  }
  replica::ShardLoop& store = node.store().OfShard(place.shard);
  std::size_t bytes = 0;
  while (place.next <= place.last && bytes < kExportBytes) {
    auto slice = Await<QueueSlice>(store.loop(), [&store, place](auto promise) {
      ReadQueue(store, place, std::move(promise));
    });
    if (!slice) return TooSlow();
    if (!slice->readable) return {Kind::kInternal, "cannot read the queued messages from disk"};
    AttachPayloads(*slice);
    for (v1::StoredMessage& message : slice->messages) {
      bytes += message.ByteSizeLong();
      answer.add_queued()->Swap(&message);
    }
    place.next = slice->next;
  }
  if (place.next <= place.last) {
    answer.set_next(EncodeCursor(place.shard, place.session.raw(), place.next, place.last));
  }
  return {};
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
  cluster.Add(rpc::ExportSession, node.Bind(ExportSession), OnShardLeader());
  cluster.Add(rpc::ExportRetained, node.Bind(ExportRetained));
}

}  // namespace tern::admin
