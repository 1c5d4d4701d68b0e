#include "broker/admin/streams/stream_info.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/field.h"
#include "broker/tenancy/names.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using google::protobuf::util::TimeUtil;

constexpr std::size_t kShownMembersMax = 1000;

std::string ShowDefinedSize(std::uint64_t bytes) {
  return config::FormatValue(config::Form::kBytes, &bytes);
}

std::string ShowDefinedDuration(std::uint64_t duration_ms) {
  std::chrono::milliseconds duration(duration_ms);
  return config::FormatValue(config::Form::kPlain, &duration);
}

std::string ShowMaxAge(const streams::Retention& retention) {
  return retention.max_age_ms == streams::kNever ? "never"
                                                 : ShowDefinedDuration(retention.max_age_ms);
}

const char* ShowFullPolicy(const streams::Stream& stream) {
  return stream.refuses_when_full ? "refuse" : "drop_oldest";
}

const char* ShowStreamKind(const streams::Catalog& catalog, const streams::Stream& stream) {
  if (stream.role == streams::Stream::Role::kPlain) return "stream";
  if (stream.role == streams::Stream::Role::kDeadLetters) return "dead_letters";
  return ShowConsumerKind(*catalog.FindQueue(stream.id));
}

v1::StreamInfo SumStreamPartitions(const StreamStatus& status, const streams::Stream& stream) {
  v1::StreamInfo info;
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    const streams::PartitionStatus* const part = status.Find(stream, partition);
    if (part == nullptr) {
      info.set_partial(true);
      continue;
    }
    v1::StreamPartition& row = *info.add_partitions();
    row.set_partition(partition);
    row.set_shard(stream.ShardOf(partition, status.catalog->shards()));
    row.set_messages(part->CountRecords());
    row.set_bytes(part->CountBytes());
    row.set_first_offset(part->first.offset);
    row.set_next_offset(part->end.offset);
    row.set_full(part->is_full);
    info.set_messages(info.messages() + row.messages());
    info.set_bytes(info.bytes() + row.bytes());
    info.set_full(info.full() || row.full());
    if (row.messages() == 0) continue;
    *row.mutable_oldest() = ShowRecordTime(part->GetOldestTimeUs());
    if (!info.has_oldest() || row.oldest() < info.oldest()) *info.mutable_oldest() = row.oldest();
    *info.mutable_newest() = std::max(info.newest(), ShowRecordTime(part->GetNewestTimeUs()));
  }
  return info;
}

void AddBusiestMembers(const std::map<std::string_view, std::uint32_t>& in_flight,
                       v1::QueueInfo& info) {
  using Member = std::pair<std::string_view, std::uint32_t>;
  std::vector<Member> members(in_flight.begin(), in_flight.end());
  info.set_member_count(static_cast<std::uint32_t>(members.size()));
  std::ranges::stable_sort(members, std::greater(), &Member::second);
  members.resize(std::min(members.size(), kShownMembersMax));
  for (const auto& [client_id, count] : members) {
    v1::QueueMember& row = *info.add_members();
    row.set_client_id(std::string(client_id));
    row.set_in_flight(count);
  }
}

v1::QueueInfo SumQueuePartitions(const StreamStatus& status, const streams::Queue& queue) {
  const streams::Stream& stream = *status.catalog->FindStream(queue.stream);
  v1::QueueInfo info;
  std::map<std::string_view, std::uint32_t> in_flight;
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    const streams::QueueStatus* const part = status.Find(queue, partition);
    if (part == nullptr) continue;
    v1::QueuePartition& row = *info.add_partitions();
    row.set_partition(partition);
    row.set_shard(stream.ShardOf(partition, status.catalog->shards()));
    row.set_lag_messages(part->lag);
    row.set_lag_s(status.GetLagSeconds(*part));
    row.set_blocked(part->is_blocked);
    info.set_lag_messages(info.lag_messages() + part->lag);
    info.set_lag_s(std::max(info.lag_s(), row.lag_s()));
    info.set_blocked(info.blocked() || part->is_blocked);
    info.set_retrying(info.retrying() + part->retrying);
    info.set_finished(info.finished() + part->finished);
    info.set_lost(info.lost() + part->lost);
    info.set_dead_letters_total(info.dead_letters_total() + part->dead_letters);
    for (const streams::QueueStatus::Member& member : part->members) {
      in_flight[member.client_id] += member.in_flight;
      info.set_in_flight(info.in_flight() + member.in_flight);
    }
  }
  AddBusiestMembers(in_flight, info);
  return info;
}

template <typename Status>
const Status* FindStatusOrEmpty(const std::map<streams::PartitionKey, Status>& all,
                                streams::PartitionKey key) {
  static const Status kEmpty{};
  const auto found = all.find(key);
  return found == all.end() ? &kEmpty : &found->second;
}

// With all defaults, in the form that creates it again.
v1::StreamDefinition ShowDefinition(const streams::Stream& stream) {
  v1::StreamDefinition shown;
  shown.set_name(stream.name);
  for (const std::string& filter : stream.filters) shown.add_filters(filter);
  shown.set_partitions(stream.partitions);
  shown.set_max_age(ShowMaxAge(stream.retention));
  shown.set_max_bytes(ShowDefinedSize(stream.retention.max_bytes));
  shown.set_full(ShowFullPolicy(stream));
  shown.set_keep_qos0(stream.keeps_qos0);
  return shown;
}

