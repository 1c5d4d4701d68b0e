#include "broker/session/publish/inbound.h"

#include <algorithm>
#include <utility>

#include "broker/auth/tenant_access.h"
#include "broker/mqtt/control_characters.h"
#include "broker/mqtt/decoder.h"
#include "broker/mqtt/reserved_topics.h"
#include "broker/session/client_rights.h"
#include "broker/session/send.h"

namespace tern::session {

using mqtt::PacketType;
using mqtt::QoS;
using mqtt::Reason;

void Inbound::OnPublish(const mqtt::Frame& frame) {
  Client& client = owner();
  Backpressure& backpressure = client.sessions.backpressure();
  auto publish = mqtt::DecodePublish(frame, client.terms.version);
  if (!publish) return client.ending().BreakOff(publish.error());
  // The gate recognises a client's own state topic by its identifier.
  if (client.subject == nullptr && mqtt::IsReservedTopic(publish->topic)) [[unlikely]]
    EnterAnonymous(client);
  if (const auto refusal = Process(*publish)) [[unlikely]] {
    if (refusal->reason != Reason::kNotAuthorized) client.sessions.counters().malformed.Add();
    client.ending().Close(refusal->reason, refusal->why, net::CloseCause::kProtocol);
  } else if (state_ != nullptr) {
    LimitReading();
  }
  if (state_ != nullptr) client.deadlines.WatchPublishes();
  if (backpressure.rates().limited() && !client.is_own_bridge) [[unlikely]]
    rate_limit().Published(frame.size);
  backpressure.Throttle(client.connection, *publish);
}

[[gnu::always_inline]] inline std::optional<Refusal> Inbound::Process(mqtt::Publish& publish) {
  Client& client = owner();
  Sessions& sessions = client.sessions;
  sessions.counters().received[static_cast<std::size_t>(publish.qos)].Add();
  sessions.counters().payload_bytes_received.Add(publish.payload.size());
  traffic_.Add(publish.payload.size());
  if (const auto refusal = CheckPacket(publish)) return refusal;
  const bool is_malformed = sessions.settings().reject_control_characters &&
                            mqtt::HasControlCharacter(publish.topic, publish.properties);
  publish.topic = client.mount.QualifyTopic(publish.topic);
  if (is_malformed) return RejectControlCharacter(publish);
  if (sessions.recorder().tracer().on()) [[unlikely]]
    TracePublish(client, TraceStep::kReceived, publish);

  if (IsQos2Repeat(publish)) {
    AcknowledgeQos2Repeat(publish.packet_id);
    return std::nullopt;
  }
  if (sessions.hooks() != nullptr) [[unlikely]]
    return HeldPublishes::OnPublish(client, publish);
  const auto rejection = ScreenPublish(client, publish);
  if (!rejection) [[likely]] {
    Accept(publish, MakeMessage(client, publish));
    return std::nullopt;
  }
  if (const auto refusal = Reject(publish, *rejection)) return refusal;
  if (postponed_close() != nullptr && publish.qos != QoS::k0 && publish.retain &&
      publish.payload.empty()) {
    // A deletion may free the room that the refused publish needs. It stays unacknowledged, so the
    // client repeats it in order.
    mqtt::Publish deletion = publish;
    deletion.qos = QoS::k0;
    if (!ScreenPublish(client, deletion)) Accept(deletion, MakeMessage(client, deletion));
  }
  return std::nullopt;
}

inline std::optional<Refusal> Inbound::CheckPacket(mqtt::Publish& publish) {
  const Client& client = owner();
  const config::Mqtt& settings = client.sessions.settings();
  if (publish.topic_alias != 0) {
    if (publish.topic_alias > settings.topic_alias_maximum) {
      return Refusal{Reason::kTopicAliasInvalid,
                     "the topic alias is above the maximum [MQTT-3.3.2-9]"};
    }
    if (publish.topic.empty()) {
      publish.topic = state().aliases.Find(publish.topic_alias);
    } else {
      state().aliases.Set(publish.topic_alias, publish.topic);
    }
    if (publish.topic.empty()) {
      return Refusal{Reason::kProtocolError, "the topic alias has not been set"};
    }
  }
  if (publish.qos != QoS::k0 && static_cast<std::uint8_t>(publish.qos) > client.max_qos()) {
    return Refusal{Reason::kQosNotSupported, "QoS above the maximum [MQTT-3.2.2-11]"};
  }
  if (publish.retain && !settings.retain_available) {
    return Refusal{Reason::kRetainNotSupported, "RETAIN is not available [MQTT-3.2.2-14]"};
  }
  if (publish.topic.size() >= settings.max_topic_levels &&
      auth::CountLocalLevels(client.sessions.gate().accounts(), publish.topic) >
          settings.max_topic_levels) {
    return Refusal{Reason::kTopicNameInvalid, "the topic name has too many levels"};
  }
  if (publish.qos != QoS::k0 && client.terms.version == mqtt::Version::k5 &&
      CountOpen() >= settings.receive_maximum && !state().received.Contains(publish.packet_id) &&
      !client.is_own_bridge) {
    return Refusal{Reason::kReceiveMaximumExceeded,
                   "more unacknowledged publishes than the receive maximum [MQTT-3.3.4-9]"};
  }
  return std::nullopt;
}

void Inbound::Accept(const mqtt::Publish& publish, const mqtt::MessageView& message) {
  using Stage = PendingPublish::Stage;
  Client& client = owner();
  Sessions& sessions = client.sessions;
  const SharedBytes shared_payload = publish.payload.size() > mqtt::kInlinePayloadMax
                                         ? client.connection.ShareInput(publish.payload)
                                         : SharedBytes();
  if (pending() != nullptr) pending()->NoteSubscribers(message.topic);
  if (sessions.settings().sparkplug_aware) [[unlikely]]
    RetainSparkplugBirth(client, message, shared_payload);
  const auto for_store = [&] {
    mqtt::MessageView stored = message;
    if (publish.retain) stored.publisher = sessions.gate().PublisherOf(GetSubject(client));
    return stored;
  };
  if (publish.qos == QoS::k2) {
    if (client.is_durable) {
      return ReceiveDurableQos2(publish.packet_id, for_store(), shared_payload);
    }
    state().received.Insert(publish.packet_id);
  }
  const auto make_entry = [&](Stage stage) {
    PendingPublish entry;
    entry.stage = stage;
    entry.qos = publish.qos;
    entry.packet_id = publish.packet_id;
    entry.payload_bytes = static_cast<std::uint32_t>(message.payload.size());
    if (stage == Stage::kStoring || stage == Stage::kDeferred) {
      entry.message = MessageRef(message, shared_payload);
    }
    entry.durable = stage == Stage::kStoring || stage == Stage::kWaiting;
    return entry;
  };
  if (publish.retain) {
    const bool waits = publish.qos != QoS::k0 || EditPending().MayAwaitVersion();
    const std::uint64_t number = waits ? EditPending().Add(make_entry(Stage::kStoring)) : 0;
    sessions.store().SetRetained(for_store(), shared_payload, {client.handle(), number});
    if (waits) return;
  }
  if (pending() != nullptr && pending()->has_unrouted()) {
    pending()->Add(make_entry(Stage::kDeferred));
    return;
  }
  const Publisher::Outcome outcome = RoutePublish(
      client, message, shared_payload, pending() != nullptr ? pending()->next_number() : 1);
  if (publish.qos == QoS::k0) return;
  PendingPublish entry = make_entry(outcome.awaited == 0 ? Stage::kDone : Stage::kWaiting);
  entry.matched = outcome.matched;
  entry.awaited = outcome.awaited;
  if (outcome.awaited == 0 && idle()) return Acknowledge(entry);
  EditPending().Add(std::move(entry));
}

void Inbound::PublishRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload) {
  PendingPublish entry;
  entry.stage = PendingPublish::Stage::kStoring;
  entry.message = MessageRef(message, shared_payload);
  const Ticket ticket{owner().handle(), EditPending().Add(std::move(entry))};
  owner().sessions.store().SetRetained(message, shared_payload, ticket);
}

