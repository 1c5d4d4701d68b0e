#include "broker/session/inbound.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/auth/access_decision.h"
#include "broker/auth/tenant_access.h"
#include "broker/mqtt/control_characters.h"
#include "broker/mqtt/topic.h"
#include "broker/session/client.h"
#include "broker/session/send.h"
#include "broker/session/sessions.h"
#include "broker/session/via_property.h"

namespace tern::session {

namespace {

using mqtt::PacketType;
using mqtt::QoS;
using mqtt::Reason;
using State = UnansweredPublish::State;

// Deferred messages of one client that are kept before its reading pauses.
constexpr std::uint64_t kDeferredBytesMax = std::uint64_t{4} << 20;
// Likewise for the payloads of unacknowledged publishes. A single one pauses nothing, so that its
// client's PINGREQs are answered meanwhile.
constexpr std::uint64_t kUnansweredBytesMax = std::uint64_t{64} << 20;

bool AwaitsVersion(const UnansweredPublish& entry) {
  return entry.state == State::kStoring && entry.message->view().qos == QoS::k0;
}

// A pause splits a burst into several reads, commits and writes, so a few clients may exceed their
// window. The limits keep one publisher below what a subscriber's growing window can take. The
// short queue of an ephemeral subscriber would still overflow sooner.
bool MayExceedWindow(const Unanswered& waiting, Sessions& sessions) {
  constexpr std::uint16_t kClientPublishesMax = 256;
  constexpr std::uint64_t kClientBytesMax = std::uint64_t{128} << 10;
  constexpr std::uint64_t kReactorPublishesMax = 2048;
  constexpr std::uint32_t kQueueShare = 32;
  const config::Mqtt& settings = sessions.settings();
  const auto fits = [](std::uint64_t used, std::uint64_t queue, std::uint64_t durable_queue) {
    return used * kQueueShare < (durable_queue == 0 ? queue : durable_queue);
  };
  return waiting.size() < std::min({kClientPublishesMax, settings.receive_maximum,
                                    settings.max_grown_inflight}) &&
         waiting.payload_bytes() < kClientBytesMax && !waiting.unmatched() &&
         !waiting.feeds_ephemeral() && sessions.unanswered().publishes < kReactorPublishesMax &&
         fits(waiting.size(), settings.max_queued_messages, settings.durable_queue_messages) &&
         fits(waiting.payload_bytes(), settings.max_queued_bytes, settings.durable_queue_bytes);
}

}  // namespace

void Inbound::Begin(const Terms& terms, const ClaimAnswer& claim, std::uint8_t max_qos,
                    std::uint32_t client_hash) {
  version_ = terms.version;
  max_qos_ = max_qos;
  durable_ = claim.durable;
  for (const mqtt::PacketId packet_id : claim.unreleased) kept().unreleased.Insert(packet_id);
  client_hash_ = client_hash;
}

std::optional<Refusal> Inbound::OnPublish(const mqtt::Publish& publish,
                                          const auth::Subject& subject) {
  Counters& counters = sessions().counters();
  counters.received[static_cast<std::size_t>(publish.qos)].Add();
  counters.payload_bytes_received.Add(publish.payload.size());
  traffic_.Add(publish.payload.size());
  std::string_view topic;
  if (const auto refusal = Check(publish, topic)) return refusal;
  if (sessions().settings().reject_control_characters &&
      mqtt::HasControlCharacter(topic, publish.properties)) {
    return RejectControlCharacter(publish, topic);
  }
  if (owner().mount() != nullptr) topic = owner().QualifyTopic(topic);
  if (sessions().tracer().on()) [[unlikely]]
    Trace(TraceStep::kReceived, publish, topic);

  if (IsQos2Repeat(publish)) {
    AnswerQos2Repeat(publish.packet_id);
  } else if (sessions().hooks() != nullptr) [[unlikely]] {
    return OnPublishWithHooks(publish, topic, subject);
  } else if (const auto rejection = Screen(publish, topic, subject)) {
    if (const auto refusal = Reject(publish, topic, *rejection)) return refusal;
    if (postponed_close() != nullptr && publish.qos != QoS::k0 && publish.retain &&
        publish.payload.empty()) {
      // It may free the room that the refused publish needs. Unanswered, it is repeated in order.
      mqtt::Publish deletion = publish;
      deletion.qos = QoS::k0;
      if (!Screen(deletion, topic, subject))
        Accept(deletion, MakeMessage(deletion, topic), subject);
    }
  } else {
    Accept(publish, MakeMessage(publish, topic), subject);
  }
  LimitReading();
  return std::nullopt;
}

std::optional<Refusal> Inbound::RejectControlCharacter(const mqtt::Publish& publish,
                                                       std::string_view topic) {
  if (owner().mount() != nullptr) topic = owner().QualifyTopic(topic);
  Drop(DropReason::kControlCharacter, publish, topic);
  sessions().limit_log().RecordControlCharacter(owner().client_id(), topic, sessions().now_ms());
  if (postponed_close() != nullptr) return std::nullopt;
  if (open_publishes() == 0) return Refusal{Reason::kMalformedPacket, mqtt::kControlCharacterRule};
  // Earlier publishes are completed first, or the client would repeat them after each reconnect.
  kept().postponed_close = std::make_unique<PostponedClose>(PostponedClose{
      {Reason::kMalformedPacket, DropReason::kControlCharacter, mqtt::kControlCharacterRule},
      sessions().now_ms()});
  return std::nullopt;
}

std::optional<Inbound::Rejection> Inbound::Screen(const mqtt::Publish& publish,
                                                  std::string_view topic,
                                                  const auth::Subject& subject) {
  if (publish.qos != QoS::k0 && postponed_close() != nullptr) [[unlikely]]
    return postponed_close()->rejection;
  if (HasTooManyUserProperties(publish.properties.user_properties,
                               sessions().settings().max_user_properties) &&
      !serves_bridge()) {
    return Rejection{Reason::kQuotaExceeded, DropReason::kQuota, nullptr};
  }
  if (sessions().settings().ExceedsPayloadLimit(publish.payload.size())) {
    return Rejection{Reason::kImplementationSpecificError, DropReason::kTooLarge, nullptr};
  }
  auth::Gate& gate = sessions().gate();
  if (topic.size() > mqtt::kMaxStringSize ||
      !(gate.AllowsPublishAtOnce(subject, owner().StripTopic(topic)) ||
        gate.Authorize(subject, auth::Action::kPublish, topic))) [[unlikely]] {
    return ExplainDenial(topic, subject);
  }
  if (publish.qos != QoS::k0 &&
      sessions().LacksDiskSpace(topic, publish.payload.size(), publish.retain)) {
    return Rejection{Reason::kQuotaExceeded, DropReason::kDiskFull,
                     "cannot store the message: the disk is full"};
  }
  if ((publish.retain || publish.qos != QoS::k0) && topic.starts_with('$') &&
      sessions().IsTenantFull(topic) && tenancy::NeedsStorage(MakeMessage(publish, topic)))
      [[unlikely]] {
    TenantMeter* const meter = sessions().FindMeter(tenancy::SplitTopic(topic).tenant);
    if (meter != nullptr) meter->Count(tenancy::figure::kRejected + tenancy::kStoredBytes);
    return Rejection{Reason::kQuotaExceeded, DropReason::kTenantFull,
                     publish.qos == QoS::k0 ? nullptr : tenancy::kTenantIsFull};
  }
  if (const auto drop = sessions().publisher().CheckStreams(topic, publish.qos)) [[unlikely]] {
    if (drop == DropReason::kTenantFull) {
      sessions().store().GetLedger()->RecordExceededShare(
          tenancy::SplitTopic(topic).tenant, tenancy::Resource::kGlobalStream, sessions().now_ms());
      return Rejection{Reason::kQuotaExceeded, DropReason::kStreamFull,
                       tenancy::kStreamShareIsFull};
    }
    if (drop != DropReason::kStreamFull) return Rejection{Reason::kNotAuthorized, *drop, nullptr};
    return Rejection{Reason::kQuotaExceeded, *drop, "cannot store the message: a stream is full"};
  }
  return std::nullopt;
}

Inbound::Rejection Inbound::ExplainDenial(std::string_view topic, const auth::Subject& subject) {
  // A bridge would fetch the message again after any other reason.
  const Reason invalid = serves_bridge() ? Reason::kNotAuthorized : Reason::kTopicNameInvalid;
  if (topic.size() > mqtt::kMaxStringSize) return {invalid, DropReason::kTooLarge, kTopicTooLong};
  const auth::Gate& gate = sessions().gate();
  const bool closes =
      sessions().closes_denied() && !gate.IsStateTopic(topic, subject.identity().client_id);
  // Only a client with a rule for the topic learns whether its tenant exists.
  if (owner().tenant().empty() && !auth::IsWritableTenantTopic(gate.accounts(), topic) &&
      auth::Allowed(*gate.access(), subject.identity(), auth::Action::kPublish, topic,
                    gate.accounts())) {
    return {invalid, DropReason::kNotAuthorized, closes ? auth::kUnwritableTenantTopic : nullptr};
  }
  return {Reason::kNotAuthorized, DropReason::kNotAuthorized,
          closes ? "the client may not publish to the topic" : nullptr};
}

std::optional<Refusal> Inbound::Reject(const mqtt::Publish& publish, std::string_view topic,
                                       const Rejection& rejection) {
  // It follows a malformed publish, and stays unanswered until the postponed close.
  if (rejection.drop == DropReason::kControlCharacter) return std::nullopt;
  // A global client would repeat the message after each reconnect, and serve no other tenant (G13).
  const auto concerns_one_tenant = [&] {
    return (rejection.drop == DropReason::kTenantFull ||
            rejection.drop == DropReason::kStreamFull) &&
           postponed_close() == nullptr && owner().tenant().empty() && tenancy::HasPrefix(topic) &&
           sessions().gate().has_tenants() && !sessions().publisher().HasFullGlobalStream(topic);
  };
  if (version_ != mqtt::Version::k5 && rejection.closes_because != nullptr &&
      !concerns_one_tenant()) {
    Drop(rejection.drop, publish, topic);
    if (rejection.reason != Reason::kQuotaExceeded || rejection.drop == DropReason::kHookRefused)
      return Refusal{rejection.reason, rejection.closes_because};
    if (postponed_close() == nullptr) {
      kept().postponed_close =
          std::make_unique<PostponedClose>(PostponedClose{rejection, sessions().now_ms()});
    }
    return std::nullopt;
  }
  Refuse(publish, topic, rejection.reason, rejection.drop);
  return std::nullopt;
}

bool Inbound::IsQos2Repeat(const mqtt::Publish& publish) const {
  return publish.qos == QoS::k2 && kept_ != nullptr &&
         (kept_->received.Contains(publish.packet_id) ||
          kept_->unreleased.Contains(publish.packet_id));
}

// The first copy was accepted, so a repeat is never refused, whatever has changed since
// [MQTT-4.3.3-10]. After a refusal the client would reuse an identifier that the store still holds.
void Inbound::AnswerQos2Repeat(mqtt::PacketId packet_id) {
  // A first copy on this connection is ahead in the order of answers; the store answers only one.
  if (durable_ && !HasReceived(packet_id)) {
    // The store answers when the first copy has been routed. It ignores a repeat's content, which
    // was not screened and is left out.
    mqtt::MessageView blank;
    blank.topic = "$share/";  // no client can subscribe to it
    blank.qos = QoS::k2;
    return ReceiveDurableQos2(packet_id, blank, {});
  }
  UnansweredPublish entry;
  entry.qos = QoS::k2;
  entry.packet_id = packet_id;
  entry.matched = true;
  AnswerInOrder(std::move(entry));
}

void Inbound::ReceiveDurableQos2(mqtt::PacketId packet_id, const mqtt::MessageView& message,
                                 const SharedBytes& shared_payload) {
  kept().received.Insert(packet_id);
  UnansweredPublish entry;
  entry.qos = QoS::k2;
  entry.packet_id = packet_id;
  entry.payload_bytes = static_cast<std::uint32_t>(message.payload.size());
  entry.awaited = 1;
  entry.durable = true;
  const Ticket ticket{connection().handle(), Remember(std::move(entry))};
  sessions().store().ReceiveQos2(origin(), packet_id, message, shared_payload, ticket);
}

void Inbound::AnswerInOrder(UnansweredPublish entry) {
  entry.state = State::kDone;
  if (idle()) return Answer(entry);
  Remember(std::move(entry));
}

std::optional<Refusal> Inbound::Check(const mqtt::Publish& publish, std::string_view& topic) {
  const config::Mqtt& settings = sessions().settings();
  topic = publish.topic;
  if (publish.topic_alias != 0) {
    if (publish.topic_alias > settings.topic_alias_maximum) {
      return Refusal{Reason::kTopicAliasInvalid,
                     "the topic alias is above the maximum [MQTT-3.3.2-9]"};
    }
    InboundAliases& aliases = kept().aliases;
    if (topic.empty()) {
      topic = aliases.Find(publish.topic_alias);
      if (topic.empty()) {
        return Refusal{Reason::kProtocolError, "the topic alias has not been set"};
      }
    } else {
      aliases.Set(publish.topic_alias, topic);
    }
  }
  if (static_cast<std::uint8_t>(publish.qos) > max_qos_) {
    return Refusal{Reason::kQosNotSupported, "QoS above the maximum [MQTT-3.2.2-11]"};
  }
  if (publish.retain && !settings.retain_available) {
    return Refusal{Reason::kRetainNotSupported, "RETAIN is not available [MQTT-3.2.2-14]"};
  }
  if (topic.size() >= settings.max_topic_levels &&
      auth::CountLocalLevels(sessions().gate().accounts(), topic) > settings.max_topic_levels) {
    return Refusal{Reason::kTopicNameInvalid, "the topic name has too many levels"};
  }
  const bool counts = version_ == mqtt::Version::k5 && publish.qos != QoS::k0;
  if (counts && open_publishes() >= settings.receive_maximum && !HasReceived(publish.packet_id) &&
      !serves_bridge()) {
    return Refusal{Reason::kReceiveMaximumExceeded,
                   "more unacknowledged publishes than the receive maximum [MQTT-3.3.4-9]"};
  }
  return std::nullopt;
}

mqtt::MessageView Inbound::MakeMessage(const mqtt::Publish& publish, std::string_view topic) {
  mqtt::MessageView message;
  message.topic = topic;
  message.payload = publish.payload;
  message.qos = publish.qos;
  message.retain = publish.retain;
  if (version_ == mqtt::Version::k5) {
    if (publish.properties.message_expiry_s)
      message.expiry_s = *publish.properties.message_expiry_s;
    message.properties = sessions().EncodeForwarded(publish.properties);
  }
  return message;
}

void Inbound::Accept(const mqtt::Publish& publish, const mqtt::MessageView& message,
                     const auth::Subject& subject) {
  const SharedBytes shared_payload = publish.payload.size() > mqtt::kInlinePayloadMax
                                         ? connection().ShareInput(publish.payload)
                                         : SharedBytes();
  if (unanswered() != nullptr && unanswered()->size() + 1 >= sessions().settings().publish_window) {
    unanswered()->set_feeds_ephemeral(sessions().publisher().MatchesEphemeral(message.topic));
  }
  if (sessions().settings().sparkplug_aware) [[unlikely]]
    RetainSparkplugBirth(message, shared_payload);
  const auto for_store = [&] {
    mqtt::MessageView stored = message;
    if (publish.retain) stored.publisher = sessions().gate().PublisherOf(subject);
    return stored;
  };
  UnansweredPublish entry;
  entry.qos = publish.qos;
  entry.packet_id = publish.packet_id;
  entry.payload_bytes = static_cast<std::uint32_t>(message.payload.size());
  if (publish.qos == QoS::k2) {
    if (durable_) return ReceiveDurableQos2(publish.packet_id, for_store(), shared_payload);
    kept().received.Insert(publish.packet_id);
  }
  if (publish.retain && (publish.qos != QoS::k0 || BeginAwaitingVersion())) {
    // Matched when the value is stored: a subscriber that comes now finds one or the other (G7).
    entry.state = State::kStoring;
    entry.durable = true;
    entry.message = MessageRef(message, shared_payload);
    const Ticket ticket{connection().handle(), Remember(std::move(entry))};
    sessions().store().SetRetained(for_store(), shared_payload, ticket);
    return;
  }
  if (publish.retain) {
    sessions().store().SetRetained(for_store(), shared_payload, {connection().handle(), 0});
  }
  if (unanswered() != nullptr && unanswered()->unmatched()) {
    entry.state = State::kDeferred;
    entry.message = MessageRef(message, shared_payload);
    Remember(std::move(entry));
    return;
  }

  const Publisher::Outcome outcome = Match(message, shared_payload, NextNumber());
  if (publish.qos == QoS::k0) return;
  entry.matched = outcome.matched;
  if (outcome.awaited == 0 && (unanswered() == nullptr || unanswered()->empty())) {
    Answer(entry);
    return;
  }
  entry.awaited = outcome.awaited;
  entry.durable = outcome.awaited > 0;
  entry.state = outcome.awaited == 0 ? State::kDone : State::kWaiting;
  Remember(std::move(entry));
}

bool Inbound::BeginAwaitingVersion() {
  if (kept().overdue_versions != 0) {
    sessions().counters().CountUnordered(UnorderedCause::kWrite);
    return false;
  }
  ++kept_->awaited_versions;
  return true;
}

std::optional<std::uint64_t> Inbound::FindVersionDeadlineMs() const {
  if (!awaits_version()) return std::nullopt;
  Unanswered& waiting = *unanswered();
  std::uint64_t number = waiting.next_number() - waiting.size();
  while (const UnansweredPublish* entry = waiting.Find(number++)) {
    if (AwaitsVersion(*entry)) {
      return entry->since_ns / 1'000'000 + entry->transfer_ms + kVersionWaitMs;
    }
  }
  return std::nullopt;
}

void Inbound::StopAwaitingVersions() {
  if (!awaits_version()) return;
  Unanswered& waiting = *unanswered();
  std::uint64_t number = waiting.next_number() - waiting.size();
  while (UnansweredPublish* entry = waiting.Find(number++)) {
    if (AwaitsVersion(*entry)) entry->state = State::kDeferred;
  }
  sessions().counters().CountUnordered(UnorderedCause::kWrite, kept_->awaited_versions);
  kept_->overdue_versions += std::exchange(kept_->awaited_versions, 0);
  MatchDeferred();
}

void Inbound::PublishRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload) {
  if (message.qos == QoS::k0) ++kept().awaited_versions;
  UnansweredPublish entry;
  entry.qos = QoS::k0;
  entry.state = State::kStoring;
  entry.message = MessageRef(message, shared_payload);
  const Ticket ticket{connection().handle(), Remember(std::move(entry))};
  sessions().store().SetRetained(message, shared_payload, ticket);
}

