// Lists the head of a durable session's queue. Payloads are left out, so a read token may ask.
#include <algorithm>
#include <optional>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/calls/queue_reader.h"
#include "broker/admin/nodes/routes.h"
#include "broker/store/protocol/shard_map.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

struct QueueExtent {
  QueuePlace place;
  std::size_t messages = 0;
};

// On the store's loop.
std::optional<QueueExtent> FindQueueExtent(const replica::StoreView& store,
                                           const std::string& client_id) {
  const replica::SessionRecord* const record = store.FindSession(client_id);
  if (record == nullptr) return std::nullopt;
  return QueueExtent{{store.ShardOfClient(client_id), record->id, 1, record->queue.last_sequence(),
                      /*skips_bodies=*/true},
                     record->queue.messages().size()};
}

void DescribeQueuedMessage(const QueueSlice& slice, std::size_t index, v1::QueuedMessage& row) {
  const v1::StoredMessage& message = slice.messages[index];
  const auto body = slice.body_bytes.find(index);
  row.set_topic(message.topic());
  row.set_qos(message.qos());
  row.set_retain(message.retain());
  row.set_payload_bytes(static_cast<std::uint32_t>(
      body != slice.body_bytes.end() ? body->second : message.payload().size()));
  if (message.has_expires_in_s()) row.set_expires_in_s(message.expires_in_s());
  row.set_group(message.group());
}

Outcome ListQueuedMessages(NodeCalls& node, const v1::ListQueuedMessagesRequest& request,
                           v1::ListQueuedMessagesResponse& response) {
  replica::ShardLoop& store = node.store().OfClient(request.client_id());
  const auto found = Ask(store.loop(), [&view = store.view(), client_id = request.client_id()] {
    return FindQueueExtent(view, client_id);
  });
  if (!found) return TooSlow();
  const std::optional<QueueExtent>& extent = *found;
  if (!extent) {
    return {Outcome::Kind::kNotFound, "no durable session found for client " + request.client_id()};
  }
  response.set_queued(static_cast<std::uint32_t>(extent->messages));
  Page page(request.limit());
  for (QueuePlace place = extent->place; place.next <= place.last;) {
    const std::size_t wanted = page.wanted();
    if (wanted == 0) break;
    const auto slice = Await<QueueSlice>(store.loop(), [&store, place](auto promise) {
      ReadQueue(store, place, std::move(promise));
    });
    if (!slice) return TooSlow();
    if (!slice->readable) {
      return {Outcome::Kind::kInternal, "cannot read the queued messages from disk"};
    }
    const std::size_t rows = std::min(wanted, slice->messages.size());
    for (std::size_t i = 0; i < rows; ++i)
      DescribeQueuedMessage(*slice, i, *response.add_messages());
    page.Took(rows);
    place.next = slice->next;
  }
  return {};
}

}  // namespace

void AddQueueCalls(NodeCalls& node, Cluster& cluster) {
  cluster.Add(rpc::ListQueuedMessages, node.Bind(ListQueuedMessages), OnShardLeader());
}

}  // namespace tern::admin
