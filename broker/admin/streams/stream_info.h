// Streams and queues as the API shows them. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "broker/streams/calls.h"
#include "ternmq/admin/v1/streams.pb.h"

namespace tern::admin {

// What the leaders of some shards have reported.
struct StreamStatus {
  std::shared_ptr<const streams::Catalog> catalog;
  std::uint64_t now_us = 0;
  std::set<std::uint32_t> shards = {};
  std::map<streams::PartitionKey, streams::PartitionStatus> partitions = {};
  std::map<streams::PartitionKey, streams::QueueStatus> queues = {};
  bool has_format_13 = true;  // in all of `shards`; only for FetchStreamStatus()

  // `reply` is to a call::Describe.
  void Add(std::uint32_t shard, const streams::Reply& reply);
  // `part` covers other shards. The later of the two supplies the catalog and the time.
  void Merge(const StreamStatus& part);
  // Null if the shard has not reported. A partition that it does not have yet is empty.
  [[nodiscard]] const streams::PartitionStatus* Find(const streams::Stream& stream,
                                                     std::uint32_t partition) const;
  [[nodiscard]] const streams::QueueStatus* Find(const streams::Queue& queue,
                                                 std::uint32_t partition) const;
  [[nodiscard]] double GetLagSeconds(const streams::QueueStatus& queue) const;
};

[[nodiscard]] inline const char* ShowConsumerKind(const streams::Queue& consumer) {
  return consumer.is_sink ? "sink" : "queue";
}

[[nodiscard]] ternmq::admin::v1::StreamInfo ShowStream(const StreamStatus& status,
                                                       const streams::Stream& stream);
[[nodiscard]] ternmq::admin::v1::QueueInfo ShowQueue(const StreamStatus& status,
                                                     const streams::Queue& queue);

[[nodiscard]] google::protobuf::Timestamp ShowRecordTime(std::uint64_t time_us);

// For TENANT:NAME a filter may be local, as it is with the field `tenant`.
[[nodiscard]] std::string QualifyStreamFilter(std::string_view stream, const std::string& filter);

}  // namespace tern::admin
