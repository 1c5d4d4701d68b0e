#include "broker/admin/handlers/topic_metrics_calls.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "broker/admin/nodes/routes.h"
#include "ternmq/admin/v1/topic_metrics.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using TopicMetricsCall = NodeCall<v1::ListTopicMetricsRequest, v1::ListTopicMetricsResponse>;

// A silent node must not hold back the rates of the others for long.
constexpr auto kTopicMetricsTimeout = std::chrono::seconds(2);

void AddTopicMetric(const v1::TopicMetric& part, v1::ListTopicMetricsResponse& response) {
  auto& filters = *response.mutable_filters();
  const auto sum = std::find_if(filters.begin(), filters.end(), [&part](const auto& each) {
    return each.filter() == part.filter();
  });
  if (sum == filters.end()) {
    *filters.Add() = part;
    return;
  }
  sum->set_messages(sum->messages() + part.messages());
  sum->set_payload_bytes(sum->payload_bytes() + part.payload_bytes());
  sum->set_messages_per_s(sum->messages_per_s() + part.messages_per_s());
  sum->set_payload_bytes_per_s(sum->payload_bytes_per_s() + part.payload_bytes_per_s());
}

void MarkUndeclaredFilters(const TopicMetricsCall& call, v1::ListTopicMetricsResponse& response) {
  const auto& declared = call.response.filters();
  for (v1::TopicMetric& sum : *response.mutable_filters()) {
    const auto is_same = [&sum](const auto& each) { return each.filter() == sum.filter(); };
    if (std::none_of(declared.begin(), declared.end(), is_same)) sum.add_undeclared_on(call.node);
  }
}

void AddUpTopicMetrics(
    const Replies<v1::ListTopicMetricsRequest, v1::ListTopicMetricsResponse>& replies,
    v1::ListTopicMetricsResponse& response) {
  for (const Cluster::Member& member : replies.down) {
    AddMissing(member.name, {Outcome::Kind::kUnavailable, "the node is " + member.state}, response);
  }
  for (const TopicMetricsCall& call : replies) {
    for (const v1::TopicMetric& part : call.response.filters()) AddTopicMetric(part, response);
  }
  for (const TopicMetricsCall& call : replies) {
    if (call.done()) MarkUndeclaredFilters(call, response);
  }
}

}  // namespace

void CountTopics(std::span<const std::string> filters, NodeCalls& node, TopicMetrics& metrics) {
  std::vector<std::pair<net::Loop*, session::MessageTaps*>> writers;
  for (const Feeds::Source& source : node.ListFeedSources()) {
    for (session::MessageTaps* taps : source.taps) writers.emplace_back(source.loop, taps);
  }
  const auto counters = metrics.Declare(filters, writers.size(), TopicMetrics::Clock::now());
  for (std::size_t i = 0; i < writers.size(); ++i) {
    writers[i].first->PostCall(
        [taps = writers[i].second, own = counters[i]] { taps->UseCounters(own); });
  }
}

void AddTopicMetricsCall(const TopicMetrics& metrics, Cluster& cluster) {
  const auto list_own = [&metrics](const auto&, auto& response) {
    for (const TopicMetrics::Reading& reading : metrics.Read(TopicMetrics::Clock::now())) {
      v1::TopicMetric& row = *response.add_filters();
      row.set_filter(reading.filter);
      row.set_messages(reading.messages);
      row.set_payload_bytes(reading.payload_bytes);
      row.set_messages_per_s(reading.messages_per_s);
      row.set_payload_bytes_per_s(reading.payload_bytes_per_s);
    }
    return Outcome();
  };
  cluster.Add(rpc::ListTopicMetrics, list_own, OnAllNodes(AddUpTopicMetrics, kTopicMetricsTimeout));
}

}  // namespace tern::admin
