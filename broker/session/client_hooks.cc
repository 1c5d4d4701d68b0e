// What a client has to do with hooks, apart from its publishes (inbound_hooks.cc): the will,
// subscriptions and events. See broker/hook/README.md.

#include <utility>
#include <vector>

#include "broker/hook/message_view.h"
#include "broker/hook/publish_queue.h"
#include "broker/hook/subscribe_check.h"
#include "broker/mqtt/topic.h"
#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {

std::shared_ptr<const hook::ClientInfo> Client::MakeClientInfo() const {
  auto info = std::make_shared<hook::ClientInfo>();
  info->client_id = client_id();
  if (subject_ != nullptr) {
    const auth::Identity& identity = subject_->identity();
    if (!identity.names().user_name.empty()) info->user_name = identity.user_name;
    info->attributes = identity.attributes;
  }
  if (connection_.peer().known()) {
    info->address = connection_.peer().Host();
    info->port = connection_.peer().port();
  }
  info->version = terms_.version;
  info->clean_start = terms_.clean_start;
  return info;
}

void Client::AddHookCredentials(const mqtt::Connect& connect, auth::Credentials& credentials) {
  credentials.version = connect.version;
  credentials.clean_start = connect.clean_start;
  for (const mqtt::UserProperty property : connect.properties.user_properties) {
    credentials.user_properties.emplace_back(property.key, property.value);
  }
}

// Publishes

bool Client::WaitsForHooks(const mqtt::Frame& frame) {
  if (!inbound_.MustWait(frame)) return false;
  // The connection may be aborted before the DISCONNECT has its turn.
  if (frame.type() == mqtt::PacketType::kDisconnect) {
    const auto disconnect = mqtt::DecodeDisconnect(frame, terms_.version);
    if (disconnect && disconnect->reason == mqtt::Reason::kSuccess &&
        (terms_.session_expiry_s != 0 ||
         disconnect->properties.session_expiry_s.value_or(0) == 0)) {
      publish_will_ = false;
    }
  }
  return true;
}

// The will

void Client::CheckWillThenClaim() {
  const mqtt::MessageView& will = connecting_->will->message->view();
  if (Who().identity().ExceedsPayloadLimit(will.payload.size())) {
    return Refuse(mqtt::Reason::kPacketTooLarge, "the will's payload exceeds the client's limit",
                  "hooks");
  }
  if (!sessions_.hooks()->WantsPublish(will.topic)) return Claim();
  hook::HeldPublish item;
  item.message = hook::CopyMessage(will);
  item.will = true;
  connecting_->will_check = std::make_shared<hook::PublishQueue>(
      *sessions_.hooks(), MakeClientInfo(), [this] { OnWillDecided(); });
  connecting_->will_check->Push(std::move(item));
}

void Client::OnWillDecided() {
  using Outcome = hook::HeldPublish::Outcome;
  const std::optional<hook::HeldPublish> item = connecting_->will_check->TakeDecided();
  if (!item || state_ != State::kAuthenticating) return;
  if (item->outcome == Outcome::kFail) {
    return Refuse(mqtt::Reason::kServerUnavailable, "a hook failed on the will", "hooks");
  }
  auth::Gate& gate = sessions_.gate();
  mqtt::MessageView message = hook::ViewMessage(item->message);
  const bool allowed =
      item->outcome == Outcome::kAccept &&
      (!item->needs_rules || gate.HasRules(Who().identity())) &&
      (!item->topic_changed || gate.Authorize(Who(), auth::Action::kPublish, message.topic));
  if (allowed && item->replaced) {
    if (message.retain) message.publisher = gate.PublisherOf(Who());
    connecting_->will->message = MessageRef(message);
  } else if (!allowed) {
    // Bridges name their state topic as a will by default, and work without it.
    if (item->outcome != Outcome::kDrop && !sessions_.drops_denied_wills() &&
        !gate.IsStateTopic(message.topic, client_id())) {
      return Refuse(mqtt::Reason::kNotAuthorized, "a hook refused the will", "hooks");
    }
    connecting_->will.reset();
    has_will_ = false;
  }
  Claim();
}

// Subscriptions

void Client::CheckSubscribeWithHooks(const mqtt::Subscribe& subscribe) {
  std::vector<mqtt::Subscription> wanted;
  std::vector<hook::CheckedFilter> filters;
  for (const mqtt::Subscription& subscription : subscribe.subscriptions) {
    filters.push_back({{std::string(subscription.filter), subscription.qos},
                       CheckSubscription(subscription),
                       false});
    wanted.push_back(subscription);
    wanted.back().filter = {};
  }
  auto done = [this, options = std::move(wanted), packet_id = subscribe.packet_id,
               identifier = subscribe.subscription_id](
                  const std::vector<hook::CheckedFilter>& checked) mutable {
    pending_ack_.reset();
    AnswerCame();
    if (state_ != State::kConnected) return;
    std::vector<mqtt::Reason> refusals;
    for (std::size_t i = 0; i < checked.size(); ++i) {
      options[i].filter = checked[i].access.topic;
      options[i].qos = checked[i].access.qos;
      // No Local is not defined for shared subscriptions [MQTT-3.8.3-4].
      if (mqtt::IsShared(options[i].filter)) options[i].no_local = false;
      const bool undecided = !mqtt::IsError(checked[i].refusal) && checked[i].needs_rules &&
                             !sessions_.gate().HasRules(Who().identity());
      refusals.push_back(undecided ? mqtt::Reason::kNotAuthorized : checked[i].refusal);
    }
    mqtt::Subscribe decided;
    decided.packet_id = packet_id;
    decided.subscription_id = identifier;
    decided.subscriptions = mqtt::Subscriptions(std::span<const mqtt::Subscription>(options));
    Subscribe(decided, refusals);
  };
  pending_ack_ = std::make_unique<PendingAck>();
  pending_ack_->check = std::make_shared<hook::SubscribeCheck>(*sessions_.hooks(), MakeClientInfo(),
                                                               std::move(filters), std::move(done));
  WaitForAnswer();
}

// Events

void Client::EmitFilterEvent(bool subscribed) {
  hook::Event event;
  event.kind = subscribed ? hook::Event::Kind::kSubscribed : hook::Event::Kind::kUnsubscribed;
  if (!sessions_.hooks()->Observes(event.kind)) return;
  // The codes that mean success: a granted QoS, or 0.
  const std::uint8_t code_max = subscribed ? 2 : 0;
  for (std::size_t i = 0; i < pending_ack_->filters.size(); ++i) {
    const std::uint8_t code = pending_ack_->codes[i];
    if (code > code_max) continue;
    event.topics.push_back({std::move(pending_ack_->filters[i]), static_cast<mqtt::QoS>(code)});
  }
  if (event.topics.empty()) return;
  event.client = MakeClientInfo();
  sessions_.hooks()->Emit(std::move(event));
}

void Client::EmitConnectionEvent(bool connected) {
  hook::Event event;
  event.kind = connected ? hook::Event::Kind::kConnected : hook::Event::Kind::kDisconnected;
  if (!accepted_ || is_own_bridge() || !sessions_.hooks()->Observes(event.kind)) return;
  event.client = MakeClientInfo();
  event.durable = durable_;
  if (!connected) {
    event.reason = ending_->why;
    if (ending_->session_expiry_s == 0U) event.durable = false;
  }
  sessions_.hooks()->Emit(std::move(event));
  // It must be numbered before the next connection of this client, on any reactor, is let in.
  if (!connected) sessions_.hooks()->FlushEvents();
}

}  // namespace tern::session
