// `ternctl sink test`: tries a sink's target over a connection of its own, and writes nothing.
#include <absl/strings/escaping.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <utility>
#include <vector>

#include "broker/admin/calls/publish_request.h"
#include "broker/admin/sinks/sink_report.h"
#include "broker/admin/streams/shard_rpc.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "broker/session/streams/stream_subscriptions.h"
#include "broker/tenancy/names.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr std::chrono::milliseconds kSinkProbeStepTimeout(5000);

std::string EscapeUnlessUtf8(const std::string& text) {
  return mqtt::ValidUtf8(text) ? text : absl::CHexEscape(text);
}

void NoteUnmatchedTopic(const streams::Queue& sink, const streams::Stream& stream,
                        const std::string& topic, bool is_local, v1::TestSinkResponse& response) {
  const auto matches = [&topic](const std::string& filter) { return mqtt::Matches(filter, topic); };
  const std::string start = "the sink would not get this message: the topic is outside ";
  if (!sink.filter.empty() && !matches(sink.filter)) {
    response.add_notes(
        start + "its filter " +
        std::string(is_local ? tenancy::SplitTopic(sink.filter).local : sink.filter));
  } else if (std::ranges::none_of(stream.filters, matches)) {
    response.add_notes(
        start + "the filters of stream " +
        std::string(is_local ? tenancy::SplitStream(stream.name).local : stream.name));
  }
}

void TrySinkTarget(config::Sink settings, const sink::Item& item, v1::TestSinkResponse& response) {
  settings.timeout = std::min(settings.timeout, kSinkProbeStepTimeout);
  response.set_target(std::string(sink::NameTarget(settings)));
  const std::atomic<bool> cancelled = false;
  const std::unique_ptr<sink::Target> target = sink::MakeTarget(settings, cancelled);
  sink::Item local = sink::LocalizeItem(settings, item);
  if (item.client_id.empty()) local.user = item.user;  // A test may name only the user.
  sink::Result result = target->Open();
  if (!result.ok()) {
    response.set_create_table(target->SuggestTable(local));
  } else {
    if (sink::IsExcluded(settings, local)) {
      response.add_notes("the sink would skip this message: exclude matches its topic");
    } else if (const std::optional<sink::Refusal> refusal = target->Add(local); !refusal) {
      response.set_record(target->DescribeBatch());
    } else if (sink::IsSkipped(settings, *refusal)) {
      response.add_notes("the sink would skip this message: " + EscapeUnlessUtf8(refusal->reason));
    } else {
      response.set_record_error(EscapeUnlessUtf8(refusal->reason));
    }
    result = target->Probe();
  }
  if (result.kind == sink::Result::Kind::kRejected) {
    response.set_record_error(EscapeUnlessUtf8(result.error));
  } else {
    response.set_target_error(EscapeUnlessUtf8(result.error));
  }
}

}  // namespace

Outcome ProbeSink(NodeCalls& node, const sink::Sinks& sinks, const v1::TestSinkRequest& request,
                  v1::TestSinkResponse& response) {
  const auto thread = FindSinkThread(sinks, request.name());
  if (thread == nullptr) {
    return {Outcome::Kind::kNotFound,
            "the configuration of node " + node.name() + " has no sink named " + request.name()};
  }
  v1::PublishRequest publish;
  publish.set_topic(std::string(tenancy::SplitTopic(request.topic()).local));
  *publish.mutable_user_properties() = request.user_properties();
  if (std::string problem = CheckMessageFields(publish, node); !problem.empty()) {
    return {Outcome::Kind::kInvalid, std::move(problem)};
  }
  const std::vector<std::uint8_t> properties = EncodeMessageProperties(publish);
  const mqtt::MessageView message{
      request.topic(), AsBytes(request.payload()), properties, {}, mqtt::kNoExpiry, mqtt::QoS::k1};
  const auto catalog = GetCatalog(node);
  streams::Stream stream;
  if (const auto* defined = catalog->FindQueue(request.name());
      defined != nullptr && defined->is_sink) {
    stream = *catalog->FindStream(defined->stream);
    NoteUnmatchedTopic(*defined, stream, request.topic(), !request.tenant().empty(), response);
  } else {
    response.add_notes("the sink is not in effect; see 'ternctl health'");
  }
  response.set_node(node.name());
  TrySinkTarget(thread->settings(),
                {message, request.client_id(), request.user_name(), session::ReadWallTimeUs(),
                 std::to_string(stream.uid), stream.PartitionOf(request.topic())},
                response);
  return {};
}

}  // namespace tern::admin