Publisher::Outcome Inbound::Match(const mqtt::MessageView& message,
                                  const SharedBytes& shared_payload, std::uint64_t number,
                                  const RetainedVersion& version) {
  Publication publication(message, shared_payload, {connection().handle(), client_hash_, version},
                          sessions().frames());
  const Publisher::Outcome outcome = sessions().publisher().Publish(
      publication, {connection().handle(), message.qos == QoS::k0 ? 0 : number});
  if (outcome.has_no_route && !message.retain) {
    sessions().RecordDrop(connection().handle(), Direction::kFromClient, DropReason::kNoSubscriber,
                          message.topic);
  }
  return outcome;
}

void Inbound::MatchDeferred() {
  std::uint64_t number = 0;
  while (UnansweredPublish* entry = unanswered()->NextToMatch(number)) {
    const MessageRef message = unanswered()->TakeMessage(*entry);
    const Publisher::Outcome outcome =
        Match(message->view(), message->shared_payload(), number, entry->version);
    entry->matched = outcome.matched;
    entry->awaited = entry->qos == QoS::k0 ? 0 : outcome.awaited;
    entry->durable |= entry->awaited > 0;
    entry->state = entry->awaited == 0 ? State::kDone : State::kWaiting;
  }
  AnswerDone();
}

void Inbound::OnPubrel(const mqtt::Ack& ack) {
  if (durable_ && (kept_ == nullptr || !kept_->unstored.Erase(ack.packet_id))) {
    // Forgotten now: the store sees a publish that is pipelined behind this PUBREL as a new one.
    if (kept_ != nullptr) kept_->unreleased.Erase(ack.packet_id);
    ForgetReceived(ack.packet_id);
    sessions().store().ReleaseQos2(connection().handle(), ack.packet_id);
    return;
  }
  const bool known = ForgetReceived(ack.packet_id);
  SendAck(connection(), version_, PacketType::kPubcomp, ack.packet_id,
          known ? Reason::kSuccess : Reason::kPacketIdentifierNotFound);
}