std::optional<Refusal> Inbound::Reject(const mqtt::Publish& publish, const Rejection& rejection) {
  Client& client = owner();
  // It follows a malformed publish, and stays unacknowledged until the postponed close.
  if (rejection.drop == DropReason::kControlCharacter) return std::nullopt;
  // A global client would repeat the message after each reconnect, and serve no other tenant (G13).
  const auto concerns_one_tenant = [&] {
    return (rejection.drop == DropReason::kTenantFull ||
            rejection.drop == DropReason::kStreamFull) &&
           postponed_close() == nullptr && client.tenant().empty() &&
           tenancy::HasPrefix(publish.topic) && client.sessions.gate().has_tenants() &&
           !client.sessions.publisher().HasFullGlobalStream(publish.topic);
  };
  if (client.terms.version == mqtt::Version::k5 || rejection.closes_because == nullptr ||
      concerns_one_tenant()) {
    AcknowledgeDropped(publish, rejection.reason, rejection.drop);
    return std::nullopt;
  }
  DropPublish(client, rejection.drop, publish);
  if (rejection.reason != Reason::kQuotaExceeded || rejection.drop == DropReason::kHookRefused) {
    return Refusal{rejection.reason, rejection.closes_because};
  }
  PostponeClose(rejection);
  return std::nullopt;
}