v1::QueueDefinition ShowDefinition(const streams::Catalog& catalog, const streams::Queue& queue) {
  v1::QueueDefinition shown;
  shown.set_name(queue.name);
  shown.set_filter(queue.filter);
  shown.set_order(queue.orders_by_topic ? "topic" : "none");
  shown.set_ack_timeout(ShowDefinedDuration(queue.ack_timeout_ms));
  // Left out by default, so that 0.8 can restore the backup.
  if (queue.prefetch != 0) shown.set_prefetch(queue.prefetch);
  shown.mutable_retry()->set_attempts(queue.attempts);
  shown.mutable_retry()->set_min(ShowDefinedDuration(queue.retry_min_ms));
  shown.mutable_retry()->set_max(ShowDefinedDuration(queue.retry_max_ms));
  const streams::Retention& dead = catalog.FindStream(queue.dead_letters())->retention;
  shown.mutable_dead_letters()->set_max_age(ShowMaxAge(dead));
  shown.mutable_dead_letters()->set_max_bytes(ShowDefinedSize(dead.max_bytes));
  const streams::Stream& stream = *catalog.FindStream(queue.stream);
  if (queue.stream == queue.id) {
    shown.set_partitions(stream.partitions);
    shown.set_max_bytes(ShowDefinedSize(stream.retention.max_bytes));
    shown.set_full(ShowFullPolicy(stream));
  } else {
    shown.set_stream(stream.name);
    shown.set_start(queue.starts_at_latest ? "latest" : "earliest");
  }
  return shown;
}

}  // namespace

void StreamStatus::Add(std::uint32_t shard, const streams::Reply& reply) {
  shards.insert(shard);
  for (const streams::PartitionStatus& part : reply.partitions) partitions[part.key] = part;
  for (const streams::QueueStatus& part : reply.queues) queues[part.key] = part;
}

void StreamStatus::Merge(const StreamStatus& part) {
  if (part.now_us >= now_us) {
    catalog = part.catalog;
    now_us = part.now_us;
  }
  shards.insert(part.shards.begin(), part.shards.end());
  partitions.insert(part.partitions.begin(), part.partitions.end());
  queues.insert(part.queues.begin(), part.queues.end());
}

const streams::PartitionStatus* StreamStatus::Find(const streams::Stream& stream,
                                                   std::uint32_t partition) const {
  if (!shards.contains(stream.ShardOf(partition, catalog->shards()))) return nullptr;
  return FindStatusOrEmpty(partitions, {stream.id, partition});
}

const streams::QueueStatus* StreamStatus::Find(const streams::Queue& queue,
                                               std::uint32_t partition) const {
  if (Find(*catalog->FindStream(queue.stream), partition) == nullptr) return nullptr;
  return FindStatusOrEmpty(queues, {queue.id, partition});
}

double StreamStatus::GetLagSeconds(const streams::QueueStatus& queue) const {
  if (queue.oldest_time_us == 0 || queue.oldest_time_us > now_us) return 0;
  return static_cast<double>(now_us - queue.oldest_time_us) / 1e6;
}

v1::StreamInfo ShowStream(const StreamStatus& status, const streams::Stream& stream) {
  v1::StreamInfo info = SumStreamPartitions(status, stream);
  *info.mutable_definition() = ShowDefinition(stream);
  info.set_id(std::to_string(stream.uid));
  info.set_kind(ShowStreamKind(*status.catalog, stream));
  info.set_source(stream.is_from_file ? "file" : "api");
  info.set_limit_bytes(stream.retention.max_bytes);
  for (const streams::Id id : status.catalog->ListConsumers(stream.id)) {
    const streams::Queue& queue = *status.catalog->FindQueue(id);
    const v1::QueueInfo sum = SumQueuePartitions(status, queue);
    v1::StreamConsumer& consumer = *info.add_consumers();
    consumer.set_name(queue.name);
    consumer.set_kind(ShowConsumerKind(queue));
    consumer.set_lag_messages(sum.lag_messages());
    consumer.set_lag_s(sum.lag_s());
    consumer.set_lost(sum.lost());
  }
  return info;
}

v1::QueueInfo ShowQueue(const StreamStatus& status, const streams::Queue& queue) {
  const streams::Catalog& catalog = *status.catalog;
  v1::QueueInfo info = SumQueuePartitions(status, queue);
  *info.mutable_definition() = ShowDefinition(catalog, queue);
  info.set_source(queue.is_from_file ? "file" : "api");
  const v1::StreamInfo stream = SumStreamPartitions(status, *catalog.FindStream(queue.stream));
  info.set_partial(stream.partial());
  info.set_bytes(stream.bytes());
  info.set_full(stream.full());
  info.set_dead_letters(
      SumStreamPartitions(status, *catalog.FindStream(queue.dead_letters())).messages());
  return info;
}

google::protobuf::Timestamp ShowRecordTime(std::uint64_t time_us) {
  // JSON cannot express a time after the year 9999, which an import could bring.
  constexpr std::uint64_t kTimeMaxUs = std::uint64_t{TimeUtil::kTimestampMaxSeconds} * 1'000'000;
  return TimeUtil::MicrosecondsToTimestamp(
      static_cast<std::int64_t>(std::min(time_us, kTimeMaxUs)));
}

std::string QualifyStreamFilter(std::string_view stream, const std::string& filter) {
  if (filter.empty() || tenancy::HasPrefix(filter)) return filter;
  return tenancy::QualifyTopic(tenancy::SplitStream(stream).tenant, filter);
}

}  // namespace tern::admin
