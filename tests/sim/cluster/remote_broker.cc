#include "tests/sim/cluster/remote_broker.h"

#include <algorithm>
#include <utility>

#include "broker/mqtt/decoder.h"
#include "storage/base/fields.h"

namespace tern::sim::cluster {
namespace {

namespace codec = tern::mqtt;

constexpr std::uint16_t kRemoteWindow = 8;  // in both directions

}  // namespace

void RemoteBroker::Accept(int end, const std::string& node) {
  if (!first_dial_) first_dial_ = stage_.story.size();
  connections_.emplace_back(end, node);
}

void RemoteBroker::Turn() {
  for (Connection& connection : connections_) Read(connection);
  SendQueued();
  std::erase_if(connections_, [](const Connection& each) { return each.wire.closed(); });
}

void RemoteBroker::CloseConnectionsOf(const std::string& node) {
  Turn();
  for (Connection& connection : connections_) {
    if (connection.node == node) Close(connection);
  }
}

void RemoteBroker::Publish(int qos) {
  if (!session_.subscribed) return;
  session_.deliveries.push_back({{"remote", kInboundTopic, qos, ++published_[qos]}});
}

void RemoteBroker::DropConnection() {
  if (current_ == nullptr) return;
  Record(mqtt::Kind::kTrouble, "drops the connection");
  Close(*current_);
}

void RemoteBroker::Forget() {
  DropConnection();
  Record(mqtt::Kind::kTrouble, "forgets the session");
  session_ = {};
  retained_.clear();
  ++forgotten_;
}

bool RemoteBroker::idle() const {
  return bridge_ready() && session_.subscribed && session_.deliveries.empty() &&
         session_.unreleased.empty();
}

// ---- Input --------------------------------------------------------------------------------------

void RemoteBroker::Read(Connection& connection) {
  connection.wire.Pump();
  codec::Frame frame;
  while (!connection.wire.closed() && connection.wire.Take(frame)) OnPacket(connection, frame);
  if (connection.wire.over()) Close(connection);
}

// A replaced connection stays open, as if its FIN were lost, so a deposed runner gives itself away.
// Sockets have no delay and older connections are read first: the packet was sent after the
// CONNECT.
void RemoteBroker::OnPacket(Connection& connection, const codec::Frame& frame) {
  if (frame.type() == PacketType::kConnect) return OnConnect(connection, frame);
  if (&connection != current_) {
    Record(mqtt::Kind::kFault, "two runners: " + connection.node + " sent " +
                                   std::string(codec::Name(frame.type())) + " after " + runner_ +
                                   " had connected");
    return Close(connection);
  }
  if (IsLost(frame.type())) return;
  switch (frame.type()) {
    case PacketType::kPublish:
      return OnPublish(frame);
    case PacketType::kPuback:
    case PacketType::kPubrec:
    case PacketType::kPubrel:
    case PacketType::kPubcomp:
      return OnAck(frame);
    case PacketType::kSubscribe:
      return OnSubscribe(frame);
    case PacketType::kPingreq:
      return Send(PacketType::kPingresp, codec::Pingresp{});
    default:
      Record(mqtt::Kind::kFault, "unexpected " + std::string(codec::Name(frame.type())));
  }
}

void RemoteBroker::OnConnect(Connection& connection, const codec::Frame& frame) {
  const auto connect = codec::DecodeConnect(frame);
  if (!connect) {
    Record(mqtt::Kind::kFault, "malformed CONNECT");
    return;
  }
  current_ = &connection;
  lost_type_.reset();
  if (IsLost(PacketType::kConnect)) return;
  connection.version = connect->version;
  runner_ = connection.node;
  ++connects_;
  if (connect->clean_start) session_ = {};
  codec::Connack connack;
  connack.session_present = std::exchange(session_.exists, true) && !hides_session_;
  connack.properties.receive_maximum = kRemoteWindow;
  Record(mqtt::Kind::kTrouble, "accepts " + runner_).present = connack.session_present;
  Send(PacketType::kConnack, connack);
  for (const Delivery& delivery : session_.deliveries) {
    if (delivery.received) {
      SendAck(PacketType::kPubrel, delivery.id);
    } else if (delivery.id != 0) {
      SendDelivery(delivery, true);
    }
  }
}

void RemoteBroker::OnPublish(const codec::Frame& frame) {
  const auto publish = codec::DecodePublish(frame, current_->version);
  if (!publish) {
    Record(mqtt::Kind::kFault, "malformed PUBLISH");
    return;
  }
  const bool qos2 = publish->qos == codec::QoS::k2;
  if (publish->topic == kStateTopic) {
    current_->ready = AsText(publish->payload) == "1";
  } else if (!qos2 || session_.unreleased.insert(publish->packet_id).second) {
    const auto message = mqtt::MessageOf(publish->topic, publish->payload);
    if (!message) {
      Record(mqtt::Kind::kFault, "a PUBLISH whose payload nobody sent");
      return;
    }
    arrivals_.push_back({*message, publish->retain, forgotten_});
    if (publish->retain) retained_[message->topic] = *message;
    stage_.last_news = stage_.now();
  }
  if (publish->qos == codec::QoS::k0) return;
  SendAck(qos2 ? PacketType::kPubrec : PacketType::kPuback, publish->packet_id);
}

void RemoteBroker::OnAck(const codec::Frame& frame) {
  const auto ack = codec::DecodeAck(frame, current_->version);
  if (ack && ack->type == PacketType::kPubrel) {
    session_.unreleased.erase(ack->packet_id);
    return SendAck(PacketType::kPubcomp, ack->packet_id);
  }
  const auto awaited = [&](const Delivery& delivery) {
    const PacketType first = delivery.message.qos == 1 ? PacketType::kPuback : PacketType::kPubrec;
    return delivery.id == ack->packet_id &&
           ack->type == (delivery.received ? PacketType::kPubcomp : first);
  };
  auto& deliveries = session_.deliveries;
  const auto delivery = ack ? std::ranges::find_if(deliveries, awaited) : deliveries.end();
  if (delivery == deliveries.end()) {
    Record(mqtt::Kind::kFault, "a " + std::string(codec::Name(frame.type())) + " out of turn");
    return;
  }
  if (!delivery->received) Record(mqtt::Kind::kAcked).message = delivery->message;
  if (ack->type == PacketType::kPubrec) {
    delivery->received = true;
    SendAck(PacketType::kPubrel, ack->packet_id);
  } else {
    deliveries.erase(delivery);
  }
}

void RemoteBroker::OnSubscribe(const codec::Frame& frame) {
  const auto subscribe = codec::DecodeSubscribe(frame, current_->version);
  if (!subscribe) {
    Record(mqtt::Kind::kFault, "malformed SUBSCRIBE");
    return;
  }
  session_.subscribed = true;
  const std::vector<std::uint8_t> granted(subscribe->subscriptions.size(), 2);
  Send(PacketType::kSuback, codec::Suback{subscribe->packet_id, granted, {}});
}

// ---- Output -------------------------------------------------------------------------------------

// Takes the lowest free packet identifier, so a new session reuses those of the old one at once.
void RemoteBroker::SendQueued() {
  if (current_ == nullptr) return;
  auto& deliveries = session_.deliveries;
  for (std::uint16_t id = 1; id <= kRemoteWindow; ++id) {
    if (std::ranges::count(deliveries, id, &Delivery::id) != 0) continue;
    const auto next = std::ranges::find(deliveries, std::uint16_t{0}, &Delivery::id);
    if (next == deliveries.end()) return;
    next->id = id;
    SendDelivery(*next, false);
  }
}

void RemoteBroker::SendDelivery(const Delivery& delivery, bool dup) {
  mqtt::Event& event = Record(mqtt::Kind::kSend);
  event.message = delivery.message;
  event.dup = dup;
  const std::string payload = mqtt::PayloadOf(delivery.message);
  codec::Publish publish;
  publish.topic = delivery.message.topic;
  publish.payload = AsBytes(payload);
  publish.packet_id = delivery.id;
  publish.qos = static_cast<codec::QoS>(delivery.message.qos);
  publish.dup = dup;
  Send(PacketType::kPublish, publish);
}

void RemoteBroker::SendAck(PacketType type, std::uint16_t id) {
  codec::Ack ack;
  ack.type = type;
  ack.packet_id = id;
  Send(type, ack);
}

// What follows a dropped connection counts as sent and lost.
template <typename Packet>
void RemoteBroker::Send(PacketType type, const Packet& packet) {
  if (current_ == nullptr || IsLost(type)) return;
  current_->wire.Send(packet, current_->version);
  current_->wire.Pump();
}

bool RemoteBroker::IsLost(PacketType type) {
  if (drop_at_ != type) return lost_type_ == type;
  drop_at_.reset();
  Record(mqtt::Kind::kTrouble, "loses a " + std::string(codec::Name(type)));
  DropConnection();
  return true;
}

void RemoteBroker::Close(Connection& connection) {
  connection.wire.Close();
  if (current_ == &connection) current_ = nullptr;
}

mqtt::Event& RemoteBroker::Record(mqtt::Kind kind, const std::string& words) {
  mqtt::Event event;
  event.at = stage_.now();
  event.kind = kind;
  event.client = "remote";
  event.filter = words;
  return stage_.story.Tell(std::move(event));
}

}  // namespace tern::sim::cluster
