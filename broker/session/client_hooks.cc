// What a client has to do with hooks, apart from its publishes (inbound_hooks.cc): the will,
// subscriptions and events. See broker/hook/README.md.

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/hook/message_view.h"
#include "broker/hook/publish_queue.h"
#include "broker/hook/subscribe_check.h"
#include "broker/hook/unsubscribe_check.h"
#include "broker/mqtt/topic.h"
#include "broker/session/client.h"
#include "broker/session/presence.h"
#include "broker/session/sessions.h"

namespace tern::session {

namespace {

hook::Attributes CopyUserProperties(const mqtt::UserProperties& properties) {
  hook::Attributes pairs;
  for (const mqtt::UserProperty property : properties)
    pairs.emplace_back(property.key, property.value);
  return pairs;
}

hook::TopicAccess CopySubscription(const mqtt::Subscription& subscription) {
  return {std::string(subscription.filter),
          subscription.qos,
          {subscription.no_local, subscription.retain_as_published, subscription.retain_handling}};
}

mqtt::Subscription ViewSubscription(const hook::TopicAccess& access) {
  // No Local is not defined for shared subscriptions [MQTT-3.8.3-4].
  return {access.topic, access.qos, access.options.no_local && !mqtt::IsShared(access.topic),
          access.options.retain_as_published, access.options.retain_handling};
}

std::vector<hook::TopicAccess> CopyFilters(const mqtt::Unsubscribe& unsubscribe) {
  std::vector<hook::TopicAccess> filters;
  for (const std::string_view filter : unsubscribe.filters)
    filters.push_back({std::string(filter)});
  return filters;
}

}  // namespace

std::shared_ptr<const hook::ClientInfo> Client::MakeClientInfo() const {
  auto info = std::make_shared<hook::ClientInfo>();
  info->client_id = local_client_id();
  info->tenant = tenant();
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

void Client::AddHookCredentials(const mqtt::Connect& connect,
                                auth::Credentials& credentials) const {
  credentials.version = connect.version;
  credentials.clean_start = connect.clean_start;
  credentials.user_properties = CopyUserProperties(connect.properties.user_properties);
  auth::ConnectDetails& details = credentials.details;
  details.listener = listener().endpoint;
  if (const net::TransportFacts* facts = connection_.facts())
    details.server_name = facts->server_name;
  details.session_expiry_s = connect.properties.session_expiry_s;
  details.maximum_packet_size = connect.properties.maximum_packet_size;
  details.receive_maximum = connect.properties.receive_maximum;
  details.topic_alias_maximum = connect.properties.topic_alias_maximum;
  details.request_response_information = connect.properties.request_response_information;
  details.request_problem_information = connect.properties.request_problem_information;
}

std::optional<Refusal> Client::ApplyOverrides(const auth::ConnectOverrides& overrides) {
  if (overrides.client_id) {
    if (IsReservedClientId(*overrides.client_id)) {
      return Refusal{mqtt::Reason::kClientIdentifierNotValid,
                     "a hook assigned a client identifier that is reserved for the broker",
                     "hooks"};
    }
    client_id_ = SharedText(*overrides.client_id);
  }
  if (overrides.session_expiry_s) {
    terms_.session_expiry_s = static_cast<std::uint32_t>(std::min<std::int64_t>(
        *overrides.session_expiry_s, sessions_.settings().max_session_expiry.count()));
    terms_.session_expiry_changed = true;
  }
  if (overrides.force_clean_start) terms_.clean_start = true;
  if (terms_.version != mqtt::Version::k5) {
    if (terms_.clean_start) terms_.session_expiry_s = 0;  // [MQTT-3.1.2-6 of 3.1.1]
    if (overrides.max_inflight != 0) {
      terms_.send_window = overrides.max_inflight;
      terms_.send_window_grows = false;
    }
  }
  return std::nullopt;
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
  mqtt::MessageView will = connecting_->will->message->view();
  will.topic = StripTopic(will.topic);
  if (Who().identity().ExceedsPayloadLimit(will.payload.size())) {
    return Refuse(mqtt::Reason::kPacketTooLarge, "the will's payload exceeds the client's limit",
                  "hooks");
  }
  if (!sessions_.hooks()->WantsPublish(will.topic)) return ReserveThenClaim();
  hook::HeldPublish item;
  item.message = hook::CopyMessage(will);
  item.will = true;
  item.will_delay_s = connecting_->will->delay_s;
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
  message.topic = QualifyTopic(message.topic);
  const bool allowed =
      item->outcome == Outcome::kAccept && message.topic.size() <= mqtt::kMaxStringSize &&
      (!item->needs_rules || gate.HasRules(Who().identity())) &&
      (!item->topic_changed || gate.Authorize(Who(), auth::Action::kPublish, message.topic));
  if (allowed && item->replaced) {
    if (message.retain) message.publisher = gate.PublisherOf(Who());
    connecting_->will->message = MessageRef(message);
    connecting_->will->delay_s = item->will_delay_s;
  } else if (!allowed) {
    // Bridges name their state topic as a will by default, and work without it.
    if (item->outcome != Outcome::kDrop && !sessions_.drops_denied_wills() &&
        !gate.IsStateTopic(message.topic, client_id())) {
      return Refuse(mqtt::Reason::kNotAuthorized, "a hook refused the will", "hooks");
    }
    connecting_->will.reset();
    has_will_ = false;
  }
  ReserveThenClaim();
}

// Subscriptions

void Client::CheckSubscribeWithHooks(const mqtt::Subscribe& subscribe) {
  std::vector<hook::CheckedFilter> filters;
  for (const mqtt::Subscription& subscription : subscribe.subscriptions) {
    filters.push_back({CopySubscription(subscription), CheckSubscription(subscription), false});
  }
  hook::FilterProperties properties{CopyUserProperties(subscribe.user_properties),
                                    subscribe.subscription_id};
  auto done = [this, properties,
               packet_id = subscribe.packet_id](const std::vector<hook::CheckedFilter>& checked) {
    pending_ack_.reset();
    AnswerCame();
    if (state_ != State::kConnected) return;
    std::vector<mqtt::Reason> refusals;
    std::vector<mqtt::Subscription> options;
    for (std::size_t i = 0; i < checked.size(); ++i) {
      options.push_back(ViewSubscription(checked[i].access));
      const bool undecided = !mqtt::IsError(checked[i].refusal) && checked[i].needs_rules &&
                             !sessions_.gate().HasRules(Who().identity());
      refusals.push_back(undecided ? mqtt::Reason::kNotAuthorized : checked[i].refusal);
    }
    std::vector<mqtt::UserProperty> user_properties;
    for (const auto& [key, value] : properties.user_properties)
      user_properties.push_back({key, value});
    mqtt::Subscribe decided;
    decided.packet_id = packet_id;
    decided.subscription_id = properties.subscription_id;
    decided.user_properties = std::span<const mqtt::UserProperty>(user_properties);
    decided.subscriptions = mqtt::Subscriptions(std::span<const mqtt::Subscription>(options));
    Subscribe(decided, refusals);
  };
  pending_ack_ = std::make_unique<PendingAck>();
  pending_ack_->check = std::make_shared<hook::SubscribeCheck>(
      *sessions_.hooks(), MakeClientInfo(), std::move(filters), std::move(properties),
      std::move(done));
  WaitForAnswer();
}

void Client::CheckUnsubscribeWithHooks(const mqtt::Unsubscribe& unsubscribe) {
  hook::AccessRequest request{MakeClientInfo(), auth::Action::kSubscribe, CopyFilters(unsubscribe)};
  request.properties.user_properties = CopyUserProperties(unsubscribe.user_properties);
  request.unsubscribe = true;
  auto done = [this, packet_id = unsubscribe.packet_id,
               code_count = request.topics.size()](const hook::AccessRequest& checked) {
    pending_ack_.reset();
    AnswerCame();
    if (state_ != State::kConnected) return;
    std::vector<std::string_view> filters;
    for (const hook::TopicAccess& access : checked.topics) filters.push_back(access.topic);
    mqtt::Unsubscribe decided;
    decided.packet_id = packet_id;
    decided.filters = mqtt::TopicFilters(std::span<const std::string_view>(filters));
    Unsubscribe(decided, code_count);
  };
  pending_ack_ = std::make_unique<PendingAck>();
  pending_ack_->check = std::make_shared<hook::UnsubscribeCheck>(
      *sessions_.hooks(), std::move(request), std::move(done));
  WaitForAnswer();
}

// Events

void Client::PrepareFilterEvent(const mqtt::Subscribe& subscribe) {
  if (!sessions_.hooks()->Observes(hook::Event::Kind::kSubscribed)) return;
  pending_ack_->event = std::make_shared<hook::Event>();
  hook::Event& event = *pending_ack_->event;
  event.kind = hook::Event::Kind::kSubscribed;
  event.properties = {CopyUserProperties(subscribe.user_properties), subscribe.subscription_id};
  for (const mqtt::Subscription& subscription : subscribe.subscriptions) {
    event.topics.push_back(CopySubscription(subscription));
  }
}

void Client::PrepareFilterEvent(const mqtt::Unsubscribe& unsubscribe) {
  if (!sessions_.hooks()->Observes(hook::Event::Kind::kUnsubscribed)) return;
  pending_ack_->event = std::make_shared<hook::Event>();
  pending_ack_->event->kind = hook::Event::Kind::kUnsubscribed;
  pending_ack_->event->topics = CopyFilters(unsubscribe);
}

void Client::EmitFilterEvent(std::span<const std::uint8_t> codes) {
  hook::Event& event = *pending_ack_->event;
  const bool subscribed = event.kind == hook::Event::Kind::kSubscribed;
  // The codes that mean success: a granted QoS, or 0.
  const std::uint8_t code_max = subscribed ? 2 : 0;
  std::vector<hook::TopicAccess> filters = std::exchange(event.topics, {});
  for (std::size_t i = 0; i < filters.size(); ++i) {
    if (codes[i] <= code_max) {
      filters[i].qos = static_cast<mqtt::QoS>(codes[i]);
      event.topics.push_back(std::move(filters[i]));
    } else if (subscribed) {
      event.refused.push_back(std::move(filters[i]));
    }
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
  if (connected) {
    if (terms_.session_expiry_changed) event.connack.session_expiry_s = terms_.session_expiry_s;
    if (terms_.keep_alive_changed) event.connack.keep_alive_s = terms_.keep_alive_s;
    event.connack.client_id_assigned = terms_.client_id_assigned;
  } else {
    event.reason = ending_->why;
    event.cause = GetReasonName(ending_->sent_disconnect ? DisconnectReason::kDisconnect
                                                         : ClassifyClose(ending_->reason));
    if (ending_->session_expiry_s == 0U) event.durable = false;
  }
  sessions_.hooks()->Emit(std::move(event));
  // It must be numbered before the next connection of this client, on any reactor, is let in.
  if (!connected) sessions_.hooks()->FlushEvents();
}

}  // namespace tern::session
