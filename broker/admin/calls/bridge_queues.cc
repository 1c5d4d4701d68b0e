#include "broker/admin/calls/bridge_queues.h"

#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/session/reserved_ids.h"
#include "broker/store/protocol/shard_map.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

std::uint64_t GetShardTimeMs(const replica::StoreView& leaders, std::uint32_t shard) {
  return static_cast<std::uint64_t>(leaders.OfShard(shard).now_ms() -
                                    leaders.OfShard(shard).LoopTime(0));
}

v1::BridgeQueue DescribeBridgeQueue(const replica::SessionRecord& record, std::uint64_t now_ms) {
  const auto& messages = record.queue.messages();
  std::uint64_t bytes = record.queue.waiting_bytes();
  for (const replica::QueuedMessage& message : messages) {
    if (message.sequence > record.queue.sent_up_to()) break;
    if (!message.received) bytes += message.cost;
  }
  v1::BridgeQueue queue;
  queue.set_messages(static_cast<std::uint32_t>(messages.size()));
  queue.set_bytes(bytes);
  if (!messages.empty()) {
    const std::uint64_t age_ms = record.bridge->GetAgeMs(messages.begin()->sequence, now_ms);
    queue.set_age_s(static_cast<std::uint32_t>(age_ms / 1000));
  }
  queue.set_dropped(record.queue.dropped());
  queue.set_max_messages(record.bridge->limits().messages);
  queue.set_max_bytes(record.bridge->limits().bytes);
  return queue;
}

struct BridgeQueueFront {
  bool found = false;
  QueuePlace place;  // next 0: no message is undelivered
  mqtt::QoS qos = mqtt::QoS::k1;
  bool expired = false;
};

BridgeQueueFront FindBridgeQueueFront(const replica::StoreView& leaders,
                                      const std::string& client_id) {
  BridgeQueueFront front;
  const replica::SessionRecord* record = leaders.FindSession(client_id);
  front.found = leaders.OfClient(client_id).leads() && record != nullptr;
  if (!front.found) return front;
  const auto first = FindFirstUndelivered(*record);
  if (!first) return front;
  const std::uint32_t shard = leaders.ShardOfClient(client_id);
  front.place = {shard, record->id, first->sequence, first->sequence};
  front.qos = first->qos;
  front.expired = first->sequence > record->queue.sent_up_to() &&
                  leaders.OfShard(shard).MessageLoopTime(first->expires_at_ms) <=
                      leaders.OfShard(shard).now_ms();
  return front;
}

}  // namespace

std::string GetBridgeSessionId(std::string_view name) {
  return std::string(session::kBridgeSessionPrefix).append(name);
}

Outcome ReportUnknownBridge(const std::string& name) {
  return {Outcome::Kind::kNotFound, "no bridge named " + name + " was found"};
}

Outcome ReportConfiguredBridge(const std::string& name, const std::string& nodes) {
  return {Outcome::Kind::kConflict, "cannot delete bridge " + name + ": it is configured on " +
                                        nodes + "; remove it from `bridges` and reload first"};
}

std::vector<BridgeQueueState> ReadBridgeQueues(const replica::ShardLoop& loop) {
  const replica::StoreView& leaders = loop.view();
  constexpr std::string_view kPrefix = session::kBridgeSessionPrefix;
  std::vector<BridgeQueueState> queues;
  for (const std::uint32_t shard : leaders.ListOwn()) {
    if (!leaders.OfShard(shard).leads()) continue;
    const auto& sessions = leaders.shard(shard).sessions().all();
    for (auto at = sessions.lower_bound(kPrefix);
         at != sessions.end() && at->first.starts_with(kPrefix); ++at) {
      const replica::SessionRecord& record = *at->second;
      if (record.bridge == nullptr) continue;
      queues.push_back({record.client_id.substr(kPrefix.size()),
                        DescribeBridgeQueue(record, GetShardTimeMs(leaders, shard)),
                        record.connected()});
    }
  }
  return queues;
}

Outcome ReadFirstMessage(replica::ShardLoop& store, const std::string& client_id,
                         std::optional<FirstBridgeMessage>& first) {
  using Read = std::pair<BridgeQueueFront, std::future<QueueSlice>>;
  // Both steps in one turn: a busy bridge removes the message before the next.
  auto read = Ask(store.loop(), [&store, client_id] {
    const BridgeQueueFront front = FindBridgeQueueFront(store.view(), client_id);
    std::promise<QueueSlice> promise;
    Read result(front, promise.get_future());
    if (front.place.next == 0 || front.expired) {
      promise.set_value({});
    } else {
      ReadQueue(store, front.place, std::move(promise));
    }
    return result;
  });
  if (!read || read->second.wait_for(kPatience) != std::future_status::ready) return TooSlow();
  const BridgeQueueFront& front = read->first;
  if (!front.found) return {Outcome::Kind::kNotFound, "no session of " + client_id + " was found"};
  if (front.place.next == 0) return {};
  QueueSlice slice = read->second.get();
  if (!slice.readable) {
    return {Outcome::Kind::kInternal, "cannot read the first queued message from disk"};
  }
  AttachPayloads(slice);
  v1::BridgeMessage message;
  message.set_qos(static_cast<std::uint32_t>(front.qos));
  if (!slice.messages.empty()) {
    message.set_topic(slice.messages.front().topic());
    message.set_payload_bytes(static_cast<std::uint32_t>(slice.messages.front().payload().size()));
  }
  first = FirstBridgeMessage{front.place.session, front.place.next, std::move(message)};
  return {};
}

}  // namespace tern::admin
