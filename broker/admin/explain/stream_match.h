// What streams, work queues and sinks would do with a message. Pure.
#pragma once

#include "broker/streams/catalog.h"
#include "ternmq/admin/v1/explain.pb.h"

namespace tern::admin {

// Whether the stream would append the message, if it is accepted.
[[nodiscard]] bool WouldKeep(const streams::Stream& stream,
                             const ternmq::admin::v1::ExplainMessageRequest& query);

// Why a message of QoS 0, which is not rejected, would not be stored.
struct LackOfRoom {
  bool on_disk = false;
  bool in_tenant = false;
};

// Sets `streams` and `refusal`.
void ExplainStreams(const streams::Catalog& catalog, LackOfRoom lack,
                    const ternmq::admin::v1::ExplainMessageRequest& query,
                    ternmq::admin::v1::ExplainMessageResponse& response);

// $stream/NAME and $queue/NAME of those that match the topic.
[[nodiscard]] std::vector<std::string> ListStreamAccessTopics(const streams::Catalog& catalog,
                                                              const std::string& topic);

}  // namespace tern::admin