void Inbound::OnReleased(mqtt::PacketId packet_id, Reason reason) {
  SendAck(connection(), version_, PacketType::kPubcomp, packet_id, reason);
}

void Inbound::OnPublished(std::uint64_t number, bool matched) {
  UnansweredPublish* entry = unanswered() != nullptr ? unanswered()->Find(number) : nullptr;
  if (entry == nullptr || entry->awaited == 0) return;
  entry->matched = entry->matched || matched;
  if (--entry->awaited > 0) return;
  entry->state = State::kDone;
  AnswerDone();
}

void Inbound::OnRetainedSet(std::uint64_t number, Reason reason, const RetainedVersion& version) {
  UnansweredPublish* entry = unanswered() != nullptr ? unanswered()->Find(number) : nullptr;
  if (entry == nullptr || entry->state != State::kStoring) {
    if (kept_ != nullptr && kept_->overdue_versions != 0) --kept_->overdue_versions;
    return;
  }
  const bool is_qos0 = AwaitsVersion(*entry);
  if (is_qos0) --kept_->awaited_versions;
  entry->version = version;
  if (reason == Reason::kServerUnavailable) {
    sessions().counters().CountUnordered(UnorderedCause::kWrite);
  } else if (mqtt::IsError(reason)) {
    sessions().counters().Drop(DropReason::kQuota);
    sessions().RecordDrop(connection().handle(), Direction::kFromClient, DropReason::kQuota,
                          entry->message->view().topic);
  }
  // QoS 0 cannot be refused, so it is delivered even if it is not retained.
  if (mqtt::IsError(reason) && !is_qos0) {
    unanswered()->TakeMessage(*entry);
    entry->reason = reason;
    entry->state = State::kDone;
  } else {
    entry->state = State::kDeferred;
  }
  MatchDeferred();
}

