#include "broker/session/publish/held_publishes.h"

#include <algorithm>
#include <utility>

#include "broker/hook/message_view.h"
#include "broker/hook/publish_queue.h"
#include "broker/mqtt/decoder.h"
#include "broker/session/client_rights.h"
#include "broker/session/hook_info.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;

// Larger than the store's default window, so that one publisher can fill a batch.
constexpr std::uint16_t kHeldWindow = 256;

// Without its properties, which have been checked.
mqtt::Publish ViewHeldPublish(const Client& client, const hook::HeldPublish& held) {
  mqtt::Publish publish;
  publish.topic = client.mount.QualifyTopic(held.message.topic);
  publish.payload = AsBytes(held.message.payload);
  publish.packet_id = held.packet_id;
  publish.qos = held.message.qos;
  publish.dup = held.dup;
  publish.retain = held.message.retain;
  return publish;
}

auto CopyForHooks(const Client& client, mqtt::MessageView message) {
  message.topic = client.mount.StripTopic(message.topic);
  return hook::CopyMessage(message);
}

}  // namespace

HeldPublishes::HeldPublishes(Client& client)
    : client_(client),
      queue_(std::make_unique<hook::PublishQueue>(*client.sessions.hooks(), MakeClientInfo(client),
                                                  [this] { OnDecided(); })) {}

HeldPublishes::~HeldPublishes() = default;

bool HeldPublishes::empty() const noexcept {
  return queue_->empty();
}

bool HeldPublishes::IsFull(std::uint16_t window) const noexcept {
  if (empty()) return false;
  const PendingPublishes* const pending = client_.inbound.pending();
  const std::uint16_t open_max =
      std::max(window, std::min(client_.sessions.settings().receive_maximum, kHeldWindow));
  return blocks_packet_ || queue_->full() ||
         open_ + (pending == nullptr ? 0 : pending->size()) >= open_max;
}

bool HeldPublishes::MustWait(const mqtt::Frame& frame) {
  if (MayOvertake(frame)) return false;
  blocks_packet_ = true;
  client_.inbound.LimitReading();
  return true;
}

// Whether a QoS 2 publish is a repeat depends on the first copy's outcome, and a PUBREL must not
// overtake its publish. Both are rare, so they wait until nothing is held.
bool HeldPublishes::MayOvertake(const mqtt::Frame& frame) const {
  switch (frame.type()) {
    case mqtt::PacketType::kPuback:
    case mqtt::PacketType::kPubrec:
    case mqtt::PacketType::kPubcomp:
    case mqtt::PacketType::kPingreq:
      return true;
    case mqtt::PacketType::kPubrel: {
      const auto ack = mqtt::DecodeAck(frame, client_.terms.version);
      return ack && !qos2_.Contains(ack->packet_id);
    }
    case mqtt::PacketType::kPublish: {
      if (static_cast<QoS>(frame.flags() >> 1U & 3) != QoS::k2) return true;
      const auto publish = mqtt::DecodePublish(frame, client_.terms.version);
      return publish && !qos2_.Contains(publish->packet_id) &&
             !client_.inbound.IsQos2Repeat(*publish);
    }
    default:
      return false;
  }
}

std::optional<Refusal> HeldPublishes::OnPublish(Client& client, const mqtt::Publish& publish) {
  Inbound& inbound = client.inbound;
  const auth::Identity& identity = GetSubject(client).identity();
  std::optional<Rejection> rejection = ScreenPublish(client, publish);
  if (!rejection && identity.ExceedsPayloadLimit(publish.payload.size())) {
    rejection = {Reason::kImplementationSpecificError, DropReason::kTooLarge, nullptr};
  }
  if (identity.max_publish_rate != 0) {
    inbound.rate_limit().PublishedAtOwnRate(identity.max_publish_rate);
  }
  if (inbound.holds() || (!rejection && client.sessions.hooks()->WantsPublish(
                                            client.mount.StripTopic(publish.topic)))) {
    inbound.held().Hold(publish, rejection);
  } else if (rejection) {
    return inbound.Reject(publish, *rejection);
  } else {
    Accept(client, publish, MakeMessage(client, publish));
  }
  return std::nullopt;
}

void HeldPublishes::Hold(const mqtt::Publish& publish, const std::optional<Rejection>& rejection) {
  hook::HeldPublish item;
  item.message = CopyForHooks(client_, MakeMessage(client_, publish));
  item.packet_id = publish.packet_id;
  item.dup = publish.dup;
  if (rejection) {
    item.outcome = hook::HeldPublish::Outcome::kRejected;
    rejections_.push_back(*rejection);
  }
  if (publish.qos != QoS::k0) ++open_;
  if (publish.qos == QoS::k2) qos2_.Insert(publish.packet_id);
  queue_->Push(std::move(item));
}

