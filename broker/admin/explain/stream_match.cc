#include "broker/admin/explain/stream_match.h"

#include <algorithm>
#include <string>
#include <vector>

#include "broker/admin/streams/stream_info.h"
#include "broker/mqtt/topic.h"
#include "broker/streams/subscription.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

v1::MatchedStream JudgeStream(const streams::Catalog& catalog, const streams::Stream& stream,
                              LackOfRoom lack, const v1::ExplainMessageRequest& query) {
  v1::MatchedStream row;
  row.set_name(stream.name);
  row.set_kind("stream");
  row.set_partition(stream.PartitionOf(query.topic()));
  if (!WouldKeep(stream, query)) {
    row.set_outcome("skipped");
    row.set_detail("stream " + stream.name +
                   " keeps no QoS 0; publish with QoS 1, or set keep_qos0");
  } else if (catalog.Refuses({stream.id, row.partition()}, query.topic())) {
    // QoS 0 still reaches other subscribers.
    row.set_outcome(query.qos() == 0 ? "skipped" : "refused");
    row.set_detail(catalog.IsFull({stream.id, row.partition()})
                       ? "stream " + stream.name + " is full"
                       : "the tenant has used up its share of stream " + stream.name);
  } else if (lack.on_disk || (lack.in_tenant && stream.is_global())) {
    row.set_outcome("skipped");
    row.set_detail(lack.on_disk ? "the disk is full" : "the tenant has reached max_stored_bytes");
  } else {
    row.set_outcome("kept");
    row.set_detail("readers can replay it");
  }
  return row;
}

std::string DescribeConsumption(const streams::Queue& queue) {
  if (queue.is_paused) return "it waits until the sink is resumed";
  if (queue.is_sink)
    return "the sink writes it, if its payload fits the definition; 'ternctl sink test " +
           queue.name + "' shows how";
  return "it waits for one member; $share/" + queue.name + "/" + queue.filter +
         " joins this queue, and gets no copy as a group; members need QoS 1";
}

}  // namespace

bool WouldKeep(const streams::Stream& stream, const v1::ExplainMessageRequest& query) {
  const auto matches = [&query](const std::string& filter) {
    return mqtt::Matches(filter, query.topic());
  };
  return (query.qos() != 0 || stream.keeps_qos0) && std::ranges::any_of(stream.filters, matches);
}

void ExplainStreams(const streams::Catalog& catalog, LackOfRoom lack,
                    const v1::ExplainMessageRequest& query, v1::ExplainMessageResponse& response) {
  if (!catalog.empty() && streams::IsReservedTopic(query.topic())) {
    response.set_refusal("$stream/ and $queue/ are reserved while a stream or queue exists");
    return;
  }
  std::vector<const streams::Stream*> matching;
  catalog.Match(query.topic(), matching);
  for (const streams::Stream* const stream : matching) {
    v1::MatchedStream row = JudgeStream(catalog, *stream, lack, query);
    if (row.outcome() == "refused") response.set_refusal(row.detail());
    if (stream->role == streams::Stream::Role::kPlain) *response.add_streams() = row;
    for (const streams::Id id : catalog.ListConsumers(stream->id)) {
      const streams::Queue& queue = *catalog.FindQueue(id);
      if (!queue.filter.empty() && !mqtt::Matches(queue.filter, query.topic())) continue;
      row.set_name(queue.name);
      row.set_kind(ShowConsumerKind(queue));
      if (row.outcome() == "kept") row.set_detail(DescribeConsumption(queue));
      *response.add_streams() = row;
    }
  }
}

std::vector<std::string> ListStreamAccessTopics(const streams::Catalog& catalog,
                                                const std::string& topic) {
  v1::ExplainMessageRequest query;
  query.set_topic(topic);
  v1::ExplainMessageResponse matched;
  ExplainStreams(catalog, {}, query, matched);
  std::vector<std::string> topics;
  for (const v1::MatchedStream& row : matched.streams()) {
    if (row.kind() != "sink") topics.push_back("$" + row.kind() + "/" + row.name());
  }
  return topics;
}

}  // namespace tern::admin
