#include "broker/session/outbound.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "broker/mqtt/control_characters.h"
#include "broker/session/client.h"
#include "broker/session/expiry_sweep.h"
#include "broker/session/send.h"
#include "broker/session/sessions.h"
#include "storage/base/check.h"
#include "storage/base/prefetch.h"

namespace tern::session {

namespace {

using mqtt::PacketType;
using mqtt::QoS;
using mqtt::Reason;
using Awaits = Inflight::State;

Awaits AwaitedBy(QoS qos) {
  return qos == QoS::k1 ? Awaits::kAwaitsPuback : Awaits::kAwaitsPubrec;
}

std::uint64_t GetExpiryTime(const mqtt::MessageView& message, std::uint64_t now_ms) {
  if (message.expiry_s == mqtt::kNoExpiry) return UINT64_MAX;
  return now_ms + std::uint64_t{message.expiry_s} * 1000;
}

// Rounded up, so a message that has not expired never shows 0 [MQTT-3.3.2-6].
std::uint32_t GetSecondsLeft(std::uint64_t expires_at_ms, std::uint64_t now_ms) {
  return static_cast<std::uint32_t>((expires_at_ms - now_ms + 999) / 1000);
}

Refusal WrongAck() {
  return {Reason::kProtocolError, "the acknowledgement does not match the QoS of the delivery"};
}

// A stored message may be older than the setting.
bool HasForbiddenCharacter(const mqtt::MessageView& message, const Sessions& sessions) {
  if (!sessions.settings().reject_control_characters) return false;
  if (message.properties.empty()) return mqtt::HasControlCharacter(message.topic);
  const auto properties = mqtt::DecodeForwarded(message.properties);
  return properties && mqtt::HasControlCharacter(message.topic, *properties);
}

}  // namespace

Outbound::Outbound(Sessions& sessions, net::Connection& connection)
    : sessions_(sessions), connection_(connection) {}

Outbound::~Outbound() {
  Counters& counters = sessions_.counters();
  if (state_ == nullptr) return;
  counters.inflight.Add(-static_cast<std::int64_t>(outstanding()));
  if (state_->queue == nullptr) return;
  const auto& queue = *state_->queue;
  for (const Queued& each : queue) Credit(each, tenancy::Departure::kDropped);
  counters.queued.Add(-static_cast<std::int64_t>(queue.size()));
  counters.queued_bytes.Add(-static_cast<std::int64_t>(state_->queued_bytes));
  if (!durable_) {
    const auto lost = std::count_if(queue.begin(), queue.end(),
                                    [](const Queued& queued) { return !queued.group; });
    counters.Drop(DropReason::kSessionEnded, static_cast<std::uint64_t>(lost));
  } else {
    counters.Drop(DropReason::kOffline, state_->waiting_qos0);
  }
}

void Outbound::Begin(const Terms& terms, bool durable) {
  version_ = terms.version;
  window_ = terms.send_window;
  window_grows_ = terms.send_window_grows;
  max_packet_size_ = terms.max_packet_size;
  durable_ = durable;
  is_own_bridge_ = owner().is_own_bridge();
  if (terms.alias_maximum > 0) aliases_ = std::make_unique<OutboundAliases>(terms.alias_maximum);
}

// The store keeps a durable session within its window, but does not know of records.
bool Outbound::WindowHasRoom() const noexcept {
  if (state_ == nullptr) return true;
  if (durable_) return state_->records_in_flight == 0 || outstanding() < window_;
  return outstanding() < state_->window.size() &&
         state_->inflight.Fits(state_->inflight.next_sequence());
}

DropReason Outbound::WhyQos0IsDropped() const noexcept {
  if (!connection_.output_ended()) return DropReason::kSlowSubscriber;
  return durable_ ? DropReason::kOffline : DropReason::kSessionEnded;
}

std::optional<std::uint64_t> Outbound::FindInflight(mqtt::PacketId packet_id) const noexcept {
  return state_ == nullptr ? std::nullopt : state_->inflight.Find(packet_id);
}

bool Outbound::IsInMount(std::string_view topic) {
  if (mount_->Contains(topic)) [[likely]] {
    return true;
  }
  sessions_.counters().outside_mount.Add();
  return false;
}

bool Outbound::AskGate(std::string_view topic) {
  return sessions_.gate().Authorize(owner().Who(), auth::Action::kReceive, topic);
}

bool Outbound::PublisherMay(const mqtt::MessageView& message) {
  return sessions_.gate().MayHavePublished(message.publisher, message.topic);
}

bool Outbound::PassOn(const MessageRef& message, routing::Slot group) {
  return sessions_.fanout().PassOn(*sessions_.Find(connection_.handle()), message, group);
}

void Outbound::Deliver(Publication& publication, const Grant& grant) {
  const std::uint32_t publisher = publication.origin().client_hash;
  if (!MayReceive(publication.message())) [[unlikely]] {
    if (grant.group && PassOn(publication.stored(), *grant.group)) return;
    Drop(DropReason::kNotAuthorized, publication.message(), publisher);
    return;
  }
  if (!Fits(publication, grant.qos, grant.subscription_identifiers)) {
    Drop(DropReason::kTooLarge, publication.message(), publisher);
    return;
  }
  if (grant.patient && HasForbiddenCharacter(publication.message(), sessions_)) {
    return Drop(DropReason::kControlCharacter, publication.message(), publisher);
  }
  if (holds_qos0() && (grant.held || grant.patient || (grant.retain && grant.qos != QoS::k0)))
    ReleaseQos0();
  if (grant.held) return Enqueue(publication, grant);
  if (grant.patient) NoteReplayBacklog();
  if (grant.qos == QoS::k0 && !grant.patient) {
    if (state_ != nullptr && sessions_.uses_tenants()) PaceQos0();
    if (blocked() || qos0_waits() || holds_qos0()) {
      if (CanQueueQos0(publication.message().topic)) return Enqueue(publication, grant);
      return Drop(WhyQos0IsDropped(), publication.message(), publisher);
    }
    return Write(publication, QoS::k0, false, grant.retain, 0, grant.subscription_identifiers);
  }
  if (has_backlog() || !WindowHasRoom() || blocked()) {
    state().window.OnBacklog();
    Enqueue(publication, grant);
    if (qos0_waits() && sessions_.uses_tenants()) PaceQos0();
    return;
  }
  Send(publication, grant.qos, grant.retain, grant.subscription_identifiers, grant.group);
}

void Outbound::Resume(const Delivery& delivery) {
  mqtt::MessageView view = delivery.message->view();
  view.expiry_s = delivery.expiry_s;
  Publication publication(view, delivery.message->shared_payload(), {}, sessions_.frames());
  std::optional<DropReason> drop;
  if (!MayReceive(view)) {
    drop = DropReason::kNotAuthorized;
  } else if (!Fits(publication, delivery.qos, delivery.subscription_identifiers)) {
    drop = DropReason::kTooLarge;
  } else if (HasForbiddenCharacter(view, sessions_)) {
    drop = DropReason::kControlCharacter;
  }
  if (drop) {
    // As if it had been sent and acknowledged [MQTT-3.1.2-25].
    Drop(*drop, view);
    if (delivery.sequence != 0) {
      sessions_.store().Finished(connection_.handle(), delivery.sequence);
    }
    return;
  }
  const bool live_qos0 = delivery.qos == QoS::k0 && delivery.sequence == 0;
  if (live_qos0 && state_ != nullptr && sessions_.uses_tenants()) PaceQos0();
  if (delivery.retain && !live_qos0) ReleaseQos0();
  const bool lacks_room = delivery.qos != QoS::k0 && !WindowHasRoom();
  const bool is_held = live_qos0 && holds_qos0();
  const bool waits = blocked() || has_backlog() || lacks_room || is_held;
  if ((delivery.retain && !live_qos0) || lacks_room) state().replay_backlog = true;
  if (waits && live_qos0 && !CanQueueQos0(view.topic)) {
    Drop(WhyQos0IsDropped(), view);
    return;
  }
  if (waits) {
    Queued queued;
    queued.message = publication.stored();
    queued.sequence = delivery.sequence;
    queued.subscription_identifiers.assign(delivery.subscription_identifiers.begin(),
                                           delivery.subscription_identifiers.end());
    queued.qos = delivery.qos;
    queued.retain = delivery.retain;
    queued.duplicate = delivery.duplicate;
    if (live_qos0) queued.expires_at_ms = GetExpiryTime(view, sessions_.now_ms());
    queued.live_qos0 = live_qos0;
    Push(std::move(queued), is_held);
    if (!live_qos0 && qos0_waits() && sessions_.uses_tenants()) PaceQos0();
    return;
  }
  WriteDurable(publication, delivery.sequence, delivery.qos, delivery.duplicate, delivery.retain,
               delivery.subscription_identifiers);
}

[[gnu::always_inline]] inline void Outbound::WriteDurable(
    Publication& publication, std::uint64_t sequence, QoS qos, bool duplicate, bool retain,
    std::span<const std::uint32_t> identifiers) {
  mqtt::PacketId packet_id = 0;
  if (qos != QoS::k0) {
    packet_id = state().inflight.Add(sequence, AwaitedBy(qos));
    sessions_.counters().inflight.Add(1);
    state().progress_ms = sessions_.now_ms();
    if (outstanding() > window_) state_->replay_backlog = true;
    has_more_repeats_ = duplicate && (has_more_repeats_ || outstanding() >= window_);
  }
  if (sequence != 0) state().sent_up_to = sequence;
  Write(publication, qos, duplicate, retain, packet_id, identifiers);
  if (qos == QoS::k0 && sequence != 0) sessions_.store().Finished(connection_.handle(), sequence);
}

void Outbound::Release(std::uint64_t sequence) {
  if (!has_backlog() || sequence <= sent_up_to()) return WriteRelease(sequence);
  // It enters the window after the earlier deliveries.
  Queued queued;
  queued.message = state_->queue->back().message;
  queued.sequence = sequence;
  queued.is_release = true;
  Push(std::move(queued));
}

void Outbound::WriteRelease(std::uint64_t sequence) {
  State& state = this->state();
  const mqtt::PacketId packet_id = state.inflight.PacketId(sequence);
  if (!state.inflight.Find(packet_id)) {
    // Finished meanwhile; who asks is a leader that did not hear of it yet.
    if (sequence <= state.sent_up_to) return;
    // Owed from an earlier connection.
    state.inflight.Add(sequence, Awaits::kAwaitsPubcomp);
    sessions_.counters().inflight.Add(1);
    state.progress_ms = sessions_.now_ms();
    state.sent_up_to = sequence;
    if (outstanding() >= window_) has_more_repeats_ = true;
  }
  SendAck(connection_, version_, PacketType::kPubrel, packet_id);
}

std::optional<Refusal> Outbound::OnPuback(const mqtt::Ack& ack) {
  const auto sequence = FindInflight(ack.packet_id);
  if (!sequence && streams() != nullptr) streams()->TakePuback(ack);
  if (!sequence) return std::nullopt;  // Late or repeated: there is nothing to do any more.
  if (state_->inflight.StateOf(*sequence) != Awaits::kAwaitsPuback) return WrongAck();
  Finish(*sequence, ack.reason);
  return std::nullopt;
}

std::optional<Refusal> Outbound::OnPubrec(const mqtt::Ack& ack) {
  const auto sequence = FindInflight(ack.packet_id);
  if (!sequence) {
    // The last connection's window may have been larger. After a PUBREL, the client would take the
    // repeat that is still to come for a new message.
    if (!mqtt::IsError(ack.reason) && !has_more_repeats_) {
      SendAck(connection_, version_, PacketType::kPubrel, ack.packet_id,
              Reason::kPacketIdentifierNotFound);
    }
    return std::nullopt;
  }
  const Awaits awaits = state_->inflight.StateOf(*sequence);
  if (awaits == Awaits::kAwaitsPuback) return WrongAck();
  if (mqtt::IsError(ack.reason)) {
    // The client refused the message: the exchange is over (section 4.3.3).
    Finish(*sequence, ack.reason);
    return std::nullopt;
  }
  state_->progress_ms = sessions_.now_ms();
  if (awaits == Awaits::kAwaitsPubrec && durable_) {
    // PUBREL goes out when the store has it [MQTT-4.3.3-4]; see Release().
    state_->inflight.Received(*sequence);
    sessions_.store().Received(connection_.handle(), *sequence);
    return std::nullopt;
  }
  state_->inflight.Received(*sequence);
  state_->window.OnReceived(*sequence, sessions_.now_ms());
  ForgetOwed(*sequence);
  SendAck(connection_, version_, PacketType::kPubrel, ack.packet_id);
  return std::nullopt;
}

std::optional<Refusal> Outbound::OnPubcomp(const mqtt::Ack& ack) {
  const auto sequence = FindInflight(ack.packet_id);
  if (!sequence) return std::nullopt;
  if (state_->inflight.StateOf(*sequence) != Awaits::kAwaitsPubcomp) return WrongAck();
  Finish(*sequence, ack.reason);
  return std::nullopt;
}

void Outbound::Pump() {
  while (has_backlog()) {
    if (blocked()) return;
    const bool window_full = state_->queue->front().qos != QoS::k0 && !WindowHasRoom();
    if (window_full) state_->window.OnBacklog();
    const std::optional<std::size_t> next = window_full ? FindWaitingQos0() : 0;
    if (!next) return;
    Queued queued = Pop(*next, tenancy::Departure::kServed);
    if (queued.is_release) {
      WriteRelease(queued.sequence);
      continue;
    }
    if (queued.expires_at_ms <= sessions_.now_ms()) {
      Drop(DropReason::kExpired, queued.message->view(), queued.publisher);
      continue;
    }
    // Rights may have changed while it waited.
    if (!MayReceive(queued.message->view())) [[unlikely]] {
      if (queued.group && PassOn(queued.message, *queued.group)) continue;
      Drop(DropReason::kNotAuthorized, queued.message->view(), queued.publisher);
      if (queued.sequence != 0) {
        sessions_.store().Finished(connection_.handle(), queued.sequence);
      }
      continue;
    }
    SendQueued(queued);
  }
}

std::optional<std::uint64_t> Outbound::waiting_since_ms() const noexcept {
  // A queue has its own timeout, and a reader holds nothing back.
  if (state_ == nullptr || state_->inflight.outstanding() == 0) return std::nullopt;
  return state_->progress_ms;
}

std::vector<Outbound::Owed> Outbound::TakeOwed() {
  std::vector<Owed> taken;
  if (state_ == nullptr) return taken;
  const std::uint64_t now_ms = sessions_.now_ms();
  const auto take = [&](const MessageRef& message, routing::Slot group,
                        std::uint64_t expires_at_ms) {
    if (expires_at_ms == UINT64_MAX) return taken.push_back({message, group});
    if (expires_at_ms <= now_ms) return sessions_.counters().Drop(DropReason::kExpired);
    mqtt::MessageView view = message->view();
    view.expiry_s = GetSecondsLeft(expires_at_ms, now_ms);
    taken.push_back({MessageRef(view, message->shared_payload()), group});
  };
  for (const InflightOwed& sent : state_->owed) {
    if (sent.owed.message) take(sent.owed.message, sent.owed.group, sent.expires_at_ms);
  }
  state_->owed.clear();
  if (state_->queue != nullptr && !durable_) {
    for (Queued& queued : *state_->queue) {
      if (queued.group) take(queued.message, *queued.group, queued.expires_at_ms);
    }
  }
  return taken;
}

bool Outbound::Fits(Publication& publication, QoS qos, std::span<const std::uint32_t> identifiers) {
  const mqtt::MessageView& message = publication.message();
  // An upper bound first: properties that only this subscriber gets, and the fixed header.
  const std::size_t bound = message.topic.size() + message.payload.size() +
                            message.properties.size() + 32 + identifiers.size() * 5;
  if (bound <= max_packet_size_) [[likely]]
    return true;
  mqtt::FrameBuilder::Variant variant;
  variant.version = version_;
  variant.qos = qos;
  variant.expiry_s = message.expiry_s;
  variant.subscription_ids = identifiers;
  return publication.frames(GetPrefixSize(message.topic)).Size(variant) <= max_packet_size_;
}

void Outbound::Send(Publication& publication, QoS qos, bool retain,
                    std::span<const std::uint32_t> identifiers,
                    const std::optional<routing::Slot>& group) {
  mqtt::PacketId packet_id = 0;
  if (qos != QoS::k0) {
    State& state = this->state();
    const std::uint64_t sequence = state.inflight.next_sequence();
    packet_id = state.inflight.Add(sequence, AwaitedBy(qos));
    sessions_.counters().inflight.Add(1);
    if (state.inflight.outstanding() == 1) state.progress_ms = sessions_.now_ms();
    if (window_grows_) {
      const mqtt::MessageView& message = publication.message();
      const std::size_t bytes =
          message.topic.size() + message.properties.size() + message.payload.size();
      const std::uint64_t limit = SendWindow::LimitByKeepAlive(
          sessions_.settings().max_grown_inflight, owner().terms_.keep_alive_s);
      state.window.OnSent({sequence, outstanding(), bytes}, {limit}, sessions_.now_ms());
      if (outstanding() > window_) state.replay_backlog = true;
    }
    if (group) {
      PrefetchAppend(state.owed);
      InflightOwed& sent = state.owed.emplace_back();
      sent.sequence = sequence;
      sent.owed = {publication.stored(), *group};
      sent.expires_at_ms = GetExpiryTime(publication.message(), sessions_.now_ms());
    }
  }
  Write(publication, qos, false, retain, packet_id, identifiers);
}

void Outbound::SendQueued(Queued& queued) {
  mqtt::MessageView view = queued.message->view();
  if (queued.expires_at_ms != UINT64_MAX) {
    view.expiry_s = GetSecondsLeft(queued.expires_at_ms, sessions_.now_ms());
  }
  Publication publication(view, queued.message->shared_payload(), {{}, queued.publisher},
                          sessions_.queue_frames());
  if (queued.expires_at_ms == UINT64_MAX) publication.UseStored(queued.message);
  if (!durable_) {
    Send(publication, queued.qos, queued.retain, queued.subscription_identifiers, queued.group);
    return;
  }
  WriteDurable(publication, queued.sequence, queued.qos, queued.duplicate, queued.retain,
               queued.subscription_identifiers);
}

void Outbound::Write(Publication& publication, QoS qos, bool duplicate, bool retain,
                     mqtt::PacketId packet_id, std::span<const std::uint32_t> identifiers) {
  mqtt::FrameBuilder& frames = publication.frames(GetPrefixSize(publication.message().topic));
  const mqtt::FrameBuilder::Encoded* frame;
  if (version_ == mqtt::Version::k5 && (!identifiers.empty() || aliases_ != nullptr)) {
    mqtt::FrameBuilder::Variant variant;
    variant.version = version_;
    variant.qos = qos;
    variant.expiry_s = publication.message().expiry_s;
    variant.subscription_ids = identifiers;
    if (aliases_ != nullptr) {
      const auto use = aliases_->Assign(frames.message().topic);
      variant.topic_alias = use.alias;
      variant.alias_known = use.known;
    }
    frame = &frames.Encode(variant);
  } else {
    frame = &frames.Get(version_, qos);
  }

  const std::span<const std::uint8_t> bytes = frame->whole.empty() ? frame->head : frame->whole;
  TERN_CHECK(!bytes.empty(), "a message that fits has a frame");
  std::uint8_t* to = connection_.Prepare(bytes.size());
  std::memcpy(to, bytes.data(), bytes.size());
  mqtt::PatchFirstByte(to, qos, duplicate, retain);
  if (frame->packet_id_at != 0) mqtt::PatchPacketId(to, frame->packet_id_at, packet_id);
  connection_.Commit(bytes.size());
  if (frame->whole.empty()) {
    connection_.AppendShared(publication.shared_payload());
    // One large message congests the output of the fastest reader, too.
    if (publication.message().payload.size() >= sessions_.settings().output_high_water) {
      state().replay_backlog = true;
    }
  }
  sessions_.counters().sent[static_cast<std::size_t>(qos)].Add();
  sessions_.counters().payload_bytes_sent.Add(publication.message().payload.size());
  traffic_.Add(publication.message().payload.size());
  if (TenantMeter* const meter = owner().meter()) {
    const std::size_t shared_bytes =
        frame->whole.empty() ? publication.message().payload.size() : 0;
    meter->CountMessage(tenancy::figure::kSent, bytes.size() + shared_bytes);
    if (connection_.output_bytes() >= TenantMemory::kWatchedBytesMin ||
        (state_ != nullptr && state_->owed.size() > 2)) {
      owner().WatchMemory();
    }
  }
  if (sessions_.tracer().on()) [[unlikely]] {
    mqtt::MessageView message = publication.message();
    message.qos = qos;
    message.retain = retain;
    sessions_.TellTrace(TraceStep::kSent, connection_.handle(), message,
                        {.publisher = publication.origin().client_hash,
                         .packet_id = packet_id,
                         .duplicate = duplicate});
  }
}

std::uint64_t Outbound::dropped() const noexcept {
  if (state_ == nullptr || state_->drops == nullptr) return 0;
  return state_->drops->by_reason[static_cast<std::size_t>(DropReason::kQueueFull)].total;
}

std::uint64_t Outbound::dropped_slow() const noexcept {
  if (state_ == nullptr || state_->drops == nullptr) return 0;
  return state_->drops->by_reason[static_cast<std::size_t>(DropReason::kSlowSubscriber)].total;
}

void Outbound::Drop(DropReason reason, const mqtt::MessageView& message, std::uint32_t publisher) {
  sessions_.counters().Drop(reason);
  sessions_.RecordDrop(connection_.handle(), Direction::kToClient, reason, message.topic);
  if (const Client* client = sessions_.Find(connection_.handle())) {
    LimitLog& lines = sessions_.limit_log();
    if (reason == DropReason::kControlCharacter) {
      lines.RecordControlCharacter(client->client_id(), message.topic, sessions_.now_ms());
    } else {
      lines.RecordDrop(state().drops, reason, 1, client->client_id(), sessions_.now_ms());
    }
  }
  if (!sessions_.tracer().on()) [[likely]]
    return;
  sessions_.TellTrace(TraceStep::kDropped, connection_.handle(), message,
                      {.publisher = publisher, .reason = ToString(reason)});
}

void Outbound::Trace(TraceStep step, const Queued& queued, std::string_view reason) {
  mqtt::MessageView message = queued.message->view();
  message.qos = queued.qos;
  message.retain = queued.retain;
  sessions_.TellTrace(step, connection_.handle(), message,
                      {.publisher = queued.publisher, .reason = reason});
}

void Outbound::ReportLost() {
  if (durable_ || idle()) return;
  for (const Queued& queued : *state_->queue) {
    if (queued.group) continue;
    sessions_.RecordDrop(connection_.handle(), Direction::kToClient, DropReason::kSessionEnded,
                         queued.message->view().topic);
    if (sessions_.tracer().on()) {
      Trace(TraceStep::kDropped, queued, ToString(DropReason::kSessionEnded));
    }
  }
}

Forecast Outbound::ForecastDelivery(QoS qos, std::string_view topic) const {
  if (qos == QoS::k0) {
    if (!blocked() && !qos0_waits() && !holds_qos0()) return Forecast::kSent;
    return CanQueueQos0(topic) ? Forecast::kQueued : Forecast::kSlowSubscriber;
  }
  if (!has_backlog() && WindowHasRoom() && !blocked()) return Forecast::kSent;
  const config::Mqtt& settings = sessions_.settings();
  if (settings.max_queued_messages == 0) return Forecast::kQueueFull;
  // The size of the message is not known, so it is taken to be that of the last one.
  const std::size_t cost = idle() ? 0 : state_->queue->back().message->cost();
  if (!IsQueueFull(FindPayer(topic), cost)) return Forecast::kQueued;
  if (state_->queue->front().expires_at_ms <= sessions_.now_ms()) return Forecast::kQueued;
  return settings.queue_full == config::QueueFull::kRejectNewest ? Forecast::kQueueFull
                                                                 : Forecast::kReplacesOldest;
}

void Outbound::Enqueue(Publication& publication, const Grant& grant) {
  const MessageRef& message = publication.stored();
  const bool live_qos0 = grant.qos == QoS::k0 && !grant.patient;
  if (!live_qos0 && !MakeRoom(message->view().topic, message->cost())) {
    Drop(DropReason::kQueueFull, publication.message(), publication.origin().client_hash);
    return;
  }
  Queued queued;
  queued.message = message;
  queued.subscription_identifiers.assign(grant.subscription_identifiers.begin(),
                                         grant.subscription_identifiers.end());
  queued.group = grant.group;
  queued.publisher = publication.origin().client_hash;
  queued.qos = grant.qos;
  queued.retain = grant.retain;
  queued.live_qos0 = live_qos0;
  queued.expires_at_ms = GetExpiryTime(publication.message(), sessions_.now_ms());
  Push(std::move(queued), grant.held || (live_qos0 && holds_qos0()));
}

void Outbound::Push(Queued queued, bool is_held) {
  const std::size_t cost = queued.message->cost();
  state().queued_bytes += cost;
  state_->first_expiry_ms = std::min(state_->first_expiry_ms, queued.expires_at_ms);
  if (queued.live_qos0) {
    ++state_->waiting_qos0;
    state_->waiting_qos0_bytes += static_cast<std::uint32_t>(cost);
  }
  sessions_.counters().queued.Add(1);
  sessions_.counters().queued_bytes.Add(static_cast<std::int64_t>(cost));
  if (state_->queue == nullptr) state_->queue = std::make_unique<Queue>();
  owner().WatchMemory();
  Charge(queued);
  if (sessions_.tracer().on() && !queued.is_release) [[unlikely]]
    Trace(TraceStep::kQueued, queued);
  auto& queue = *state_->queue;
  if (is_held) {
    ++state_->held;
    state_->held_bytes += static_cast<std::uint32_t>(cost);
  }
  if (is_held || held() == 0) return queue.push_back(std::move(queued));
  queue.insert(queue.end() - static_cast<std::ptrdiff_t>(held()), std::move(queued));
}

Outbound::Queued Outbound::Pop(std::size_t position, tenancy::Departure departure) {
  const auto at = state_->queue->begin() + static_cast<std::ptrdiff_t>(position);
  Queued queued = std::move(*at);
  Uncount(queued, departure);
  if (position == 0) {
    state_->queue->pop_front();
  } else {
    state_->queue->erase(at);
  }
  if (state_->queue->empty()) state_->queue.reset();
  if (state_->held > this->queued()) --state_->held;  // dropped as the oldest
  if (this->queued() > 3) (*state_->queue)[3].message.Prefetch();
  return queued;
}

void Outbound::Uncount(const Queued& queued, tenancy::Departure departure) {
  const std::size_t cost = queued.message->cost();
  state_->queued_bytes -= cost;
  if (queued.live_qos0) {
    --state_->waiting_qos0;
    state_->waiting_qos0_bytes -= static_cast<std::uint32_t>(cost);
  }
  Credit(queued, departure);
  sessions_.counters().queued.Add(-1);
  sessions_.counters().queued_bytes.Add(-static_cast<std::int64_t>(cost));
}

void Outbound::RemoveExpired() {
  const std::uint64_t cutoff_ms = GetSweepCutoffMs(sessions_.now_ms(), queued());
  if (cutoff_ms < state_->first_expiry_ms) return;
  state_->first_expiry_ms = UINT64_MAX;
  const std::size_t first_held = queued() - held();
  std::size_t position = 0;
  std::erase_if(*state_->queue, [&](const Queued& waiting) {
    const bool is_held = position++ >= first_held;
    if (waiting.expires_at_ms > cutoff_ms) {
      state_->first_expiry_ms = std::min(state_->first_expiry_ms, waiting.expires_at_ms);
      return false;
    }
    if (is_held) --state_->held;
    Uncount(waiting, tenancy::Departure::kDropped);
    Drop(DropReason::kExpired, waiting.message->view(), waiting.publisher);
    return true;
  });
  if (state_->queue->empty()) state_->queue.reset();
}

bool Outbound::IsQueueFull(std::string_view payer, std::size_t cost) const {
  const config::Mqtt& settings = sessions_.settings();
  const auto [messages, bytes] = CountQueued(payer, /*is_live_qos0=*/false);
  // Drops lower a tenant's share only while it pays for something in this queue.
  return messages > 0 &&
         (messages >= settings.max_queued_messages || bytes + cost > settings.max_queued_bytes ||
          (state_->queue->backlog.charges().contains(payer) &&
           sessions_.global_backlog().ExceedsShare(payer)));
}

bool Outbound::MakeRoom(std::string_view topic, std::size_t cost) {
  const config::Mqtt& settings = sessions_.settings();
  const std::string_view payer = FindPayer(topic);
  if (IsQueueFull(payer, cost)) RemoveExpired();
  for (std::size_t position = 0; IsQueueFull(payer, cost);) {
    if (settings.queue_full == config::QueueFull::kRejectNewest) return false;
    if (position != 0 && position >= std::min(queued() - held(), tenancy::kOwnOldestSearchMax)) {
      return false;
    }
    if (FindPayer((*state_->queue)[position].message->view().topic) != payer) {
      ++position;
      continue;
    }
    const Queued oldest = Pop(position, tenancy::Departure::kDropped);
    Drop(DropReason::kQueueFull, oldest.message->view(), oldest.publisher);
  }
  return settings.max_queued_messages > 0;
}

// Entries are erased in bulk, so that an acknowledgement does not move the whole window.
void Outbound::ForgetOwed(std::uint64_t sequence) {
  constexpr std::size_t kKeptOwedMax = 256;
  constexpr std::ptrdiff_t kAhead = 6;
  std::vector<InflightOwed>& owed = state_->owed;
  if (owed.empty()) return;
  const std::uint64_t later = owed.back().sequence - sequence;  // if there are no gaps
  auto at = owed.end() - 1 - static_cast<std::ptrdiff_t>(later < owed.size() ? later : 0);
  if (at->sequence != sequence) {
    at = std::ranges::lower_bound(owed, sequence, {}, &InflightOwed::sequence);
  }
  if (owed.end() - at > kAhead) at[kAhead].owed.message.PrefetchRelease();
  if (owed.end() - at > 3 * kAhead) Prefetch(&at[3 * kAhead], sizeof(InflightOwed));
  if (at != owed.end() && at->sequence == sequence) at->owed.message = {};
  if (owed.size() <= std::size_t{2} * state_->inflight.outstanding()) return;
  std::erase_if(owed, [](const InflightOwed& each) { return !each.owed.message; });
  if (owed.empty() && owed.capacity() > kKeptOwedMax) owed.shrink_to_fit();
}

void Outbound::Finish(std::uint64_t sequence, Reason reason) {
  if (sessions_.tracer().on()) [[unlikely]] {
    sessions_.tracer().TellAnswer(TraceStep::kAcknowledged, connection_.handle(),
                                  state_->inflight.PacketId(sequence), mqtt::Name(reason));
  }
  state_->inflight.Finish(sequence);
  sessions_.counters().inflight.Add(-1);
  state_->progress_ms = sessions_.now_ms();
  if (state_->inflight.IsOldestSkipped() && !is_own_bridge_) [[unlikely]]
    owner().WakeBy(GetSkippedDeadlineMs());
  if (durable_) {
    // With large messages the store uses no more than max_inflight of a wider window.
    const std::uint32_t usable =
        std::min<std::uint32_t>(window_, sessions_.settings().max_inflight) * 3 / 4;
    sessions_.store().FinishedWithSlack(connection_.handle(), sequence,
                                        usable - std::min(usable, state_->inflight.outstanding()));
  } else {
    state_->window.OnFinished(sequence, sessions_.now_ms());
    ForgetOwed(sequence);
  }
  if (!idle()) Pump();
  if (state_->pacer != nullptr) [[unlikely]] {
    state_->pacer->turns.OnAcknowledged(sessions_.now_ms());
    PaceQos0();
  }
}

}  // namespace tern::session