std::optional<Refusal> Inbound::RejectControlCharacter(const mqtt::Publish& publish) {
  Client& client = owner();
  DropPublish(client, DropReason::kControlCharacter, publish);
  client.sessions.recorder().limit_log().RecordControlCharacter(client.id, publish.topic,
                                                                client.sessions.now_ms());
  if (postponed_close() == nullptr && CountOpen() == 0) {
    return Refusal{Reason::kMalformedPacket, mqtt::kControlCharacterRule};
  }
  // Earlier publishes are completed first, or the client would repeat them after each reconnect.
  PostponeClose(
      {Reason::kMalformedPacket, DropReason::kControlCharacter, mqtt::kControlCharacterRule});
  return std::nullopt;
}

void Inbound::PostponeClose(const Rejection& rejection) {
  if (postponed_close() != nullptr) return;
  state().postponed_close =
      std::make_unique<PostponedClose>(PostponedClose{rejection, owner().sessions.now_ms()});
}

void Inbound::AcknowledgeDropped(const mqtt::Publish& publish, Reason reason, DropReason drop) {
  Client& client = owner();
  DropPublish(client, drop, publish);
  if (publish.qos == QoS::k0) return;
  if (client.terms.version != mqtt::Version::k5) {
    if (drop == DropReason::kNotAuthorized) client.sessions.counters().discarded_denied.Add();
    reason = Reason::kSuccess;
  }
  if (publish.qos == QoS::k2 && reason == Reason::kSuccess) {
    state().received.Insert(publish.packet_id);
    if (client.is_durable && drop == DropReason::kHookDropped) {
      state_->unstored.Insert(publish.packet_id);
    }
  }
  AcknowledgeInOrder(publish.qos, publish.packet_id, reason);
}

void Inbound::AcknowledgeInOrder(QoS qos, mqtt::PacketId packet_id, Reason reason) {
  PendingPublish entry;
  entry.stage = PendingPublish::Stage::kDone;
  entry.qos = qos;
  entry.packet_id = packet_id;
  entry.reason = reason;
  entry.matched = true;
  if (idle()) return Acknowledge(entry);
  pending()->Add(std::move(entry));
}

void Inbound::Acknowledge(const PendingPublish& entry) {
  Client& client = owner();
  Recorder& recorder = client.sessions.recorder();
  Reason reason = entry.reason;
  if (reason == Reason::kSuccess && !entry.matched) reason = Reason::kNoMatchingSubscribers;
  recorder.CountPublishAck(entry.durable, entry.since_ns);
  if (recorder.tracer().on()) [[unlikely]] {
    recorder.tracer().TellAnswer(TraceStep::kAnswered, client.handle(), entry.packet_id,
                                 mqtt::Name(reason));
  }
  // A refused identifier is free again [MQTT-4.3.3-9].
  if (entry.qos == QoS::k2 && mqtt::IsError(reason)) state().received.Erase(entry.packet_id);
  SendAck(client.connection, client.terms.version,
          entry.qos == QoS::k1 ? PacketType::kPuback : PacketType::kPubrec, entry.packet_id,
          reason);
}

// QoS 2

void Inbound::RestoreUnreleased(std::span<const mqtt::PacketId> packet_ids) {
  for (const mqtt::PacketId packet_id : packet_ids) state().unreleased.Insert(packet_id);
}

bool Inbound::IsQos2Repeat(const mqtt::Publish& publish) const {
  return publish.qos == QoS::k2 && state_ != nullptr &&
         (state_->received.Contains(publish.packet_id) ||
          state_->unreleased.Contains(publish.packet_id));
}

