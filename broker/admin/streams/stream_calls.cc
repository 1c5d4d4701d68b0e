#include "broker/admin/streams/stream_calls.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/streams/dead_letters.h"
#include "broker/admin/streams/durable_readers.h"
#include "broker/admin/streams/merged_page.h"
#include "broker/admin/streams/stream_status.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

Outcome ReportUnknownName(const char* kind, const std::string& name) {
  return {Outcome::Kind::kNotFound, std::string("there is no ") + kind + " named " + name};
}

const streams::Queue* FindWorkQueue(const streams::Catalog& catalog, const std::string& name) {
  const streams::Queue* const queue = catalog.FindQueue(name);
  return queue == nullptr || queue->is_sink ? nullptr : queue;
}

template <typename Info>
void SortByDefinedName(google::protobuf::RepeatedPtrField<Info>& rows) {
  std::sort(rows.pointer_begin(), rows.pointer_end(), [](const Info* a, const Info* b) {
    return a->definition().name() < b->definition().name();
  });
}

Outcome ListStreams(NodeCalls& node, const v1::ListStreamsRequest& request,
                    v1::ListStreamsResponse& response) {
  const StreamStatus status =
      FetchStreamStatus(node, GetCatalog(node), nullptr, kStreamStatusTimeout);
  for (const auto& [id, stream] : status.catalog->definitions().streams) {
    if (!IsListedFor(request.tenant(), stream.name)) continue;
    v1::StreamInfo& info = *response.add_streams();
    info = ShowStream(status, stream);
    info.clear_partitions();
  }
  SortByDefinedName(*response.mutable_streams());
  return {};
}

Outcome ListWorkQueues(NodeCalls& node, const v1::ListStreamsRequest& request,
                       v1::ListQueuesResponse& response) {
  const StreamStatus status =
      FetchStreamStatus(node, GetCatalog(node), nullptr, kStreamStatusTimeout);
  for (const auto& [id, queue] : status.catalog->definitions().queues) {
    if (queue.is_sink || !IsListedFor(request.tenant(), queue.name)) continue;
    v1::QueueInfo& info = *response.add_queues();
    info = ShowQueue(status, queue);
    info.clear_partitions();
    info.clear_members();
  }
  SortByDefinedName(*response.mutable_queues());
  return {};
}

Outcome GetStream(NodeCalls& node, const v1::StreamName& request, v1::StreamInfo& response) {
  const auto catalog = GetCatalog(node);
  const streams::Stream* const stream = catalog->FindStream(request.name());
  if (stream == nullptr) return ReportUnknownName("stream", request.name());
  const StreamStatus status = FetchStreamStatus(node, catalog, stream, kStreamStatusTimeout);
  response = ShowStream(status, *stream);
  if (HasFormat13(node) && !response.partial()) {
    *response.mutable_readers() = FetchDurableReaders(node, status, *stream);
  }
  return {};
}

Outcome GetWorkQueue(NodeCalls& node, const v1::StreamName& request, v1::QueueInfo& response) {
  const auto catalog = GetCatalog(node);
  const streams::Queue* const queue = FindWorkQueue(*catalog, request.name());
  if (queue == nullptr) return ReportUnknownName("queue", request.name());
  const streams::Stream* const stream = catalog->FindStream(queue->stream);
  response = ShowQueue(FetchStreamStatus(node, catalog, stream, kStreamStatusTimeout), *queue);
  return {};
}

Outcome ReadStream(NodeCalls& node, const v1::ReadStreamRequest& request,
                   v1::ReadStreamResponse& response) {
  const auto catalog = GetCatalog(node);
  const streams::Stream* const stream = catalog->FindStream(request.name());
  if (stream == nullptr) return ReportUnknownName("stream", request.name());
  return ReadMergedPage(node, catalog, *stream, request, response);
}

Outcome PurgePartitions(NodeCalls& node, bool is_queue, const v1::StreamName& request,
                        v1::PurgeResponse& response) {
  const auto catalog = GetCatalog(node);
  const streams::Queue* const queue = FindWorkQueue(*catalog, request.name());
  if (is_queue && queue == nullptr) return ReportUnknownName("queue", request.name());
  const streams::Stream* const stream =
      is_queue ? catalog->FindStream(queue->stream) : catalog->FindStream(request.name());
  if (stream == nullptr) return ReportUnknownName("stream", request.name());
  std::vector<streams::Call> calls;
  calls.reserve(stream->partitions);
  for (std::uint32_t partition = 0; partition < stream->partitions; ++partition) {
    calls.push_back(
        {0, stream->ShardOf(partition, catalog->shards()),
         streams::call::Purge{{is_queue ? queue->id : stream->id, partition}, is_queue}});
  }
  for (const StreamReply& reply : CallShards(node, std::move(calls))) {
    if (reply == nullptr) return TooSlow();
    response.set_purged(response.purged() + reply->count);
  }
  return {};
}

auto OnDeadLetters(NodeCalls& node, auto* handle) {
  return [&node, handle](const v1::DeadLetterSelection& request, auto& response) {
    const auto catalog = GetCatalog(node);
    const streams::Queue* const queue = FindWorkQueue(*catalog, request.name());
    if (queue == nullptr) return ReportUnknownName("queue", request.name());
    return handle(node, catalog, *queue, request, response);
  };
}

}  // namespace

void AddStreamCalls(NodeCalls& node, Cluster& cluster) {
  cluster.Add(rpc::ListStreams, node.Bind(ListStreams));
  cluster.Add(rpc::ListQueues, node.Bind(ListWorkQueues));
  cluster.Add(rpc::GetStream, node.Bind(GetStream));
  cluster.Add(rpc::GetQueue, node.Bind(GetWorkQueue));
  cluster.Add(rpc::PurgeStream, std::bind_front(node.Bind(PurgePartitions), /*is_queue=*/false));
  cluster.Add(rpc::PurgeQueue, std::bind_front(node.Bind(PurgePartitions), /*is_queue=*/true));
  cluster.Add(rpc::RetryQueue, OnDeadLetters(node, &RetryDeadLetters));
  cluster.Add(rpc::DiscardQueueDeadLetters, OnDeadLetters(node, &DiscardDeadLetters));
  // Only the first page, because a reader that follows asks several times a second.
  cluster.Add(rpc::ReadStream, node.Bind(ReadStream)).is_audited =
      [](const google::protobuf::Message& request) {
        return static_cast<const v1::ReadStreamRequest&>(request).cursor().empty();
      };
}

}  // namespace tern::admin
