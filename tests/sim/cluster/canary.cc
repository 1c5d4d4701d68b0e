#include "tests/sim/cluster/canary.h"

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "broker/mqtt/packets.h"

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
  const tern::mqtt::Subscription wanted{kCanaryTopic, tern::mqtt::QoS{1}, false, false, 0};
  tern::mqtt::Subscribe subscribe;
  subscribe.packet_id = 1;
  subscribe.subscriptions = tern::mqtt::Subscriptions(std::span(&wanted, 1));
  wire_.Send(subscribe, kCanaryVersion);
}

void Canary::Publish(const std::string& client_id, std::size_t payload_bytes) {
  Connect(client_id, /*is_durable=*/false);
  const std::vector<std::uint8_t> payload(payload_bytes);
  tern::mqtt::Publish publish;
  publish.topic = kCanaryTopic;
  publish.payload = payload;
  publish.packet_id = 1;
  publish.qos = tern::mqtt::QoS{1};
  wire_.Send(publish, kCanaryVersion);
}

bool Canary::Poll() {
  using tern::mqtt::PacketType;
  wire_.Pump();
  for (tern::mqtt::Frame frame; wire_.Take(frame);) {
    if (frame.type() == PacketType::kPuback || frame.type() == PacketType::kSuback) return true;
    is_connected_ = true;
  }
  return false;
}

}  // namespace tern::sim::cluster
