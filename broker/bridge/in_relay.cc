#include "broker/bridge/in_relay.h"

#include <utility>

#include "broker/mqtt/topic.h"

namespace tern::bridge {

InRelay::InRelay(RelayContext& context, std::span<const std::uint16_t> unreleased)
    : context_(context) {
  for (const std::uint16_t id : unreleased) inherited_.Insert(id);
}

Failure InRelay::OnRemotePublish(mqtt::Publish publish) {
  const config::Mqtt& limits = context_.local_limits;
  if (publish.topic_alias != 0)
    return "the remote broker used a topic alias, which was not offered";
  if (static_cast<std::uint8_t>(publish.qos) > limits.max_qos) {
    return "the remote broker sent a message above mqtt.max_qos";
  }
  // A repeat has DUP [MQTT-3.3.1-1]. Without it the identifier is from another remote session.
  if (publish.qos == mqtt::QoS::k2 && !publish.dup && inherited_.Erase(publish.packet_id)) {
    Release(publish.packet_id);
  }
  const auto topic = context_.topics.ToLocal(publish.topic, topic_buffer_);
  if (!topic) return DropMessage(publish, Drop::kNoRule);
  if (!context_.loop_guard.Stamp(publish.properties)) return DropMessage(publish, Drop::kLoop);

  mqtt::Publish sent = publish;
  sent.topic = *topic;
  sent.retain = publish.retain && limits.retain_available;
  sent.subscription_ids = {};
  if (mqtt::LevelCount(sent.topic) > limits.max_topic_levels ||
      !context_.local.Send(sent, mqtt::Version::k5, context_.local_packet_limit.bytes())) {
    return DropMessage(publish, Drop::kTooLarge);
  }
  context_.monitor.in.messages.Add();
  context_.monitor.in.bytes.Add(sent.payload.size());
  return Track(publish, false);
}

Failure InRelay::OnOversizedPublish(mqtt::QoS qos, mqtt::PacketId id) {
  mqtt::Publish publish;
  publish.qos = qos;
  publish.packet_id = id;
  return DropMessage(publish, Drop::kTooLarge);
}

Failure InRelay::DropMessage(const mqtt::Publish& publish, Drop drop) {
  context_.RecordDrop(context_.monitor.in, drop, publish.topic);
  return Track(publish, true);
}

Failure InRelay::Track(const mqtt::Publish& publish, bool done) {
  if (publish.qos == mqtt::QoS::k0) return std::nullopt;
  if (unacknowledged_.size() >= UINT16_MAX) {
    return "the remote broker has more messages in flight than there are packet identifiers";
  }
  unacknowledged_.push_back({publish.packet_id, publish.qos, done});
  SendDueAcks();
  return std::nullopt;
}

void InRelay::SendDueAcks() {
  for (; !unacknowledged_.empty() && unacknowledged_.front().done; unacknowledged_.pop_front()) {
    const Unacknowledged& first = unacknowledged_.front();
    context_.remote.SendAck(
        first.qos == mqtt::QoS::k1 ? mqtt::PacketType::kPuback : mqtt::PacketType::kPubrec,
        first.id);
  }
}

void InRelay::OnRemotePubrel(mqtt::PacketId id) {
  inherited_.Erase(id);
  context_.local.SendAck(mqtt::PacketType::kPubrel, id);
}

Failure InRelay::OnLocalAck(const mqtt::Ack& ack) {
  if (ack.type == mqtt::PacketType::kPubcomp) {
    if (!releasing_.Erase(ack.packet_id)) context_.remote.SendAck(ack.type, ack.packet_id);
    return std::nullopt;
  }
  if (unacknowledged_.empty() || unacknowledged_.front().id != ack.packet_id) {
    return "the local broker acknowledged a message out of order";
  }
  if (ack.reason == mqtt::Reason::kNotAuthorized) {
    context_.RecordDrop(context_.monitor.in, Drop::kRefused, {},
                        "denied to local_user, or the state topic of a local bridge");
  } else if (mqtt::IsError(ack.reason)) {
    return "cannot store a message, which stays at the remote broker: " +
           DescribeReason(ack.reason, {}) + "; check the disk and the limits on retained messages";
  }
  unacknowledged_.front().done = true;
  SendDueAcks();
  return std::nullopt;
}

void InRelay::ReleaseInherited() {
  const session::PacketIdSet inherited = std::exchange(inherited_, {});
  for (const mqtt::PacketId id : inherited.ids()) Release(id);
}

void InRelay::Release(mqtt::PacketId id) {
  releasing_.Insert(id);
  context_.local.SendAck(mqtt::PacketType::kPubrel, id);
}

}  // namespace tern::bridge