std::optional<std::uint64_t> Inbound::waiting_since_ms() const {
  if (unanswered() == nullptr || unanswered()->empty()) return std::nullopt;
  return unanswered()->front().since_ns / 1'000'000 + unanswered()->front().transfer_ms;
}

void Inbound::GiveUpAnswers(Unrouted unrouted) {
  DiscardHeld();
  if (idle()) return;
  Unanswered& waiting = *unanswered();
  while (!waiting.empty()) {
    const std::uint64_t number = waiting.next_number() - waiting.size();
    UnansweredPublish& entry = *waiting.Find(number);
    if (entry.message) {
      const MessageRef message = waiting.TakeMessage(entry);
      if (unrouted == Unrouted::kRoute) {
        if (entry.state == State::kStoring) {
          sessions().counters().CountUnordered(UnorderedCause::kWrite);
        }
        Match(message->view(), message->shared_payload(), number, entry.version);
      } else {
        sessions().counters().Drop(DropReason::kUnprocessed);
        sessions().RecordDrop(connection().handle(), Direction::kFromClient,
                              DropReason::kUnprocessed, message->view().topic);
      }
    }
    waiting.PopFront();
  }
  kept_->open_qos1 = 0;
  kept_->awaited_versions = 0;
}

void Inbound::AnswerDone() {
  while (!unanswered()->empty() && unanswered()->front().state == State::kDone) {
    const UnansweredPublish& entry = unanswered()->front();
    if (entry.qos == QoS::k1) --kept_->open_qos1;
    if (entry.qos != QoS::k0) Answer(entry);
    unanswered()->PopFront();
  }
  if (kept_->paused || sessions().ExceedsPublishBytes()) LimitReading();
}

