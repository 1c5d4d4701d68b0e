#include "broker/bridge/out_relay.h"

#include <algorithm>

namespace tern::bridge {

bool OutRelay::OnLocalPublish(mqtt::Publish publish) {
  const RemoteTerms& terms = context_.terms;
  const bool replayed = IsReplayed(publish);
  // The local state is "0" when a replay begins, and the bridge never receives its own "1".
  if (replayed && (skips_replays_ || publish.topic == state_topic_)) return SkipMessage(publish);
  topic_buffer_.clear();
  const auto topic = context_.topics.ToRemote(publish.topic, topic_buffer_);
  if (!topic && topic_buffer_.empty()) return DropMessage(publish, Drop::kNoRule);
  if (!topic) return DropMessage(publish, Drop::kInvalid, "the mapped topic is too long");
  const auto crossing = replayed ? LoopGuard::Crossing::kReplay : LoopGuard::Crossing::kOut;
  if (!context_.loop_guard.Stamp(publish, publish.topic, crossing)) {
    return DropMessage(publish, Drop::kLoop);
  }
  if (replayed && context_.history.poison.IsDroppedValue(publish)) return SkipMessage(publish);
  if (publish.retain) {
    const auto previous = context_.history.remote_values.RecordSent(publish.topic, publish.payload);
    if (replayed && previous.same_value && previous.same_connection) return SkipMessage(publish);
  }

  mqtt::Publish sent = publish;
  sent.subscription_ids = {};
  sent.topic = *topic;
  sent.qos = std::min(publish.qos, terms.max_qos);
  sent.dup = publish.dup && sent.qos != mqtt::QoS::k0;
  sent.retain = publish.retain && terms.retain;
  if (!context_.remote.Send(sent, terms.version, terms.max_packet_size)) {
    return DropMessage(publish, Drop::kTooLarge, "it exceeds the remote broker's packet size");
  }
  if (sent.qos == mqtt::QoS::k0) {
    AcknowledgeLocally(publish.qos, publish.packet_id);
  } else {
    topics_.Add(publish.packet_id, publish.topic);
    if (sent.qos != publish.qos) downgraded_.Insert(publish.packet_id);
  }
  context_.monitor.out.messages.Add();
  context_.monitor.out.bytes.Add(sent.payload.size());
  last_topic_.assign(sent.topic);
  last_qos_ = sent.qos;
  last_retain_ = sent.retain;
  last_payload_bytes_ = sent.payload.size();
  return true;
}

bool OutRelay::DropMessage(const mqtt::Publish& publish, Drop drop, std::string_view detail) {
  context_.RecordDrop(context_.monitor.out, drop, publish.topic, detail);
  return SkipMessage(publish);
}

bool OutRelay::SkipMessage(const mqtt::Publish& publish) {
  AcknowledgeLocally(publish.qos, publish.packet_id);
  return false;
}

void OutRelay::AcknowledgeLocally(mqtt::QoS qos, mqtt::PacketId id) {
  if (qos == mqtt::QoS::k1) context_.local.SendAck(mqtt::PacketType::kPuback, id);
  if (qos == mqtt::QoS::k2) context_.local.SendAck(mqtt::PacketType::kPubrec, id);
}

// Also for a dropped message: the remote broker may hold its identifier from an earlier connection.
void OutRelay::OnLocalPubrel(mqtt::PacketId id) {
  if (context_.terms.max_qos == mqtt::QoS::k2) {
    context_.remote.SendAck(mqtt::PacketType::kPubrel, id);
  } else {
    context_.local.SendAck(mqtt::PacketType::kPubcomp, id);
  }
}

Failure OutRelay::OnRemoteAck(const mqtt::Ack& ack) {
  const bool answers = ack.type != mqtt::PacketType::kPubcomp;
  const std::string_view topic = answers ? topics_.Remove(ack.packet_id) : std::string_view();
  const bool refused = answers && mqtt::IsError(ack.reason);
  if (refused) {
    const std::string reason = DescribeReason(ack.reason, ack.properties.reason_string);
    if (WeighReason(ack.reason) < Evidence::kRejected) {
      return "the remote broker refused a message on " + QuoteText(topic) +
             ", which stays queued: " + reason;
    }
    const bool too_large = ack.reason == mqtt::Reason::kPacketTooLarge;
    context_.RecordDrop(context_.monitor.out, too_large ? Drop::kTooLarge : Drop::kRefused, topic,
                        "the remote broker answered: " + reason);
  }
  const bool downgraded = ack.type == mqtt::PacketType::kPuback && downgraded_.Erase(ack.packet_id);
  const mqtt::PacketType type = downgraded ? mqtt::PacketType::kPubrec : ack.type;
  if (refused) {
    context_.local.connection().Append(
        mqtt::ReasonAck(type, ack.packet_id, mqtt::Reason::kUnspecifiedError));
  } else {
    context_.local.SendAck(type, ack.packet_id);
  }
  return std::nullopt;
}

std::string OutRelay::DescribeLastSent() const {
  if (last_topic_.empty()) return {};
  return "; last message sent: topic " + QuoteText(last_topic_) + ", QoS " +
         std::to_string(static_cast<int>(last_qos_)) + (last_retain_ ? ", retained, " : ", ") +
         std::to_string(last_payload_bytes_) + " bytes";
}

}  // namespace tern::bridge
