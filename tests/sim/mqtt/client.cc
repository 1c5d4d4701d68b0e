#include "tests/sim/mqtt/client.h"

#include <algorithm>
#include <charconv>
#include <span>
#include <utility>

#include "broker/mqtt/decoder.h"

namespace tern::sim::mqtt {
namespace {

using tern::mqtt::PacketType;
using tern::mqtt::QoS;

std::span<const std::uint8_t> Bytes(const std::string& text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

}  // namespace

std::string PayloadOf(const Message& message) {
  return message.publisher + " " + std::to_string(message.qos) + " " +
         std::to_string(message.number);
}

std::optional<Message> MessageOf(std::string_view topic, std::span<const std::uint8_t> payload) {
  const std::string text(payload.begin(), payload.end());
  const std::size_t first = text.find(' ');
  const std::size_t second = text.find(' ', first + 1);
  if (first == std::string::npos || second == std::string::npos) return std::nullopt;
  Message message{text.substr(0, first), std::string(topic), 0, 0};
  std::from_chars(text.data() + first + 1, text.data() + second, message.qos);
  std::from_chars(text.data() + second + 1, text.data() + text.size(), message.number);
  return message;
}

Client::Client(Stage& stage, Rng rng, std::string name, bool durable)
    : stage_(stage), rng_(rng), name_(std::move(name)), durable_(durable), clean_(!durable) {}

void Client::JoinTenant(std::string_view tenant) {
  name_ = MakeClientName(tenant, name_);
  topic_aliases_ = 3;
}

void Client::Turn() {
  for (const auto& wire : old_) Read(*wire);
  std::erase_if(old_, [](const auto& wire) { return wire->closed(); });
  if (wire_) Read(*wire_);
  if (wire_ && wire_->closed()) {
    wire_.reset();
    state_ = State::kAway;
  }
  LosePatience();
  AnswerDue();
  Act();
  for (const auto& wire : old_) wire->Pump();
  if (wire_) wire_->Pump();
}

void Client::Cut(const std::function<bool(const Wire&)>& is_lost) {
  std::erase_if(old_, [&](const auto& wire) {
    if (!is_lost(*wire)) return false;
    Read(*wire);
    if (!wire->closed()) Ended(*wire, true);
    return true;
  });
  if (!wire_ || !is_lost(*wire_)) return;
  Read(*wire_);
  if (!wire_->closed()) Ended(*wire_, true);
  wire_.reset();
  state_ = State::kAway;
}

void Client::LosePatience() {
  const bool waits = state_ == State::kConnecting || state_ == State::kLeaving || !flow_.empty() ||
                     !asked_.empty();
  if (!wire_ || !waits) {
    waits_since_ = stage_.now();
  } else if (stage_.now() - waits_since_ > stage_.patience()) {
    Drop();
  }
}

bool Client::Idle() const {
  const bool resting = state_ == State::kUp || state_ == State::kAway;
  return resting && flow_.empty() && answers_.empty() && asked_.empty() && inbound_.empty();
}

std::string Client::Waiting() const {
  return name_ + " (state " + std::to_string(static_cast<int>(state_)) + ", " +
         std::to_string(flow_.size()) + " to finish, " + std::to_string(answers_.size()) +
         " to answer, " + std::to_string(asked_.size()) + " asked, " +
         std::to_string(inbound_.size()) + " to be released)";
}

bool Client::Connect(std::optional<WillToGive> will) {
  if (stage_.now() < retry_at_) return false;
  const int fd = stage_.Open(name_);
  if (fd < 0) {
    retry_at_ = stage_.now() + 20 * kMillisecond;
    return false;
  }
  wire_ = std::make_unique<Wire>(fd, ++stage_.connections);
  SendConnect(will);
  return true;
}

bool Client::Replace() {
  const int fd = stage_.Open(name_);
  if (fd < 0) return false;
  answers_.clear();
  old_.push_back(std::exchange(wire_, std::make_unique<Wire>(fd, ++stage_.connections)));
  SendConnect({});
  return true;
}

void Client::SendConnect(const std::optional<WillToGive>& will) {
  state_ = State::kConnecting;
  connect_sent_at_ = stage_.now();
  Event& event = Tell(Kind::kConnect, *wire_);
  event.clean = clean_;
  event.durable = durable_;
  tern::mqtt::Connect connect;
  connect.version = version_;
  connect.clean_start = clean_;
  connect.client_id = GetClientId(name_);
  connect.properties.topic_alias_maximum = topic_aliases_;
  connect.properties.session_expiry_s = durable_ ? expiry_s_ : 0;
  connect.properties.receive_maximum = receive_maximum_;
  std::string payload;
  if (will) {
    event.message = will->message;
    event.delay_s = will->delay_s;
    payload = PayloadOf(will->message);
    connect.will.emplace();
    connect.will->topic = will->message.topic;
    connect.will->payload = Bytes(payload);
    connect.will->qos = static_cast<QoS>(will->message.qos);
    connect.will->delay_s = will->delay_s;
    connect.will->retain = will->retain;
  }
  wire_->Send(connect, version_);
}

Message Client::Publish(const std::string& topic, int qos, bool retain, bool empty) {
  Message message{name_, topic, qos, ++numbers_[{topic, qos}]};
  Outgoing out{0, message, retain, empty, false};
  if (qos > 0) {
    out.packet_id = NextPacketId();
    flow_.push_back(out);
  }
  SendPublish(*wire_, out, false);
  return message;
}

Event& Client::SendPublish(Wire& wire, const Outgoing& out, bool dup) {
  Event& event = Tell(Kind::kSend, wire, out.message);
  event.retain = out.retain;
  event.empty = out.empty;
  event.dup = dup;
  const std::string payload = out.empty ? std::string() : PayloadOf(out.message);
  tern::mqtt::Publish publish;
  publish.topic = out.message.topic;
  publish.payload = Bytes(payload);
  publish.packet_id = out.packet_id;
  publish.qos = static_cast<QoS>(out.message.qos);
  publish.dup = dup;
  publish.retain = out.retain;
  std::vector<tern::mqtt::UserProperty> too_many;
  if (ProvokesRefusal(dup)) too_many.assign(200, {"k", "v"});
  publish.properties.user_properties =
      tern::mqtt::UserProperties(std::span(std::as_const(too_many)));
  if (topic_aliases_ != 0 && too_many.empty()) {
    publish.topic_alias = static_cast<std::uint16_t>(1 + rng_.Below(topic_aliases_));
    if (std::exchange(wire.sent_aliases[publish.topic_alias], out.message.topic) == publish.topic) {
      publish.topic = {};
    }
  }
  wire.Send(publish, version_);
  return event;
}

void Client::Subscribe(const std::string& filter, int qos) {
  filters_[filter] = qos;
  Ask(true, filter);
}

void Client::Unsubscribe(const std::string& filter) {
  filters_.erase(filter);
  Ask(false, filter);
}

void Client::Ask(bool subscribe, const std::string& filter) {
  const std::uint16_t packet_id = NextPacketId();
  asked_.push_back({packet_id, subscribe, filter});
  Event& event = Tell(subscribe ? Kind::kSubscribe : Kind::kUnsubscribe, *wire_);
  event.filter = filter;
  if (subscribe) {
    event.qos = filters_[filter];
    const tern::mqtt::Subscription wanted{filter, static_cast<QoS>(event.qos), false, false, 0};
    tern::mqtt::Subscribe packet;
    packet.packet_id = packet_id;
    packet.subscriptions = tern::mqtt::Subscriptions(std::span(&wanted, 1));
    wire_->Send(packet, version_);
  } else {
    const std::string_view gone = filter;
    tern::mqtt::Unsubscribe packet;
    packet.packet_id = packet_id;
    packet.filters = tern::mqtt::TopicFilters(std::span(&gone, 1));
    wire_->Send(packet, version_);
  }
}

void Client::Leave() {
  Tell(Kind::kDisconnect, *wire_);
  wire_->Send(tern::mqtt::Disconnect{}, version_);
  state_ = State::kLeaving;
}

void Client::Drop() {
  wire_->Pump();
  Ended(*wire_, false);
  wire_.reset();
  state_ = State::kAway;
}

bool Client::Settled() const {
  if (state_ != State::kUp || !asked_.empty() || subscribed_.size() != filters_.size()) {
    return false;
  }
  return std::all_of(filters_.begin(), filters_.end(),
                     [&](const auto& wanted) { return subscribed_.contains(wanted.first); });
}

Event& Client::Tell(Kind kind, const Wire& wire, std::optional<Message> message) {
  Event event;
  event.at = stage_.now();
  event.kind = kind;
  event.client = name_;
  event.conn = wire.number();
  event.message = std::move(message);
  if (kind == Kind::kGot || kind == Kind::kAcked) stage_.last_news = event.at;
  return stage_.story.Tell(std::move(event));
}

void Client::Fault(const Wire& wire, const std::string& what) {
  Tell(Kind::kFault, wire).filter = name_ + ": " + what;
}

void Client::Ended(Wire& wire, bool by_broker) {
  Tell(Kind::kGone, wire).by_broker = by_broker;
  wire.Close();
  if (&wire == wire_.get()) {
    answers_.clear();
    retry_at_ = stage_.now() + 5 * kMillisecond;
  }
}

void Client::Read(Wire& wire) {
  wire.Pump();
  tern::mqtt::Frame frame;
  while (!wire.closed() && wire.Take(frame)) Take(wire, frame);
  if (wire.over() && !wire.closed()) Ended(wire, true);
}

void Client::Take(Wire& wire, const tern::mqtt::Frame& frame) {
  if (&wire == wire_.get()) waits_since_ = stage_.now();
  switch (frame.type()) {
    case PacketType::kConnack:
      return TakeConnack(frame);
    case PacketType::kPublish:
      return TakePublish(wire, frame);
    case PacketType::kPuback:
    case PacketType::kPubrec:
    case PacketType::kPubrel:
    case PacketType::kPubcomp:
      return TakeAck(wire, frame);
    case PacketType::kSuback:
    case PacketType::kUnsuback:
      if (&wire == wire_.get()) TakeSubscribed(frame);
      return;
    case PacketType::kDisconnect:
      return TakeDisconnect(wire, frame);
    default:
      Fault(wire, "unexpected packet");
  }
}

void Client::TakeConnack(const tern::mqtt::Frame& frame) {
  const auto connack = tern::mqtt::DecodeConnack(frame, version_);
  if (!connack.ok() || state_ != State::kConnecting) return Fault(*wire_, "bad CONNACK");
  if (connack->reason != tern::mqtt::Reason::kSuccess) {
    retry_at_ = stage_.now() + 50 * kMillisecond;
    return Ended(*wire_, false);
  }
  Tell(Kind::kConnack, *wire_).present = connack->session_present;
  state_ = State::kUp;
  if (!connack->session_present) {
    inbound_.clear();
    subscribed_.clear();
  }
  TakeUp(connack->session_present);
  const std::list<Asked> asked = std::exchange(asked_, {});
  for (const Asked& one : asked) {
    if (!one.subscribe) Ask(false, one.filter);
  }
  for (const auto& [filter, qos] : filters_) {
    if (!subscribed_.contains(filter)) Ask(true, filter);
  }
  OnUp();
}

void Client::TakeDisconnect(Wire& wire, const tern::mqtt::Frame& frame) {
  const auto packet = tern::mqtt::DecodeDisconnect(frame, version_, tern::mqtt::Sender::kServer);
  if (!packet.ok()) return Fault(wire, "malformed DISCONNECT");
  if (packet->reason == tern::mqtt::Reason::kSessionTakenOver) Tell(Kind::kTakenOver, wire);
  // It has crossed the client's own, which the close behind it then does not answer.
  if (&wire == wire_.get() && state_ == State::kLeaving) Ended(wire, false);
}

void Client::TakeUp(bool present) {
  for (auto it = flow_.begin(); it != flow_.end();) {
    Outgoing& out = *it;
    const bool again = !out.received && (out.message.qos == 1 || durable_);
    if (present && out.received) {
      SendAck(*wire_, PacketType::kPubrel, out.packet_id);
    } else if (present || again) {
      SendPublish(*wire_, out, present);
    } else {
      OnAbandoned(out);
      it = flow_.erase(it);
      continue;
    }
    ++it;
  }
}

void Client::TakePublish(Wire& wire, const tern::mqtt::Frame& frame) {
  const auto publish = tern::mqtt::DecodePublish(frame, version_, tern::mqtt::Sender::kServer);
  if (!publish.ok()) return Fault(wire, "malformed PUBLISH");
  std::string& topic = wire.received_aliases[publish->topic_alias];
  if (!publish->topic.empty()) topic = publish->topic;
  if (topic.empty()) return Fault(wire, "a topic alias without a topic");
  const bool empty = publish->payload.empty();
  const auto message = empty ? std::nullopt : MessageOf(topic, publish->payload);
  if (!empty && !message) return Fault(wire, "a PUBLISH whose payload nobody sent");
  if (&wire != wire_.get() || state_ == State::kLeaving) {
    // What comes now is not taken; a durable session gets it again.
    Tell(Kind::kOverheard, wire, message);
    return;
  }
  const int qos = static_cast<int>(publish->qos);
  const bool known = qos == 2 && !inbound_.insert(publish->packet_id).second;
  if (qos > 0) {
    Micros due = stage_.now() + (ack_delay_ == 0 ? 0 : rng_.Below(ack_delay_));
    if (!answers_.empty()) due = std::max(due, answers_.back().due);  // [MQTT-4.6.0-2]
    answers_.push_back(
        {due, qos == 1 ? PacketType::kPuback : PacketType::kPubrec, publish->packet_id});
  }
  if (known) return;
  Event& event = Tell(Kind::kGot, wire, message);
  event.qos = qos;
  event.dup = publish->dup;
  event.retain = publish->retain;
  event.empty = empty;
  event.filter = topic;
  OnGot();
}

void Client::TakeAck(Wire& wire, const tern::mqtt::Frame& frame) {
  const auto ack = tern::mqtt::DecodeAck(frame, version_);
  if (!ack.ok()) return Fault(wire, "malformed acknowledgement");
  if (&wire != wire_.get()) return OnOldAck(wire, *ack);
  if (state_ == State::kLeaving) return;
  if (ack->type == PacketType::kPubrel) {
    inbound_.erase(ack->packet_id);
    answers_.push_back({answers_.empty() ? stage_.now() : answers_.back().due, PacketType::kPubcomp,
                        ack->packet_id});
    return;
  }
  const auto out = std::find_if(flow_.begin(), flow_.end(), [&](const Outgoing& one) {
    return one.packet_id == ack->packet_id;
  });
  if (out == flow_.end() || (ack->type == PacketType::kPuback) != (out->message.qos == 1) ||
      (ack->type == PacketType::kPubcomp && !out->received)) {
    return Fault(wire, "an acknowledgement that nothing waits for");
  }
  const bool accepted = static_cast<std::uint8_t>(ack->reason) < 0x80;
  if (ack->type == PacketType::kPubcomp) {
    Tell(Kind::kFinished, wire, out->message);
  } else if (accepted) {
    Tell(Kind::kAcked, wire, out->message);
  }
  if (ack->type == PacketType::kPubrec && accepted) {
    out->received = true;
    return SendAck(wire, PacketType::kPubrel, ack->packet_id);
  }
  const Outgoing finished = *out;
  flow_.erase(out);
  if (accepted || ack->type == PacketType::kPubcomp) {
    OnFinished(finished);
  } else {
    OnAbandoned(finished);
  }
}

void Client::OnOldAck(Wire& wire, const tern::mqtt::Ack& ack) {
  (void)wire;
  (void)ack;
}

void Client::TakeSubscribed(const tern::mqtt::Frame& frame) {
  const bool suback = frame.type() == PacketType::kSuback;
  std::uint16_t packet_id = 0;
  bool good = true;
  if (suback) {
    const auto answer = tern::mqtt::DecodeSuback(frame, version_);
    if (!answer.ok()) return Fault(*wire_, "malformed SUBACK");
    packet_id = answer->packet_id;
    good = answer->codes[0] <= 2;
  } else {
    const auto answer = tern::mqtt::DecodeUnsuback(frame, version_);
    if (!answer.ok()) return Fault(*wire_, "malformed UNSUBACK");
    packet_id = answer->packet_id;
  }
  if (state_ != State::kUp) return;
  const auto found = std::find_if(asked_.begin(), asked_.end(), [&](const Asked& one) {
    return one.packet_id == packet_id && one.subscribe == suback;
  });
  if (found == asked_.end() || !good) return Fault(*wire_, "a SUBACK that nobody waits for");
  Event& event = Tell(suback ? Kind::kSuback : Kind::kUnsuback, *wire_);
  event.filter = found->filter;
  if (suback) {
    event.qos = filters_.contains(found->filter) ? filters_[found->filter] : 0;
    subscribed_.insert(found->filter);
  } else {
    subscribed_.erase(found->filter);
  }
  asked_.erase(found);
}

void Client::AnswerDue() {
  while (state_ == State::kUp && !answers_.empty() && answers_.front().due <= stage_.now()) {
    SendAck(*wire_, answers_.front().type, answers_.front().packet_id);
    answers_.pop_front();
  }
}

void Client::SendAck(Wire& wire, PacketType type, std::uint16_t packet_id) {
  tern::mqtt::Ack ack;
  ack.type = type;
  ack.packet_id = packet_id;
  wire.Send(ack, version_);
}

std::uint16_t Client::NextPacketId() {
  const auto in_use = [&](std::uint16_t id) {
    return std::any_of(flow_.begin(), flow_.end(),
                       [&](const Outgoing& out) { return out.packet_id == id; }) ||
           std::any_of(asked_.begin(), asked_.end(),
                       [&](const Asked& asked) { return asked.packet_id == id; });
  };
  do {
    packet_id_ = static_cast<std::uint16_t>(packet_id_ % packet_ids_ + 1);
  } while (in_use(packet_id_));
  return packet_id_;
}

}  // namespace tern::sim::mqtt
