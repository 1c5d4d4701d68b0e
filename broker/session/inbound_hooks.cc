// Publishes of a node that has hooks: they wait for the hooks' answers before Accept(), and later
// publishes of the connection wait behind them. See broker/hook/README.md.

#include <algorithm>
#include <list>
#include <utility>

#include "broker/hook/message_view.h"
#include "broker/hook/publish_queue.h"
#include "broker/mqtt/decoder.h"
#include "broker/session/client.h"
#include "broker/session/inbound.h"
#include "broker/session/sessions.h"

namespace tern::session {

namespace {

// Larger than the store's default window, so that one publisher can fill a batch.
constexpr std::uint16_t kHeldWindow = 256;

// Without its properties, which have been checked.
mqtt::Publish ViewHeldPublish(const hook::HeldPublish& held) {
  mqtt::Publish publish;
  publish.topic = held.message.topic;
  publish.payload = mqtt::AsBytes(held.message.payload);
  publish.packet_id = held.packet_id;
  publish.qos = held.message.qos;
  publish.dup = held.dup;
  publish.retain = held.message.retain;
  return publish;
}

}  // namespace

struct Inbound::Held {
  Held(hook::Link& link, Client& client)
      : queue(link, client.MakeClientInfo(), [&client] { client.OnPublishesDecided(); }) {}