void Inbound::Answer(const UnansweredPublish& entry) {
  Reason reason = entry.reason;
  if (reason == Reason::kSuccess && !entry.matched) reason = Reason::kNoMatchingSubscribers;
  sessions().CountPublishAck(entry.durable, entry.since_ns);
  if (sessions().tracer().on()) [[unlikely]] {
    sessions().tracer().TellAnswer(TraceStep::kAnswered, connection().handle(), entry.packet_id,
                                   mqtt::Name(reason));
  }
  if (entry.qos == QoS::k1) {
    SendAck(connection(), version_, PacketType::kPuback, entry.packet_id, reason);
    return;
  }
  // A refused identifier is free again [MQTT-4.3.3-9].
  if (mqtt::IsError(reason)) ForgetReceived(entry.packet_id);
  SendAck(connection(), version_, PacketType::kPubrec, entry.packet_id, reason);
}

void Inbound::Drop(DropReason reason, const mqtt::Publish& publish, std::string_view topic) {
  sessions().counters().Drop(reason);
  sessions().RecordDrop(connection().handle(), Direction::kFromClient, reason, topic);
  if (reason == DropReason::kNotAuthorized) LogDenial(topic);
  if (sessions().tracer().on()) [[unlikely]]
    Trace(TraceStep::kDropped, publish, topic, ToString(reason));
}

