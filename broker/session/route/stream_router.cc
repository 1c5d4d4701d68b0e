#include "broker/session/route/stream_router.h"

#include <algorithm>
#include <utility>

#include "broker/mqtt/topic.h"
#include "broker/streams/subscription.h"

namespace tern::session {

StreamRouter::StreamRouter(const routing::Index& index, Counters& counters)
    : index_(index), counters_(counters) {
  static const streams::CatalogSource kNoStreams(1);
  source_ = &kNoStreams;
}

void StreamRouter::Wire(Store& store) {
  store_ = &store;
  ledger_ = store.GetLedger();
  if (store.GetCatalog() != nullptr) source_ = store.GetCatalog();
}

std::optional<DropReason> StreamRouter::Check(std::string_view topic, mqtt::QoS qos) {
  if (streams::IsReservedTopic(topic)) return DropReason::kNotAuthorized;
  if (qos == mqtt::QoS::k0 || !Match(topic, qos)) return std::nullopt;
  std::optional<DropReason> reason;
  for (const Target& target : targets_) {
    if (!catalog_->Refuses(target.key, topic)) continue;
    if (catalog_->IsFull(target.key)) return DropReason::kStreamFull;
    reason = DropReason::kTenantFull;
  }
  return reason;
}

bool StreamRouter::HasFullGlobalStream(std::string_view topic) {
  return !GetCatalog()->empty() && Match(topic, mqtt::QoS::k1) &&
         std::ranges::any_of(targets_, [this](const Target& target) {
           return catalog_->IsFull(target.key) && catalog_->FindStream(target.key.id)->is_global();
         });
}

bool StreamRouter::Match(std::string_view topic, mqtt::QoS qos) {
  if (topic == topic_ && qos == qos_) return !targets_.empty();
  topic_ = topic;
  qos_ = qos;
  targets_.clear();
  catalog_->Match(topic, streams_);
  for (const streams::Stream* const stream : streams_) {
    if (qos == mqtt::QoS::k0 && !stream->keeps_qos0) continue;
    const std::uint32_t partition = stream->PartitionOf(topic);
    targets_.push_back({stream->ShardOf(partition, catalog_->shards()), {stream->id, partition}});
  }
  std::ranges::sort(targets_);
  return !targets_.empty();
}

bool StreamRouter::ReplacesGroup(routing::Slot group, routing::Stamp stamp) {
  if (std::exchange(group_stamp_, stamp) != stamp) group_queues_.clear();
  const auto [known, is_new] = group_queues_.try_emplace(group, nullptr);
  if (is_new) {
    const std::string name = index_.GroupAt(group, stamp);
    const std::size_t slash = name.find('/');
    known->second = catalog_->FindGroupQueue(name.substr(0, slash), name.substr(slash + 1));
  }
  const streams::Queue* const queue = known->second;
  return queue != nullptr && std::ranges::any_of(targets_, [this, queue](const Target& target) {
           return target.key.id == queue->stream &&
                  catalog_->HasStarted(*queue, target.key.partition);
         });
}

std::vector<std::string> StreamRouter::ListReplacedGroups(std::string_view topic, mqtt::QoS qos) {
  std::vector<std::string> groups;
  if (!Match(topic, qos)) return groups;
  for (const Target& target : targets_) {
    for (const streams::Id id : catalog_->ListConsumers(target.key.id)) {
      const streams::Queue& queue = *catalog_->FindQueue(id);
      if (!queue.is_sink && catalog_->HasStarted(queue, target.key.partition) &&
          mqtt::Matches(queue.filter, topic)) {
        groups.push_back(queue.name + '/' + queue.filter);
      }
    }
  }
  return groups;
}

std::uint32_t StreamRouter::Append(Publication& publication, const auth::Names& publisher,
                                   Ticket ticket, bool is_accepted) {
  mqtt::MessageView message = publication.message();
  publisher_.assign(publisher.user_name).append(1, '\0').append(publisher.client_id);
  message.publisher = publisher_;
  const SharedBytes payload = message.payload.size() > mqtt::kInlinePayloadMax
                                  ? publication.shared_payload()
                                  : SharedBytes();
  if (ledger_ != nullptr) ledger_->Refresh(full_tenants_);
  const bool exceeds_quota = full_tenants_.ForbidsCopy(message);
  std::uint32_t answers = 0;
  for (auto target = targets_.begin(); target != targets_.end();) {
    const std::uint32_t shard = target->shard;
    for (keys_.clear(); target != targets_.end() && target->shard == shard; ++target) {
      if (exceeds_quota && catalog_->FindStream(target->key.id)->is_global()) {
        counters_.Drop(DropReason::kTenantFull);
      } else if (is_accepted || !catalog_->Refuses(target->key, message.topic)) {
        keys_.push_back(target->key);
      } else {
        counters_.Drop(DropReason::kStreamFull);
      }
    }
    if (keys_.empty()) continue;
    store_->Append(shard, keys_, message, payload, ticket);
    if (ticket.number != 0) ++answers;
  }
  return answers;
}

}  // namespace tern::session