// The first copy was accepted, so a repeat is never refused, whatever has changed since
// [MQTT-4.3.3-10]. After a refusal the client would reuse an identifier that the store still holds.
void Inbound::AcknowledgeQos2Repeat(mqtt::PacketId packet_id) {
  // A first copy on this connection is acknowledged before it, and the store replies only once.
  if (state_->received.Contains(packet_id)) {
    return AcknowledgeInOrder(QoS::k2, packet_id, Reason::kSuccess);
  }
  // The store replies when the first copy has been routed. It ignores a repeat's content, which
  // was not screened and is left out.
  mqtt::MessageView blank;
  blank.topic = "$share/";  // no client can subscribe to it
  blank.qos = QoS::k2;
  ReceiveDurableQos2(packet_id, blank, {});
}

void Inbound::ReceiveDurableQos2(mqtt::PacketId packet_id, const mqtt::MessageView& message,
                                 const SharedBytes& shared_payload) {
  const Client& client = owner();
  state().received.Insert(packet_id);
  PendingPublish entry;
  entry.qos = QoS::k2;
  entry.packet_id = packet_id;
  entry.payload_bytes = static_cast<std::uint32_t>(message.payload.size());
  entry.awaited = 1;
  entry.durable = true;
  const Ticket ticket{client.handle(), EditPending().Add(std::move(entry))};
  client.sessions.store().ReceiveQos2({client.handle(), client.id_hash}, packet_id, message,
                                      shared_payload, ticket);
}

void Inbound::OnPubrel(mqtt::PacketId packet_id) {
  Client& client = owner();
  // Forgotten now: the store sees a publish that is pipelined behind this PUBREL as a new one.
  const bool is_known = state().received.Erase(packet_id);
  if (client.is_durable && !state_->unstored.Erase(packet_id)) {
    if (!state_->unreleased.Erase(packet_id) && !is_known) ++state_->unknown_releases;
    return client.sessions.store().ReleaseQos2(client.handle(), packet_id);
  }
  SendAck(client.connection, client.terms.version, PacketType::kPubcomp, packet_id,
          is_known ? Reason::kSuccess : Reason::kPacketIdentifierNotFound);
}

// A release that is sent again to a new shard leader may find that the first attempt has removed
// its identifier. The client would take that for the failure of a message that was delivered.
void Inbound::OnReleased(mqtt::PacketId packet_id, Reason reason) {
  if (reason == Reason::kPacketIdentifierNotFound) [[unlikely]] {
    if (state().unknown_releases == 0) {
      reason = Reason::kSuccess;
    } else {
      --state_->unknown_releases;
    }
  }
  SendAck(owner().connection, owner().terms.version, PacketType::kPubcomp, packet_id, reason);
}

// Flow control

std::size_t Inbound::CountOpen() const {
  if (state_ == nullptr) return 0;
  return state_->received.size() + (pending() == nullptr ? 0 : pending()->open_qos1()) +
         (state_->held == nullptr ? 0 : state_->held->open());
}

bool Inbound::PauseUntilIdle() {
  if (idle()) return false;
  state_->awaits_idle = true;
  LimitReading();
  return true;
}

void Inbound::LimitReading() {
  Client& client = owner();
  const config::Mqtt& settings = client.sessions.settings();
  State& now = state();
  const std::uint16_t window = now.bridge_window != 0
                                   ? now.bridge_window
                                   : std::min(settings.receive_maximum, settings.publish_window);
  now.awaits_idle = now.awaits_idle && !idle();
  const bool is_full = now.awaits_idle || (now.pending != nullptr && now.pending->IsFull(window)) ||
                       (now.held != nullptr && now.held->IsFull(window));
  if (is_full == std::exchange(now.is_paused, is_full)) return;
  is_full ? client.connection.PauseReading(net::PauseCause::kUnanswered)
          : client.connection.ResumeReading(net::PauseCause::kUnanswered);
}

void Inbound::GiveUp(Unrouted unrouted) {
  if (holds()) state_->held->Discard();
  if (!idle()) pending()->GiveUp(unrouted);
}

void Inbound::OnRatesChanged() {
  if (state_ != nullptr && state_->rate_limit != nullptr) state_->rate_limit->RatesChanged();
}

PendingPublishes& Inbound::EditPending() {
  if (pending() == nullptr) [[unlikely]]
    state().pending = std::make_unique<PendingPublishes>(owner());
  return *state_->pending;
}

HeldPublishes& Inbound::held() {
  if (state().held == nullptr) state_->held = std::make_unique<HeldPublishes>(owner());
  return *state_->held;
}

RateLimit& Inbound::rate_limit() {
  if (state().rate_limit == nullptr) {
    state_->rate_limit =
        std::make_unique<RateLimit>(owner().sessions.backpressure().rates(), owner().connection);
  }
  return *state_->rate_limit;
}

}  // namespace tern::session
