#include "broker/session/deliver/outbound.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "broker/mqtt/control_characters.h"
#include "broker/session/client_rights.h"
#include "broker/session/subscribe/replay_limits.h"
#include "storage/base/check.h"

namespace tern::session {
namespace {

using mqtt::QoS;

// The output is full, or it has ended and the client is only read.
bool IsBlocked(const Client& client) {
  return client.connection.congested() || client.connection.output_ended();
}

bool IsQos0Waiting(const DeliveryQueue* queue) {
  return queue != nullptr && queue->live_qos0() > 0;
}

DropReason ExplainQos0Drop(const Client& client) {
  if (!client.connection.output_ended()) return DropReason::kSlowSubscriber;
  return client.is_durable ? DropReason::kOffline : DropReason::kSessionEnded;
}

[[gnu::always_inline]] inline bool MayReceive(Client& client, const mqtt::MessageView& message) {
  auth::Gate& gate = client.sessions.gate();
  if (!client.mount.Contains(message.topic)) [[unlikely]] {
    client.sessions.counters().outside_mount.Add();
    return false;
  }
  // A retained message is for nobody once its publisher may not publish it.
  return (!client.is_watched ||
          gate.Authorize(GetSubject(client), auth::Action::kReceive, message.topic)) &&
         (message.publisher.empty() || gate.MayHavePublished(message.publisher, message.topic));
}

bool FitsExactly(const Client& client, Publication& publication, QoS qos,
                 std::span<const std::uint32_t> identifiers) {
  mqtt::FrameBuilder::Variant variant;
  variant.version = client.terms.version;
  variant.qos = qos;
  variant.expiry_s = publication.message().expiry_s;
  variant.subscription_ids = identifiers;
  const std::size_t prefix_size = client.mount.GetPrefixSize(publication.message().topic);
  return publication.frames(prefix_size).Size(variant) <= client.terms.max_packet_size;
}

// Whether the packet is within the client's maximum size.
[[gnu::always_inline]] inline bool Fits(const Client& client, Publication& publication, QoS qos,
                                        std::span<const std::uint32_t> identifiers) {
  const mqtt::MessageView& message = publication.message();
  const std::size_t bound = message.topic.size() + message.payload.size() +
                            message.properties.size() + 32 + identifiers.size() * 5;
  return bound <= client.terms.max_packet_size ||
         FitsExactly(client, publication, qos, identifiers);
}

// A stored message may be older than the setting.
bool HasForbiddenCharacter(const mqtt::MessageView& message, const config::Mqtt& settings) {
  if (!settings.reject_control_characters) return false;
  if (message.properties.empty()) return mqtt::HasControlCharacter(message.topic);
  const auto properties = mqtt::DecodeForwarded(message.properties);
  return properties && mqtt::HasControlCharacter(message.topic, *properties);
}

}  // namespace

inline Outbound::State& Outbound::state() {
  if (state_ == nullptr) [[unlikely]]
    state_ = std::make_unique<State>(owner());
  return *state_;
}

inline bool Outbound::MayWriteQos0() const noexcept {
  return !IsBlocked(owner()) && !IsQos0Waiting(queue()) && !holds_qos0();
}

inline bool Outbound::MaySend() const noexcept {
  return !has_backlog() && !IsBlocked(owner()) && (state_ == nullptr || state_->window.HasRoom());
}

void Outbound::Deliver(Publication& publication, const Grant& grant) {
  Client& client = owner();
  const mqtt::MessageView& message = publication.message();
  const auto drop = [&](DropReason why) { Drop(why, message, publication.origin().client_hash); };
  if (!MayReceive(client, message)) [[unlikely]] {
    if (grant.group && client.sessions.fanout().PassOn(client, publication.stored(), *grant.group))
      return;
    return drop(DropReason::kNotAuthorized);
  }
  if (!Fits(client, publication, grant.qos, grant.subscription_identifiers)) {
    return drop(DropReason::kTooLarge);
  }
  const config::Mqtt& settings = client.sessions.settings();
  if (grant.is_replayed && HasForbiddenCharacter(message, settings)) {
    return drop(DropReason::kControlCharacter);
  }
  // A retained value must not pass older ones, and a replay holds live messages itself.
  if (holds_qos0() &&
      (grant.is_held || grant.is_replayed || (grant.retain && grant.qos != QoS::k0)))
    state_->pacer->EndTurn();
  if (grant.is_held) return Enqueue(publication, grant);
  if (grant.is_replayed) {
    // A replay that the client takes at once costs an otherwise idle connection no State.
    if (state_ != nullptr || client.connection.output_bytes() >= settings.output_high_water / 4) {
      state().expects_backlog = true;
    }
  } else if (grant.qos == QoS::k0) {
    if (state_ != nullptr) PaceQos0();
    if (MayWriteQos0()) {
      return Write(publication, {grant.subscription_identifiers, QoS::k0, grant.retain});
    }
    return CanQueueQos0(message.topic) ? Enqueue(publication, grant)
                                       : drop(ExplainQos0Drop(client));
  }
  if (MaySend()) return Send(publication, grant);
  state().window.OnBacklog();
  Enqueue(publication, grant);
  if (IsQos0Waiting(queue())) PaceQos0();
}

void Outbound::DeliverDurable(const Delivery& delivery) {
  Client& client = owner();
  Sessions& sessions = client.sessions;
  mqtt::MessageView view = delivery.message->view();
  view.expiry_s = delivery.expiry_s;
  Publication publication(view, delivery.message->shared_payload(), {}, sessions.buffers().frames);
  const auto drop = [&](DropReason why) {
    Drop(why, view);
    // As if it had been sent and acknowledged [MQTT-3.1.2-25].
    if (delivery.sequence != 0) sessions.store().Finished(client.handle(), delivery.sequence);
  };
  if (!MayReceive(client, view)) return drop(DropReason::kNotAuthorized);
  if (!Fits(client, publication, delivery.qos, delivery.subscription_identifiers)) {
    return drop(DropReason::kTooLarge);
  }
  if (HasForbiddenCharacter(view, sessions.settings())) return drop(DropReason::kControlCharacter);

  const bool is_live_qos0 = delivery.qos == QoS::k0 && delivery.sequence == 0;
  const bool is_retained = delivery.retain && !is_live_qos0;
  if (is_live_qos0 && state_ != nullptr) PaceQos0();
  if (is_retained && holds_qos0()) state_->pacer->EndTurn();
  const bool lacks_room = delivery.qos != QoS::k0 && !state().window.HasRoom();
  if (is_retained || lacks_room) state().expects_backlog = true;
  const bool is_held = is_live_qos0 && holds_qos0();
  const PublishHeader header{delivery.subscription_identifiers, delivery.qos, delivery.retain,
                             delivery.duplicate};
  if (!IsBlocked(client) && !has_backlog() && !lacks_room && !is_held) {
    return SendDurable(publication, delivery.sequence, header);
  }
  if (is_live_qos0 && !CanQueueQos0(view.topic)) return drop(ExplainQos0Drop(client));
  QueuedDelivery queued(publication.stored(), header);
  queued.sequence = delivery.sequence;
  queued.is_live_qos0 = is_live_qos0;
  if (is_live_qos0) queued.expires_at_ms = GetExpiryTime(view, sessions.now_ms());
  Push(std::move(queued), is_held);
  if (!is_live_qos0 && IsQos0Waiting(queue())) PaceQos0();
}

void Outbound::Release(std::uint64_t sequence) {
  DeliveryWindow& window = state().window;
  if (!has_backlog() || sequence <= window.sent_up_to()) return window.SendPubrel(sequence);
  // It enters the window after the earlier deliveries.
  QueuedDelivery queued(queue()->back().message, {});
  queued.sequence = sequence;
  queued.is_release = true;
  Push(std::move(queued), /*is_held=*/false);
}

void Outbound::OnAck(const mqtt::Ack& ack) {
  state().window.OnAck(ack);
}

void Outbound::OnFinished() {
  if (state_->queue != nullptr) Pump();
  if (state_->pacer != nullptr) [[unlikely]]
    state_->pacer->OnAcknowledged();
}

void Outbound::OnDrained() {
  if (IsQos0Waiting(queue())) PaceQos0();
  Pump();
  if (state_ != nullptr && !has_backlog() && !owner().connection.congested()) {
    state_->expects_backlog = false;
  }
}

// The queue

inline void Outbound::PaceQos0() {
  Client& client = owner();
  if (!client.sessions.tenants().are_used()) return;
  if (state_->pacer == nullptr) {
    if (!Qos0Pacer::IsNeeded(client)) return;
    state_->pacer = std::make_unique<Qos0Pacer>(client);
  }
  state_->pacer->Update();
}

bool Outbound::CanQueueQos0(std::string_view topic) const noexcept {
  return HasRoomForQos0(owner(), queue(), topic, state_ != nullptr && state_->expects_backlog);
}

void Outbound::Enqueue(Publication& publication, const Grant& grant) {
  const mqtt::MessageView& message = publication.message();
  Sessions& sessions = owner().sessions;
  QueuedDelivery queued(publication.stored(),
                        {grant.subscription_identifiers, grant.qos, grant.retain});
  queued.group = grant.group;
  queued.publisher = publication.origin().client_hash;
  queued.is_live_qos0 = grant.qos == QoS::k0 && !grant.is_replayed;
  queued.expires_at_ms = GetExpiryTime(message, sessions.now_ms());
  const bool is_held = grant.is_held || (queued.is_live_qos0 && holds_qos0());
  if (queued.is_live_qos0 ||
      (queue() == nullptr ? sessions.settings().max_queued_messages > 0
                          : queue()->MakeRoom(message.topic, queued.message->cost()))) {
    return Push(std::move(queued), is_held);
  }
  if (queue() != nullptr && queue()->size() == 0) state_->queue.reset();
  Drop(DropReason::kQueueFull, message, queued.publisher);
}

void Outbound::Push(QueuedDelivery delivery, bool is_held) {
  if (state().queue == nullptr) state_->queue = std::make_unique<DeliveryQueue>(owner());
  state_->queue->Push(std::move(delivery), is_held);
}

void Outbound::Pump() {
  while (has_backlog() && !IsBlocked(owner())) {
    DeliveryQueue& waiting = *state_->queue;
    std::optional<std::size_t> next = 0;
    if (waiting.front().qos != QoS::k0 && !state_->window.HasRoom()) {
      state_->window.OnBacklog();
      next = waiting.FindLiveQos0();
      if (!next) return;
    }
    const QueuedDelivery queued = waiting.Pop(*next, tenancy::Departure::kServed);
    if (waiting.size() == 0) state_->queue.reset();
    SendQueued(queued);
  }
}

inline void Outbound::SendQueued(const QueuedDelivery& queued) {
  if (queued.is_release) return state_->window.SendPubrel(queued.sequence);
  Client& client = owner();
  Sessions& sessions = client.sessions;
  mqtt::MessageView view = queued.message->view();
  if (queued.expires_at_ms <= sessions.now_ms()) {
    return Drop(DropReason::kExpired, view, queued.publisher);
  }
  // Rights may have changed while it waited.
  if (!MayReceive(client, view)) [[unlikely]] {
    if (queued.group && sessions.fanout().PassOn(client, queued.message, *queued.group)) return;
    Drop(DropReason::kNotAuthorized, view, queued.publisher);
    if (queued.sequence != 0) sessions.store().Finished(client.handle(), queued.sequence);
    return;
  }
  const bool expires = queued.expires_at_ms != UINT64_MAX;
  if (expires) view.expiry_s = GetSecondsLeft(queued.expires_at_ms, sessions.now_ms());
  Publication publication(view, queued.message->shared_payload(), {{}, queued.publisher},
                          sessions.buffers().queue_frames);
  if (!expires) publication.UseStored(queued.message);
  if (client.is_durable) {
    return SendDurable(publication, queued.sequence,
                       {queued.identifiers, queued.qos, queued.retain, queued.duplicate});
  }
  Send(publication, {.qos = queued.qos,
                     .retain = queued.retain,
                     .subscription_identifiers = queued.identifiers,
                     .group = queued.group});
}

bool Outbound::CanHold(std::size_t cost) const noexcept {
  if (holds_qos0()) return true;  // What is held now is released first.
  // Half of the queue stays free for the replay.
  const config::Mqtt& settings = owner().sessions.settings();
  const std::size_t messages = queue() == nullptr ? 0 : queue()->held();
  const std::size_t bytes = cost + (queue() == nullptr ? 0 : queue()->held_bytes());
  return messages < std::min<std::uint64_t>(kHeldMessagesMax, settings.max_queued_messages / 2) &&
         bytes <= std::min<std::uint64_t>(kHeldBytesMax, settings.max_queued_bytes / 2);
}

void Outbound::ReleaseHeld() {
  if (queue() != nullptr && queue()->ReleaseHeld()) Pump();
}

bool Outbound::WantsReplayPage() const noexcept {
  if (!has_backlog()) return !owner().connection.congested();
  // A flood of QoS 0 must not starve the replay either: the next page waits behind it.
  return queue()->held() == 0 && queue()->size() == queue()->live_qos0();
}

// Writing

void Outbound::Send(Publication& publication, const Grant& grant) {
  PublishHeader header{grant.subscription_identifiers, grant.qos, grant.retain};
  if (grant.qos != QoS::k0) {
    header.packet_id = state().window.Add(publication, grant.qos, grant.group);
    if (state_->window.outstanding() > owner().terms.send_window) state_->expects_backlog = true;
  }
  Write(publication, header);
}

[[gnu::always_inline]] inline void Outbound::SendDurable(Publication& publication,
                                                         std::uint64_t sequence,
                                                         PublishHeader header) {
  Client& client = owner();
  if (sequence != 0) {
    header.packet_id = state().window.AddDurable(sequence, header.qos, header.duplicate);
    if (state_->window.outstanding() > client.terms.send_window) state_->expects_backlog = true;
  }
  Write(publication, header);
  if (header.qos == QoS::k0 && sequence != 0) {
    client.sessions.store().Finished(client.handle(), sequence);
  }
}

void Outbound::Write(Publication& publication, const PublishHeader& header) {
  Client& client = owner();
  Sessions& sessions = client.sessions;
  net::Connection& connection = client.connection;
  const mqtt::MessageView& message = publication.message();
  mqtt::FrameBuilder& frames = publication.frames(client.mount.GetPrefixSize(message.topic));
  const mqtt::FrameBuilder::Encoded* frame = nullptr;
  const std::uint16_t alias_maximum = client.terms.alias_maximum;
  if (client.terms.version == mqtt::Version::k5 &&
      (!header.identifiers.empty() || alias_maximum != 0)) {
    mqtt::FrameBuilder::Variant variant;
    variant.version = mqtt::Version::k5;
    variant.qos = header.qos;
    variant.expiry_s = message.expiry_s;
    variant.subscription_ids = header.identifiers;
    if (alias_maximum != 0) {
      auto& aliases = state().aliases;
      if (aliases == nullptr) aliases = std::make_unique<OutboundAliases>(alias_maximum);
      const auto use = aliases->Assign(frames.message().topic);
      variant.topic_alias = use.alias;
      variant.alias_known = use.known;
    }
    frame = &frames.Encode(variant);
  } else {
    frame = &frames.Get(client.terms.version, header.qos);
  }

  const std::span<const std::uint8_t> bytes = frame->whole.empty() ? frame->head : frame->whole;
  TERN_CHECK(!bytes.empty(), "a message that fits has a frame");
  std::uint8_t* to = connection.Prepare(bytes.size());
  std::memcpy(to, bytes.data(), bytes.size());
  mqtt::PatchFirstByte(to, header.qos, header.duplicate, header.retain);
  if (frame->packet_id_at != 0) mqtt::PatchPacketId(to, frame->packet_id_at, header.packet_id);
  connection.Commit(bytes.size());
  if (frame->whole.empty()) {
    connection.AppendShared(publication.shared_payload());
    // One large message congests the output of the fastest reader, too.
    if (message.payload.size() >= sessions.settings().output_high_water) {
      state().expects_backlog = true;
    }
  }
  sessions.counters().sent[static_cast<std::size_t>(header.qos)].Add();
  sessions.counters().payload_bytes_sent.Add(message.payload.size());
  traffic_.Add(message.payload.size());
  if (ClientQuota* const quota = client.quota.get()) {
    const std::size_t shared_bytes = frame->whole.empty() ? message.payload.size() : 0;
    quota->meter().CountMessage(tenancy::figure::kSent, bytes.size() + shared_bytes);
    if (connection.output_bytes() >= TenantMemory::kWatchedBytesMin ||
        (state_ != nullptr && state_->window.owed() > 2)) {
      quota->WatchMemory();
    }
  }
  if (sessions.recorder().tracer().on()) [[unlikely]] {
    TraceDelivery(client, TraceStep::kSent, message, header, publication.origin().client_hash);
  }
}

void Outbound::Drop(DropReason reason, const mqtt::MessageView& message, std::uint32_t publisher) {
  const Client& client = owner();
  Recorder& recorder = client.sessions.recorder();
  const std::uint64_t now_ms = client.sessions.now_ms();
  recorder.CountDrop(client, Direction::kToClient, reason, message.topic);
  if (reason == DropReason::kControlCharacter) {
    recorder.limit_log().RecordControlCharacter(client.id, message.topic, now_ms);
  } else {
    recorder.limit_log().RecordDrop(state().drops, reason, 1, client.id, now_ms);
  }
  if (!recorder.tracer().on()) return;
  recorder.Trace(TraceStep::kDropped, client, message,
                 {.publisher = publisher, .reason = ToString(reason)});
}

void Outbound::End() {
  if (state_ == nullptr) return;
  state_->window.PassOnOwed();
  if (state_->queue != nullptr) state_->queue->Abandon();
}

// Records of streams and queues

StreamSubscriptions& Outbound::EditStreams() {
  if (state().streams == nullptr) state_->streams = std::make_unique<StreamSubscriptions>(owner());
  return *state_->streams;
}

bool Outbound::HasRoomForRecord(QoS qos) const noexcept {
  return !IsBlocked(owner()) &&
         (qos == QoS::k0 || (!has_backlog() && outstanding() < owner().terms.send_window));
}

std::optional<DropReason> Outbound::WriteRecord(const mqtt::MessageView& message,
                                                const SharedBytes& shared_payload,
                                                mqtt::PacketId packet_id,
                                                std::uint32_t identifier) {
  Client& client = owner();
  if (!MayReceive(client, message)) return DropReason::kNotAuthorized;
  Publication publication(message, shared_payload, {}, client.sessions.buffers().queue_frames);
  const std::span<const std::uint32_t> identifiers(&identifier, identifier == 0 ? 0 : 1);
  if (!Fits(client, publication, message.qos, identifiers)) return DropReason::kTooLarge;
  if (packet_id != 0) state_->window.CountRecords(1);
  state_->expects_backlog = true;
  Write(publication, {identifiers, message.qos, message.retain, false, packet_id});
  return std::nullopt;
}

// What others ask

bool Outbound::HasRoom() const noexcept {
  return !owner().connection.congested() &&
         (state_ == nullptr || (outstanding() < state_->window.size() &&
                                (queue() == nullptr || (holds_qos0() && !has_backlog()))));
}

Forecast Outbound::ForecastDelivery(QoS qos, std::string_view topic) const {
  if (qos == QoS::k0) {
    if (MayWriteQos0()) return Forecast::kSent;
    return CanQueueQos0(topic) ? Forecast::kQueued : Forecast::kSlowSubscriber;
  }
  if (MaySend()) return Forecast::kSent;
  const config::Mqtt& settings = owner().sessions.settings();
  if (settings.max_queued_messages == 0) return Forecast::kQueueFull;
  // The size of the message is not known, so it is taken to be that of the last one.
  if (queue() == nullptr || !queue()->IsFull(topic, queue()->back().message->cost()) ||
      queue()->front().expires_at_ms <= owner().sessions.now_ms()) {
    return Forecast::kQueued;
  }
  return settings.queue_full == config::QueueFull::kRejectNewest ? Forecast::kQueueFull
                                                                 : Forecast::kReplacesOldest;
}

std::uint64_t Outbound::CountDrops(DropReason reason) const noexcept {
  if (state_ == nullptr || state_->drops == nullptr) return 0;
  return state_->drops->by_reason[static_cast<std::size_t>(reason)].total;
}

ClientMemory Outbound::MeasureMemory() {
  const Client& client = owner();
  if (queue() != nullptr && !client.is_durable) {
    queue()->RemoveExpired();
    if (queue()->size() == 0) state_->queue.reset();
  }
  std::uint64_t bytes = client.connection.EstimateOutputMemory();
  if (queue() != nullptr) bytes += queue()->EstimateMemory();
  if (state_ != nullptr) bytes += state_->window.EstimateMemory();
  // A durable session's messages already count in its shard.
  ClientMemory memory{bytes, client.is_durable ? 0 : bytes};
  if (state_ != nullptr && state_->aliases != nullptr) memory.bytes += state_->aliases->bytes();
  memory.is_idle = queue() == nullptr &&
                   memory.bytes + client.connection.output_bytes() < TenantMemory::kWatchedBytesMin;
  return memory;
}

}  // namespace tern::session