void HeldPublishes::Accept(Client& client, const mqtt::Publish& publish,
                           const mqtt::MessageView& message) {
  if (client.sessions.hooks()->Observes(hook::Event::Kind::kPublished)) {
    hook::Event event;
    event.kind = hook::Event::Kind::kPublished;
    event.client = client.inbound.held().queue_->client();
    event.message = CopyForHooks(client, message);
    client.sessions.hooks()->Emit(std::move(event));
  }
  client.inbound.Accept(publish, message);
}

void HeldPublishes::OnDecided() {
  std::optional<Refusal> refusal;
  while (const auto item = queue_->TakeDecided()) {
    if (item->message.qos != QoS::k0) --open_;
    if (item->message.qos == QoS::k2) qos2_.Erase(item->packet_id);
    if (item->throttle_ms != 0 && !client_.is_own_bridge) {
      client_.inbound.rate_limit().Throttle(item->throttle_ms);
    }
    refusal = Release(*item);
    // The client will send this message again, so those behind it must not take effect now (G4).
    if (refusal) Discard();
  }
  if (empty()) blocks_packet_ = false;
  client_.inbound.LimitReading();
  if (refusal) {
    client_.ending().Close(refusal->reason, refusal->why, net::CloseCause::kProtocol,
                           refusal->rule);
  }
  client_.deadlines.WatchPublishes();
  client_.ContinueEnding();
}

std::optional<Refusal> HeldPublishes::Release(const hook::HeldPublish& item) {
  using Outcome = hook::HeldPublish::Outcome;
  Inbound& inbound = client_.inbound;
  const mqtt::Publish publish = ViewHeldPublish(client_, item);
  const auto refuse = [&](Reason reason, DropReason drop) {
    const bool closes = ClosesOnDenial(client_, publish.topic);
    // A bridge would fetch the message again after any other reason.
    return inbound.Reject(publish, {client_.is_own_bridge ? Reason::kNotAuthorized : reason, drop,
                                    closes ? "a hook refused a publish" : nullptr});
  };
  const auto deny = [&] {
    if (!item.topic_changed) return refuse(Reason::kNotAuthorized, DropReason::kNotAuthorized);
    return RejectUnacknowledged(publish,
                                {Reason::kNotAuthorized, DropReason::kNotAuthorized,
                                 "a hook moved a message to a topic that is denied to the client"});
  };
  switch (item.outcome) {
    case Outcome::kAccept:
      break;
    case Outcome::kDrop:
      inbound.AcknowledgeDropped(publish, Reason::kSuccess, DropReason::kHookDropped);
      return std::nullopt;
    case Outcome::kRefuse:
      return refuse(item.reason, DropReason::kHookRefused);
    case Outcome::kDeny:
      return deny();
    case Outcome::kFail:
      return RejectUnacknowledged(publish, {Reason::kUnspecifiedError, DropReason::kHookFailed,
                                            "a hook failed on a publish"});
    case Outcome::kRejected: {
      const Rejection rejection = rejections_.front();
      rejections_.pop_front();
      return inbound.Reject(publish, rejection);
    }
  }
  if (item.needs_rules && !client_.sessions.gate().HasRules(GetSubject(client_).identity())) {
    return deny();
  }
  // The topic may have changed, and so may the rules and the state of the disk.
  if (const auto rejection = ScreenPublish(client_, publish)) {
    if (item.topic_changed && rejection->drop == DropReason::kNotAuthorized) return deny();
    return inbound.Reject(publish, *rejection);
  }
  mqtt::MessageView message = hook::ViewMessage(item.message);
  message.topic = publish.topic;
  Accept(client_, publish, message);
  return std::nullopt;
}

// For what is not the publisher's fault. Where it cannot be told, it must keep the message (G1).
std::optional<Refusal> HeldPublishes::RejectUnacknowledged(const mqtt::Publish& publish,
                                                           const Rejection& rejection) {
  const bool sends_again = client_.is_own_bridge
                               ? rejection.reason != Reason::kNotAuthorized
                               : client_.is_durable && client_.connection.output_ended();
  if (publish.qos == QoS::k0 || (client_.terms.version == mqtt::Version::k5 && !sends_again)) {
    client_.inbound.AcknowledgeDropped(publish, rejection.reason, rejection.drop);
    return std::nullopt;
  }
  DropPublish(client_, rejection.drop, publish);
  return Refusal{rejection.reason, rejection.closes_because, "hooks"};
}

void HeldPublishes::Discard() {
  while (const auto item = queue_->TakeAbandoned()) {
    DropPublish(client_, DropReason::kUnprocessed, ViewHeldPublish(client_, *item));
  }
  rejections_.clear();
  qos2_ = {};
  open_ = 0;
}

}  // namespace tern::session
