// The calls of feed.proto, as one node executes them.
#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/stored_message.h"
#include "broker/admin/nodes/routes.h"
#include "ternmq/admin/v1/feed.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr std::size_t kFeedIdBytesMax = 64;
constexpr std::uint32_t kFeedPayloadBytesDefault = 4096;
constexpr std::uint32_t kFeedPayloadBytesMax = 65'536;
// Per publishing loop.
constexpr std::uint32_t kFeedMessagesPerSecond = 500;
constexpr std::uint32_t kFeedBytesPerSecond = 256 * 1024;
// Per response of one node, however many loops it has.
constexpr int kFeedResponseMessagesMax = 2000;
constexpr std::size_t kFeedResponseBytesMax = std::size_t{768} * 1024;

Outcome CheckFeedRequest(const NodeCalls& node, const v1::ReadFeedRequest& request) {
  if (request.feed_id().size() > kFeedIdBytesMax) {
    return {Outcome::Kind::kInvalid, "feed_id: expected up to 64 bytes"};
  }
  if (request.max_payload_bytes() > kFeedPayloadBytesMax) {
    return {Outcome::Kind::kInvalid, "max_payload_bytes: expected up to 65536"};
  }
  return node.CheckObservedFilter(request.filter());
}

void DescribeFeedMessage(const session::TappedMessage& message, v1::FeedMessage& report) {
  *report.mutable_time() = google::protobuf::util::TimeUtil::MicrosecondsToTimestamp(
      std::chrono::duration_cast<std::chrono::microseconds>(message.time.time_since_epoch())
          .count());
  report.set_topic(message.topic);
  report.set_publisher(message.publisher);
  report.set_qos(static_cast<std::uint32_t>(message.qos));
  report.set_retain(message.retain);
  report.set_payload_bytes(message.payload_bytes);
  if (message.withheld) return;
  report.set_payload(message.payload);
  ShowProperties(message.properties, report);
}

void FillFeedResponse(const std::string& node, session::TapBatch batch,
                      v1::ReadFeedResponse& response) {
  std::ranges::stable_sort(batch.messages, {}, &session::TappedMessage::time);
  std::size_t bytes = 0;
  for (const session::TappedMessage& message : batch.messages) {
    if (response.messages_size() == kFeedResponseMessagesMax) break;
    v1::FeedMessage report;
    report.set_node(node);
    DescribeFeedMessage(message, report);
    bytes += report.ByteSizeLong();
    if (bytes > kFeedResponseBytesMax) break;
    *response.add_messages() = std::move(report);
  }
  response.set_skipped(batch.skipped + batch.messages.size() -
                       static_cast<std::size_t>(response.messages_size()));
}

Outcome ReadFeed(NodeCalls& node, const v1::ReadFeedRequest& request, bool all_payloads,
                 v1::ReadFeedResponse& response) {
  if (Outcome checked = CheckFeedRequest(node, request); !checked.done()) return checked;
  session::TapOptions options;
  options.filter =
      request.filter().empty() ? tenancy::QualifyTopic(request.tenant(), "#") : request.filter();
  options.max_payload_bytes =
      request.max_payload_bytes() == 0 ? kFeedPayloadBytesDefault : request.max_payload_bytes();
  options.only_retained_payloads = !all_payloads;
  options.messages_per_s = kFeedMessagesPerSecond;
  options.bytes_per_s = kFeedBytesPerSecond;
  // The prefix keeps a read token from restarting or using up the feeds of write tokens.
  std::string prefix = all_payloads ? "export/" : "read/";
  // Nor may a new tenant read those of a deleted one with the same name.
  const auto accounts = node.GetAccounts();
  if (const tenancy::Tenant* tenant = accounts->tenants.Find(request.tenant()))
    prefix.insert(0, std::to_string(tenant->id));
  const std::string id = tenancy::QualifyStream(request.tenant(), prefix) + request.feed_id();

  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  Feeds& feeds = node.feeds();
  auto batches =
      Ask(node.client().loop(), [&feeds, id, options] { return feeds.Read(id, options); });
  if (!batches) return TooSlow();
  if (batches->empty()) {
    return {Outcome::Kind::kConflict,
            std::string("8 live feeds are already open on this route, ") +
                (request.tenant().empty() ? "" : "or 64 in all tenants, ") +
                "which is the limit; a feed closes 15 seconds after its last read"};
  }
  session::TapBatch all;
  for (std::future<session::TapBatch>& pending : *batches) {
    if (pending.wait_until(deadline) != std::future_status::ready) return TooSlow();
    session::TapBatch batch = pending.get();
    std::ranges::move(batch.messages, std::back_inserter(all.messages));
    all.skipped += batch.skipped;
  }
  FillFeedResponse(node.name(), std::move(all), response);
  if (response.skipped() != 0) {
    node.client().loop().PostCall(
        [&feeds, count = response.skipped()] { feeds.CountSkipped(count); });
  }
  return {};
}

// Each message is tapped once, on the node that routes it.
void MergeFeeds(const Replies<v1::ReadFeedRequest, v1::ReadFeedResponse>& replies,
                v1::ReadFeedResponse& response) {
  auto& messages = *response.mutable_messages();
  for (const auto& reply : replies) {
    messages.MergeFrom(reply.response.messages());
    response.set_skipped(response.skipped() + reply.response.skipped());
  }
  const auto get_time = [](const v1::FeedMessage* message) {
    return std::pair(message->time().seconds(), message->time().nanos());
  };
  std::stable_sort(messages.pointer_begin(), messages.pointer_end(),
                   [&](auto* left, auto* right) { return get_time(left) < get_time(right); });
}

}  // namespace

void AddFeedCalls(NodeCalls& node, Cluster& cluster) {
  const auto read_own = [&node](bool all_payloads) {
    return [&node, all_payloads](const auto& request, auto& response) {
      return ReadFeed(node, request, all_payloads, response);
    };
  };
  // A silent node must not stall the feed of the others for long.
  const auto read_all = OnAllNodes(MergeFeeds, std::chrono::seconds(2));
  cluster.Add(rpc::ReadFeed, read_own(/*all_payloads=*/false), read_all);
  cluster.Add(rpc::ExportFeed, read_own(/*all_payloads=*/true), read_all);
}

}  // namespace tern::admin
