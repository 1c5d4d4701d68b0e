#include "tests/sim/cluster/canary.h"

#include <cstdint>
#include <span>
#include <string_view>

#include "broker/mqtt/decoder.h"
#include "broker/mqtt/packets.h"
#include "storage/base/check.h"
#include "storage/base/fields.h"

namespace tern::sim::cluster {
namespace {

constexpr std::string_view kCanaryTopic = "canary";
// Its broker closes the connection instead of sending a negative PUBACK.
constexpr auto kCanaryVersion = tern::mqtt::Version::k311;

}  // namespace

void Canary::Connect(const std::string& client_id, bool is_durable) {
  tern::mqtt::Connect connect;
  connect.version = kCanaryVersion;
  connect.clean_start = !is_durable;
  connect.client_id = client_id;
  wire_.Send(connect, kCanaryVersion);
}

void Canary::Subscribe(const std::string& client_id) {
  Connect(client_id, /*is_durable=*/true);
  SendSubscribe(kCanaryTopic);
}

void Canary::SendSubscribe(std::string_view filter) {
  const tern::mqtt::Subscription wanted{filter, tern::mqtt::QoS{1}, false, false, 0};
  tern::mqtt::Subscribe subscribe;
  subscribe.packet_id = 1;
  subscribe.subscriptions = tern::mqtt::Subscriptions(std::span(&wanted, 1));
  wire_.Send(subscribe, kCanaryVersion);
  ++unacknowledged_;
}

void Canary::Publish(const std::string& client_id, std::size_t payload_bytes) {
  Connect(client_id, /*is_durable=*/false);
  SendSubscribe(client_id);
  SendPublish(kCanaryTopic, std::string(payload_bytes, '\0'));
}

void Canary::Work(const std::string& client_id, const std::string& queue,
                  const std::string& topic) {
  Connect(client_id, /*is_durable=*/false);
  SendSubscribe("$queue/" + queue);
  job_ = client_id;
  SendPublish(topic, job_);
}

void Canary::SendPublish(std::string_view topic, std::string_view payload) {
  tern::mqtt::Publish publish;
  publish.topic = topic;
  publish.payload = AsBytes(payload);
  publish.packet_id = 1;
  publish.qos = tern::mqtt::QoS{1};
  wire_.Send(publish, kCanaryVersion);
  ++unacknowledged_;
}

// Returns true if it is its own.
bool Canary::FinishJob(const tern::mqtt::Frame& frame) {
  const auto job = tern::mqtt::DecodePublish(frame, kCanaryVersion, tern::mqtt::Sender::kServer);
  TERN_CHECK(job.ok(), "a job is a valid PUBLISH");
  const bool is_own = AsText(job->payload) == job_;
  tern::mqtt::Ack ack;
  ack.type = tern::mqtt::PacketType::kPuback;
  ack.packet_id = job->packet_id;
  wire_.Send(ack, kCanaryVersion);
  wire_.Pump();
  return is_own;
}

bool Canary::Poll() {
  using tern::mqtt::PacketType;
  wire_.Pump();
  for (tern::mqtt::Frame frame; wire_.Take(frame);) {
    if (frame.type() == PacketType::kPuback || frame.type() == PacketType::kSuback)
      --unacknowledged_;
    if (job_.empty() ? unacknowledged_ == 0
                     : frame.type() == PacketType::kPublish && FinishJob(frame))
      return true;
    is_connected_ = true;
  }
  return false;
}

const char* Canary::NameAwaited() const {
  if (!is_connected_) return "CONNACK";
  if (unacknowledged_ == 0) return "job";
  return unacknowledged_ == 1 ? "PUBACK" : "SUBACK";
}

}  // namespace tern::sim::cluster