void Inbound::LogDenial(std::string_view topic) {
  const Client* const client = sessions().Find(connection().handle());
  if (client == nullptr) return;
  const auto explain = [this, client, &topic]() -> std::string {
    if (sessions().publisher().CheckStreams(topic, QoS::k0)) {
      return "denied: $stream and $queue are reserved while a stream or queue is defined";
    }
    auth::AccessDecision decision = auth::ExplainAccess(sessions().gate(), *client->GetIdentity(),
                                                        auth::Action::kPublish, topic);
    return decision.allowed ? "denied by a hook" : std::move(decision.detail);
  };
  sessions().limit_log().RecordDeniedPublish(client->GetNames(), topic, std::cref(explain),
                                             sessions().now_ms());
}

void Inbound::Trace(TraceStep step, const mqtt::Publish& publish, std::string_view topic,
                    std::string_view reason) {
  mqtt::MessageView message;
  message.topic = topic;
  message.payload = publish.payload;
  message.qos = publish.qos;
  message.retain = publish.retain;
  sessions().TellTrace(
      step, connection().handle(), message,
      {.reason = reason, .packet_id = publish.packet_id, .duplicate = publish.dup});
}

void Inbound::Refuse(const mqtt::Publish& publish, std::string_view topic, Reason reason,
                     DropReason drop) {
  Drop(drop, publish, topic);
  if (publish.qos == QoS::k0) return;
  UnansweredPublish entry;
  entry.qos = publish.qos;
  entry.packet_id = publish.packet_id;
  entry.reason = reason;
  if (version_ != mqtt::Version::k5) {
    // 3.1.1 has no words for a refusal: the message is acknowledged and dropped.
    if (drop == DropReason::kNotAuthorized) sessions().counters().discarded_denied.Add();
    entry.reason = Reason::kSuccess;
    entry.matched = true;
    if (publish.qos == QoS::k2) kept().received.Insert(publish.packet_id);
  }
  AnswerInOrder(std::move(entry));
}

