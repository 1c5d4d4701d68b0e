#include "tools/ternbench/request_clients.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

namespace tern::bench {
namespace {

Bytes SubscribeTo(Version version, std::uint16_t packet_id, unsigned qos, std::string filter) {
  const std::array<std::string, 1> filters{std::move(filter)};
  return EncodeSubscribe(version, packet_id, static_cast<std::uint8_t>(qos), filters);
}

// The reason code of a SUBACK for one filter: the last byte in every version.
std::uint8_t SubackCode(const Packet& packet) {
  return packet.body.size() < 3 ? std::uint8_t{0x81} : packet.body.back();
}

}  // namespace

ConnectSlot::ConnectSlot(Scene& scene, const Endpoint& endpoint, ConnectOptions options,
                         std::string topic)
    : Sender(scene, endpoint, std::move(options)),
      base_id_(Options().client_id),
      filter_(std::move(topic)) {}

void ConnectSlot::Send(std::uint64_t intended_ns) {
  intended_ns_ = intended_ns;
  opened_ns_ = scene_.loop.Now();
  busy_ = true;
  SetClientId(base_id_ + "-" + std::to_string(round_++));
  Open();
}

void ConnectSlot::OnConnected() {
  if (!scene_.settings.with_subscription) {
    Finish();
    return;
  }
  Append(SubscribeTo(Options().version, 1, scene_.settings.subscriber_qos, filter_));
}

void ConnectSlot::OnPacket(const Packet& packet) {
  if (packet.Type() != kSuback) {
    Lose("unexpected packet type " + std::to_string(packet.Type()) + " instead of SUBACK");
  } else if (const std::uint8_t code = SubackCode(packet); code >= 0x80) {
    Lose("SUBSCRIBE refused: " + ReasonText(Version::k5, code));
  } else {
    Finish();
  }
}

void ConnectSlot::Finish() {
  scene_.progress_ns = scene_.loop.Now();
  scene_.RecordLatency(intended_ns_);
  scene_.counters.requests.Add();
  failures_in_a_row_ = 0;
  if (scene_.settings.no_disconnect) {
    Close();
  } else {
    Leave();
  }
  busy_ = false;
  WantPump();
}

void ConnectSlot::OnLost(const std::string& why) {
  busy_ = false;
  if (++failures_in_a_row_ >= kFailuresInARowMax) {
    scene_.control.Fail(why);
    return;
  }
  scene_.control.Note(why);
  WantPump();
}

void ConnectSlot::LookForStall(std::uint64_t now_ns) {
  if (busy_ && now_ns > opened_ns_ + ToNs(scene_.settings.stall_s)) Lose("no answer to CONNECT");
}

SubscribeClient::SubscribeClient(Scene& scene, const Endpoint& endpoint, ConnectOptions options,
                                 std::string topic)
    : Sender(scene, endpoint, std::move(options)),
      topic_(std::move(topic)),
      ids_(scene.settings.rate > 0 ? 32768 : scene.settings.window),
      number_of_id_(32769, 0) {}

std::string SubscribeClient::Filter(std::uint64_t number) const {
  return topic_ + "/" + std::to_string(number) + (scene_.settings.wildcard ? "/+" : "");
}

bool SubscribeClient::CanSend() const noexcept {
  if (!Ready() || !ids_.Available()) return false;
  return OpenLoop() || ids_.Outstanding() < scene_.settings.window;
}

void SubscribeClient::Send(std::uint64_t intended_ns) {
  if (ids_.Outstanding() == 0) answered_ns_ = scene_.loop.Now();
  const std::uint16_t id = ids_.Take(intended_ns);
  number_of_id_[id] = next_;
  Append(SubscribeTo(Options().version, id, scene_.settings.subscriber_qos, Filter(next_)));
  ++next_;
}

void SubscribeClient::OnPacket(const Packet& packet) {
  const std::uint8_t type = packet.Type();
  if ((type != kSuback && type != kUnsuback) || packet.body.size() < 2) {
    Lose("unexpected packet type " + std::to_string(type) + " instead of SUBACK");
    return;
  }
  const std::uint16_t id = ReadU16(packet.body.data());
  const auto expected =
      type == kSuback ? PacketIds::State::kAwaitsFirst : PacketIds::State::kAwaitsSecond;
  if (ids_.StateOf(id) != expected) {
    Lose("unexpected response for packet identifier " + std::to_string(id) +
         ", which is not in flight");
    return;
  }
  scene_.progress_ns = answered_ns_ = scene_.loop.Now();
  if (type == kSuback) {
    OnSuback(id, SubackCode(packet));
  } else {
    ids_.Free(id);
    WantPump();
  }
}

void SubscribeClient::OnSuback(std::uint16_t id, std::uint8_t code) {
  if (code >= 0x80) {
    Lose("SUBSCRIBE refused: " + ReasonText(Version::k5, code));
    return;
  }
  scene_.RecordLatency(ids_.IntendedOf(id));
  scene_.counters.requests.Add();
  if (scene_.settings.unsubscribe) {
    ids_.FirstDone(id);
    Append(EncodeUnsubscribe(Options().version, id, Filter(number_of_id_[id])));
    return;
  }
  ids_.Free(id);
  WantPump();
}

void SubscribeClient::LookForStall(std::uint64_t now_ns) {
  if (ids_.Outstanding() > 0 && now_ns > answered_ns_ + ToNs(scene_.settings.stall_s)) {
    Lose("no answer to SUBSCRIBE");
  }
}

void IdleClient::OnConnected() {
  if (!scene_.settings.with_subscription) {
    MarkReady();
    return;
  }
  Append(SubscribeTo(Options().version, 1, scene_.settings.subscriber_qos, topic_));
}

void IdleClient::OnPacket(const Packet& packet) {
  if (packet.Type() != kSuback || SubackCode(packet) >= 0x80) {
    Lose("SUBSCRIBE refused: " + ReasonText(Version::k5, SubackCode(packet)));
    return;
  }
  MarkReady();
}

void ReturningClient::OnConnected() {
  if (set_up_ && scene_.settings.durable && !SessionPresent()) {
    scene_.control.Note("a client reconnected and its session was lost");
  }
  if (!scene_.settings.with_subscription || SessionPresent()) return Arrive();
  Append(SubscribeTo(Options().version, 1, scene_.settings.subscriber_qos, topic_));
}

void ReturningClient::OnPacket(const Packet& packet) {
  if (packet.Type() == kSuback && SubackCode(packet) < 0x80) return Arrive();
  Lose("SUBSCRIBE refused: " + ReasonText(Version::k5, SubackCode(packet)));
}

void ReturningClient::Arrive() {
  if (!std::exchange(set_up_, true)) return MarkReady();
  if (!lost_ns_) return Lose("unexpected SUBACK");
  scene_.RecordLatency(*std::exchange(lost_ns_, std::nullopt));
  scene_.counters.requests.Add();
}

void ReturningClient::OnLost(const std::string& why) {
  constexpr unsigned kDoublingsMax = 3;
  if (!set_up_) return scene_.control.Fail(why);
  const std::uint64_t now_ns = scene_.loop.Now();
  if (lost_ns_) {
    scene_.counters.failed_tries.Add();
  } else {
    scene_.counters.losses.Add();
    lost_ns_ = now_ns;
    tries_ = 0;
  }
  const std::uint64_t pause_ns = kSecond << std::min(tries_++, kDoublingsMax);
  due_ns_ = now_ns + pause_ns - std::hash<std::string>{}(Options().client_id) % (pause_ns / 2);
}

void ReturningClient::LookForStall(std::uint64_t now_ns) {
  if (!lost_ns_ || now_ns < due_ns_) return;
  if (IsOpen()) return Lose("no answer");
  due_ns_ = now_ns + ToNs(scene_.settings.stall_s);
  Open();
}

}  // namespace tern::bench
