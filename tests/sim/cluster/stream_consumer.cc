#include "tests/sim/cluster/stream_consumer.h"

#include <span>
#include <utility>

#include "broker/mqtt/decoder.h"
#include "storage/base/check.h"

namespace tern::sim::cluster {

StreamConsumer::StreamConsumer(mqtt::Stage& stage, Rng rng, std::string name,
                               ConsumerOptions options, const mqtt::Pace& pace,
                               StreamHistory& history)
    : Client(stage, rng, std::move(name), options.is_durable),
      options_(std::move(options)),
      pace_(pace),
      failure_chance_(options_.is_member ? 0.2 * static_cast<double>(rng_.Below(4)) : 0),
      history_(history) {
  receive_maximum_ =
      static_cast<std::uint16_t>(options_.is_member ? rng_.Between(1, 8) : rng_.Between(4, 60));
}

bool StreamConsumer::Idle() const {
  return state_ == State::kUp && is_subscribed_ && unanswered_.empty() &&
         stage_.now() >= busy_until_;
}

void StreamConsumer::StopHolding() {
  holds_jobs_ = false;
  if (held_) unanswered_.push_back(*held_);
  held_.reset();
}

void StreamConsumer::Act() {
  if (state_ == State::kAway &&
      (stage_.draining() || (!options_.waits_for_end && rng_.Chance(pace_.back)))) {
    Connect();
  }
  if (state_ != State::kUp) return;
  while (!unanswered_.empty() && unanswered_.front().due <= stage_.now()) {
    SendAnswer(unanswered_.front());
    unanswered_.pop_front();
  }
  if (options_.is_member && ping_ == kNoPlace && connection_->live_before < stage_.story.size()) {
    ping_ = stage_.story.size();
    wire_->Send(tern::mqtt::Pingreq{}, version_);
  }
  if (stage_.draining() || !rng_.Chance(pace_.leave / 3)) return;
  if (rng_.Chance(0.3)) {
    Replace();
  } else {
    rng_.Chance(0.5) ? Leave() : Drop();
  }
}

void StreamConsumer::OnUp() {
  connection_ = &history_.connections.emplace_back(ConsumerConnection{name_, options_});
  unanswered_.clear();
  held_.reset();
  free_slots_.assign(receive_maximum_, connect_sent_at_);
  ping_ = kNoPlace;
  // A durable session resumes whether or not it subscribes again.
  is_subscribed_ = is_subscribed_ && durable_ && rng_.Chance(0.5);
  if (!is_subscribed_) SendSubscribe();
}

void StreamConsumer::SendSubscribe() {
  std::string text = options_.uses_share ? "$share/" : options_.is_member ? "$queue/" : "$stream/";
  text += options_.source;
  if (!options_.is_member && !options_.starts_at_latest) text += "@earliest";
  text += "/" + options_.filter;
  const tern::mqtt::Subscription wanted{text, options_.qos, false, false, 0};
  tern::mqtt::Subscribe packet;
  packet.packet_id = 1;
  packet.subscriptions = tern::mqtt::Subscriptions(std::span(&wanted, 1));
  wire_->Send(packet, version_);
}

void StreamConsumer::Take(mqtt::Wire& wire, const tern::mqtt::Frame& frame) {
  using Type = tern::mqtt::PacketType;
  const Type type = frame.type();
  if (type != Type::kPublish && type != Type::kSuback && type != Type::kPingresp) {
    return Client::Take(wire, frame);
  }
  if (&wire != wire_.get() || state_ == State::kLeaving) return;
  TERN_CHECK(state_ == State::kUp, "CONNACK is the first packet");
  if (type == Type::kPublish) return TakeDelivery(frame);
  if (type == Type::kPingresp) {
    connection_->live_before = std::exchange(ping_, kNoPlace);
    return;
  }
  const auto suback = tern::mqtt::DecodeSuback(frame, version_);
  TERN_CHECK(suback.ok() && suback->codes[0] <= 1, "a consumer's subscription is granted");
  is_subscribed_ = true;
  connection_->suback = stage_.story.size();
  stage_.last_news = stage_.now();
  Tell(mqtt::Kind::kConsumer, wire).filter = "has its SUBACK";
}

void StreamConsumer::TakeDelivery(const tern::mqtt::Frame& frame) {
  const auto publish = tern::mqtt::DecodePublish(frame, version_, tern::mqtt::Sender::kServer);
  TERN_CHECK(publish.ok() && publish->qos == options_.qos, "a record has the granted QoS");
  StreamDelivery& delivery = history_.deliveries.emplace_back();
  delivery.connection = connection_;
  delivery.place = stage_.story.size();
  delivery.message = mqtt::MessageOf(publish->topic, publish->payload)
                         .value_or(mqtt::Message{"", std::string(publish->topic)});
  std::string& text = Tell(mqtt::Kind::kRecord, *wire_, delivery.message).filter;
  text = "from " + options_.source;
  for (const tern::mqtt::UserProperty& property : publish->properties.user_properties) {
    const std::string value(property.value);
    text.append(" ").append(property.key).append("=").append(value);
    if (property.key == "ts") delivery.time_us = std::stoull(value);
    if (property.key == "ternmq-attempt") delivery.attempt = std::stoull(value);
    if (property.key == "ternmq-reason") delivery.reason = value;
    if (property.key != "ternmq-offset") continue;
    delivery.partition = std::stoull(value);
    delivery.offset = std::stoull(value.substr(value.find(':') + 1));
  }
  stage_.last_news = stage_.now();
  busy_until_ = stage_.now() + kSecond;
  if (options_.qos == tern::mqtt::QoS::k0) return;

  TERN_CHECK(!free_slots_.empty(), "the broker respects the client's Receive Maximum");
  delivery.room_since = free_slots_.front();
  free_slots_.pop_front();
  // The message decides, so that the next member tends to hold the same job.
  if (holds_jobs_ && !held_ && delivery.message.qos == 1 && delivery.message.number % 2 == 1) {
    held_ = Unanswered{&delivery, publish->packet_id};
    return;
  }
  const bool stalls = !stage_.draining() && rng_.Chance(options_.is_member ? 0.05 : 0.005);
  const Micros delay = rng_.Below(stalls ? 4 * kSecond : pace_.ack_delay + 1);
  unanswered_.push_back({&delivery, publish->packet_id, stage_.now() + delay});
}

void StreamConsumer::SendAnswer(const Unanswered& unanswered) {
  StreamDelivery& delivery = *unanswered.delivery;
  tern::mqtt::Ack ack;
  ack.type = tern::mqtt::PacketType::kPuback;
  ack.packet_id = unanswered.packet_id;
  delivery.answer = StreamDelivery::Answer::kFinished;
  const char* text = "finished";
  if (!stage_.draining() && rng_.Chance(failure_chance_)) {
    const bool is_invalid = rng_.Chance(0.15);
    const bool rejects = is_invalid || options_.uses_share;
    ack.reason = is_invalid ? tern::mqtt::Reason::kPayloadFormatInvalid
                            : tern::mqtt::Reason::kUnspecifiedError;
    delivery.answer = rejects ? StreamDelivery::Answer::kRejected : StreamDelivery::Answer::kFailed;
    text = rejects ? "rejected" : "failed";
  }
  delivery.answered = stage_.story.size();
  Tell(mqtt::Kind::kConsumer, *wire_, delivery.message).filter = text;
  free_slots_.push_back(stage_.now());
  wire_->Send(ack, version_);
}

}  // namespace tern::sim::cluster