std::uint64_t Inbound::Remember(UnansweredPublish&& entry) {
  if (kept().unanswered == nullptr) {
    kept_->unanswered = std::make_unique<Unanswered>(sessions().unanswered());
  }
  const std::uint64_t number = unanswered()->next_number();
  if (entry.qos == QoS::k1) ++kept_->open_qos1;
  entry.since_ns = sessions().now_ns();
  unanswered()->Push(std::move(entry));
  return number;
}

std::uint64_t Inbound::NextNumber() const {
  return unanswered() != nullptr ? unanswered()->next_number() : 1;
}

RateLimit& Inbound::rate_limit() {
  std::unique_ptr<RateLimit>& limit = kept().rate_limit;
  if (limit == nullptr) limit = std::make_unique<RateLimit>(sessions().rates(), connection());
  return *limit;
}

void Inbound::PayFor(std::size_t publish_bytes) {
  if (!serves_bridge()) rate_limit().Published(publish_bytes);
}

bool Inbound::PauseUntilIdle() {
  if (idle()) return false;
  kept_->awaits_idle = true;
  LimitReading();
  return true;
}

void Inbound::LimitReading() {
  const Unanswered* waiting = unanswered();
  if (waiting == nullptr && (kept_ == nullptr || kept_->held == nullptr)) return;
  const config::Mqtt& settings = sessions().settings();
  const std::uint16_t window = serves_bridge()
                                   ? kept_->bridge_window
                                   : std::min(settings.receive_maximum, settings.publish_window);
  // Beyond the reactor's limit each client has a window of two, so its own answers resume it.
  const bool too_large =
      waiting != nullptr && waiting->size() > 1 &&
      (waiting->payload_bytes() > kUnansweredBytesMax || sessions().ExceedsPublishBytes());
  kept_->awaits_idle = kept_->awaits_idle && !idle();
  const bool too_many = waiting != nullptr && waiting->size() >= window &&
                        (serves_bridge() || !MayExceedWindow(*waiting, sessions()));
  const bool full = too_large || too_many || kept_->awaits_idle ||
                    (waiting != nullptr && waiting->deferred_bytes() > kDeferredBytesMax) ||
                    (kept_->held != nullptr && HeldPausesReading(window));
  if (full && !kept_->paused) {
    connection().PauseReading(net::PauseCause::kUnanswered);
    kept_->paused = true;
  } else if (kept_->paused && !full) {
    kept_->paused = false;
    connection().ResumeReading(net::PauseCause::kUnanswered);
  }
}

std::size_t Inbound::open_publishes() const {
  return kept_ == nullptr ? 0 : kept_->open_qos1 + kept_->received.size() + held_open();
}

Origin Inbound::origin() const {
  return {connection().handle(), client_hash_};
}

}  // namespace tern::session