  hook::PublishQueue queue;
  std::list<Rejection> rejections;  // of the queue's messages with Outcome::kRejected
  PacketIdSet qos2;                 // of the queue's messages
  std::size_t open = 0;             // the queue's messages of QoS > 0
  bool blocks_packet = false;       // MustWait() has paused reading
};

Inbound::Held& Inbound::held() {
  if (kept().held == nullptr) {
    kept_->held =
        std::make_shared<Held>(*sessions().hooks(), *sessions().Find(connection().handle()));
  }
  return *kept_->held;
}

bool Inbound::holds() const noexcept {
  return kept_ != nullptr && kept_->held != nullptr && !kept_->held->queue.empty();
}

std::size_t Inbound::CountHeldOpen() const noexcept {
  return kept_->held->open;
}

bool Inbound::HeldPausesReading(std::uint16_t window) const noexcept {
  if (!holds()) return false;
  const Held& state = *kept_->held;
  const std::size_t open = state.open + (idle() ? 0 : unanswered()->size());
  const std::uint16_t open_max =
      std::max(window, std::min(sessions().settings().receive_maximum, kHeldWindow));
  return state.blocks_packet || state.queue.full() || open >= open_max;
}

bool Inbound::MustWait(const mqtt::Frame& frame) {
  if (!holds() || MayPassHeld(frame)) return false;
  kept_->held->blocks_packet = true;
  LimitReading();
  return true;
}

// Whether a QoS 2 publish is a repeat depends on the first copy's outcome, and a PUBREL must not
// overtake its publish. Both are rare, so they wait until nothing is held.
bool Inbound::MayPassHeld(const mqtt::Frame& frame) const {
  const PacketIdSet& qos2 = kept_->held->qos2;
  switch (frame.type()) {
    case mqtt::PacketType::kPuback:
    case mqtt::PacketType::kPubrec:
    case mqtt::PacketType::kPubcomp:
    case mqtt::PacketType::kPingreq:
      return true;
    case mqtt::PacketType::kPubrel: {
      const auto ack = mqtt::DecodeAck(frame, version_);
      return ack && !qos2.Contains(ack->packet_id);
    }
    case mqtt::PacketType::kPublish: {
      if (static_cast<mqtt::QoS>(frame.flags() >> 1U & 3) != mqtt::QoS::k2) return true;
      const auto publish = mqtt::DecodePublish(frame, version_);
      return publish && !qos2.Contains(publish->packet_id) && !IsQos2Repeat(*publish);
    }
    default:
      return false;
  }
}

std::optional<Refusal> Inbound::OnPublishWithHooks(const mqtt::Publish& publish,
                                                   std::string_view topic,
                                                   const auth::Subject& subject) {
  std::optional<Rejection> rejection = Screen(publish, topic, subject);
  if (!rejection && subject.identity().ExceedsPayloadLimit(publish.payload.size())) {
    rejection = {mqtt::Reason::kImplementationSpecificError, DropReason::kTooLarge, nullptr};
  }
  if (const std::uint32_t rate = subject.identity().max_publish_rate; rate != 0) {
    rate_limit().PublishedAtOwnRate(rate);
  }
  const std::string_view local = owner().StripTopic(topic);
  if (holds() || (!rejection && sessions().hooks()->WantsPublish(local))) {
    Hold(publish, local, rejection);
  } else if (!rejection) {
    AcceptAndReport(publish, MakeMessage(publish, topic), subject);
  } else if (const auto refusal = Reject(publish, topic, *rejection)) {
    return refusal;
  }
  LimitReading();
  return std::nullopt;
}

void Inbound::Hold(const mqtt::Publish& publish, std::string_view topic,
                   const std::optional<Rejection>& rejection) {
  Held& state = held();
  hook::HeldPublish item;
  item.message = hook::CopyMessage(MakeMessage(publish, topic));
  item.packet_id = publish.packet_id;
  item.dup = publish.dup;
  if (rejection) {
    item.outcome = hook::HeldPublish::Outcome::kRejected;
    state.rejections.push_back(*rejection);
  }
  if (publish.qos != mqtt::QoS::k0) ++state.open;
  if (publish.qos == mqtt::QoS::k2) state.qos2.Insert(publish.packet_id);
  state.queue.Push(std::move(item));
}

void Inbound::AcceptAndReport(const mqtt::Publish& publish, const mqtt::MessageView& message,
                              const auth::Subject& subject) {
  if (sessions().hooks()->Observes(hook::Event::Kind::kPublished)) {
    hook::Event event;
    event.kind = hook::Event::Kind::kPublished;
    event.client = held().queue.client();
    mqtt::MessageView local = message;
    local.topic = owner().StripTopic(message.topic);
    event.message = hook::CopyMessage(local);
    sessions().hooks()->Emit(std::move(event));
  }
  Accept(publish, message, subject);
}

std::optional<Refusal> Inbound::ReleaseDecided(const auth::Subject& subject) {
  Held& state = held();
  std::optional<Refusal> refusal;
  while (const auto item = state.queue.TakeDecided()) {
    if (item->message.qos != mqtt::QoS::k0) --state.open;
    if (item->message.qos == mqtt::QoS::k2) state.qos2.Erase(item->packet_id);
    if (item->throttle_ms != 0 && !serves_bridge()) rate_limit().Throttle(item->throttle_ms);
    refusal = Release(*item, subject);
    // The client will send this message again, so those behind it must not take effect now (G4).
    if (refusal) DiscardHeld();
  }
  if (state.queue.empty()) state.blocks_packet = false;
  LimitReading();
  return refusal;
}

std::optional<Refusal> Inbound::Release(const hook::HeldPublish& item,
                                        const auth::Subject& subject) {
  using Outcome = hook::HeldPublish::Outcome;
  mqtt::Publish publish = ViewHeldPublish(item);
  publish.topic = owner().QualifyTopic(publish.topic);
  const auto refuse = [&](mqtt::Reason reason, DropReason drop) {
    const bool closes =
        sessions().closes_denied() &&
        !sessions().gate().IsStateTopic(publish.topic, subject.identity().client_id);
    // A bridge would fetch the message again after any other reason.
    return Reject(publish, publish.topic,
                  {serves_bridge() ? mqtt::Reason::kNotAuthorized : reason, drop,
                   closes ? "a hook refused a publish" : nullptr});
  };
  const auto deny = [&] {
    if (!item.topic_changed)
      return refuse(mqtt::Reason::kNotAuthorized, DropReason::kNotAuthorized);
    return RejectUnacknowledged(publish,
                                {mqtt::Reason::kNotAuthorized, DropReason::kNotAuthorized,
                                 "a hook moved a message to a topic that is denied to the client"});
  };
  switch (item.outcome) {
    case Outcome::kAccept:
      break;
    case Outcome::kDrop:
      AcknowledgeDropped(publish);
      return std::nullopt;
    case Outcome::kRefuse:
      return refuse(item.reason, DropReason::kHookRefused);
    case Outcome::kDeny:
      return deny();
    case Outcome::kFail:
      return RejectUnacknowledged(publish, {mqtt::Reason::kUnspecifiedError,
                                            DropReason::kHookFailed, "a hook failed on a publish"});
    case Outcome::kRejected: {
      const Rejection rejection = kept_->held->rejections.front();
      kept_->held->rejections.pop_front();
      return Reject(publish, publish.topic, rejection);
    }
  }
  if (item.needs_rules && !sessions().gate().HasRules(subject.identity())) return deny();
  // The topic may be another, and so may the rules and the state of the disk.
  if (const auto rejection = Screen(publish, publish.topic, subject)) {
    if (item.topic_changed && rejection->drop == DropReason::kNotAuthorized) return deny();
    return Reject(publish, publish.topic, *rejection);
  }
  mqtt::MessageView message = hook::ViewMessage(item.message);
  message.topic = publish.topic;
  AcceptAndReport(publish, message, subject);
  return std::nullopt;
}

// For what is not the publisher's fault. Where it cannot be told, it must keep the message (G1).
std::optional<Refusal> Inbound::RejectUnacknowledged(const mqtt::Publish& publish,
                                                     const Rejection& rejection) {
  const bool sends_again = serves_bridge() ? rejection.reason != mqtt::Reason::kNotAuthorized
                                           : durable_ && connection().output_ended();
  if (publish.qos == mqtt::QoS::k0 || (version_ == mqtt::Version::k5 && !sends_again)) {
    Refuse(publish, publish.topic, rejection.reason, rejection.drop);
    return std::nullopt;
  }
  Drop(rejection.drop, publish, publish.topic);
  return Refusal{rejection.reason, rejection.closes_because, "hooks"};
}

void Inbound::AcknowledgeDropped(const mqtt::Publish& publish) {
  Drop(DropReason::kHookDropped, publish, publish.topic);
  if (publish.qos == mqtt::QoS::k0) return;
  if (publish.qos == mqtt::QoS::k2) {
    kept_->received.Insert(publish.packet_id);
    if (durable_) kept_->unstored.Insert(publish.packet_id);
  }
  UnansweredPublish entry;
  entry.qos = publish.qos;
  entry.packet_id = publish.packet_id;
  entry.matched = true;
  AnswerInOrder(std::move(entry));
}

void Inbound::DiscardHeld() {
  if (!holds()) return;
  Held& state = *kept_->held;
  while (const auto item = state.queue.TakeAbandoned()) {
    Drop(DropReason::kUnprocessed, ViewHeldPublish(*item),
         owner().QualifyTopic(item->message.topic));
  }
  state.rejections.clear();
  state.qos2 = {};
  state.open = 0;
}

}  // namespace tern::session
