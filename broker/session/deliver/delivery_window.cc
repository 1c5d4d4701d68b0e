#include "broker/session/deliver/delivery_window.h"

#include <algorithm>

#include "broker/session/client.h"
#include "broker/session/send.h"
#include "broker/session/sessions.h"
#include "storage/base/prefetch.h"

namespace tern::session {
namespace {

using mqtt::PacketType;
using mqtt::QoS;
using mqtt::Reason;
using Awaits = Inflight::State;

// A fast client may only be late with one acknowledgement.
constexpr std::uint64_t kSkippedGraceMs = 3000;

Awaits GetFirstAck(QoS qos) {
  return qos == QoS::k1 ? Awaits::kAwaitsPuback : Awaits::kAwaitsPubrec;
}

}  // namespace

DeliveryWindow::DeliveryWindow(Client& client)
    : client_(client),
      inflight_(client.is_durable ? kQueueNumbered : kConnectionNumbered),
      size_(client.terms.send_window) {}

DeliveryWindow::~DeliveryWindow() {
  client_.sessions.counters().inflight.Add(-static_cast<std::int64_t>(outstanding()));
}

bool DeliveryWindow::HasRoom() const noexcept {
  // The store keeps a durable session within its window, but does not know of records.
  if (client_.is_durable) return records_ == 0 || outstanding() < client_.terms.send_window;
  return outstanding() < size() && inflight_.Fits(inflight_.next_sequence());
}

mqtt::PacketId DeliveryWindow::Add(Publication& publication, QoS qos,
                                   const std::optional<routing::Slot>& group) {
  Sessions& sessions = client_.sessions;
  const mqtt::MessageView& message = publication.message();
  const std::uint64_t sequence = inflight_.next_sequence();
  const mqtt::PacketId packet_id = inflight_.Add(sequence, GetFirstAck(qos));
  sessions.counters().inflight.Add(1);
  if (in_flight() == 1) progress_ms_ = sessions.now_ms();
  if (client_.terms.send_window_grows) {
    const std::size_t bytes =
        message.topic.size() + message.properties.size() + message.payload.size();
    const std::uint64_t limit = SendWindow::LimitByKeepAlive(sessions.settings().max_grown_inflight,
                                                             client_.terms.keep_alive_s);
    size_.OnSent({sequence, outstanding(), bytes}, {limit}, sessions.now_ms());
  }
  if (group) {
    PrefetchAppend(owed_);
    Owed& owed = owed_.emplace_back();
    owed = {sequence, publication.stored(), *group, GetExpiryTime(message, sessions.now_ms())};
  }
  return packet_id;
}

mqtt::PacketId DeliveryWindow::AddDurable(std::uint64_t sequence, QoS qos, bool duplicate) {
  sent_up_to_ = sequence;
  if (qos == QoS::k0) return 0;
  const mqtt::PacketId packet_id = inflight_.Add(sequence, GetFirstAck(qos));
  client_.sessions.counters().inflight.Add(1);
  progress_ms_ = client_.sessions.now_ms();
  has_more_repeats_ =
      duplicate && (has_more_repeats_ || outstanding() >= client_.terms.send_window);
  return packet_id;
}

void DeliveryWindow::CountRecords(int change) {
  records_ += static_cast<std::uint32_t>(change);
  client_.sessions.counters().inflight.Add(change);
}

void DeliveryWindow::SendPubrel(std::uint64_t sequence) {
  const mqtt::PacketId packet_id = inflight_.PacketId(sequence);
  if (!inflight_.Find(packet_id)) {
    // It has finished meanwhile, and the shard's leader has not heard of that yet.
    if (sequence <= sent_up_to_) return;
    // It is owed from an earlier connection.
    inflight_.Add(sequence, Awaits::kAwaitsPubcomp);
    client_.sessions.counters().inflight.Add(1);
    progress_ms_ = client_.sessions.now_ms();
    sent_up_to_ = sequence;
    if (outstanding() >= client_.terms.send_window) has_more_repeats_ = true;
  }
  SendAck(client_.connection, client_.terms.version, PacketType::kPubrel, packet_id);
}

void DeliveryWindow::OnAck(const mqtt::Ack& ack) {
  const std::optional<std::uint64_t> sequence = inflight_.Find(ack.packet_id);
  if (!sequence) return OnUnknownAck(ack);
  const Awaits awaits = inflight_.StateOf(*sequence);
  // A PUBREC may be repeated.
  const bool matches = ack.type == PacketType::kPuback   ? awaits == Awaits::kAwaitsPuback
                       : ack.type == PacketType::kPubrec ? awaits != Awaits::kAwaitsPuback
                                                         : awaits == Awaits::kAwaitsPubcomp;
  if (!matches) {
    return client_.ending().BreakOff(
        {Reason::kProtocolError, "the acknowledgement does not match the QoS of the delivery"});
  }
  // A PUBREC that refuses the message ends the exchange (section 4.3.3).
  if (ack.type == PacketType::kPubrec && !mqtt::IsError(ack.reason)) {
    return OnPubrec(*sequence, ack.packet_id);
  }
  Finish(*sequence, ack.reason);
}

// It is for a record, late, or repeated.
void DeliveryWindow::OnUnknownAck(const mqtt::Ack& ack) {
  StreamSubscriptions* const streams = client_.outbound.streams();
  if (ack.type == PacketType::kPuback && streams != nullptr) streams->TakePuback(ack);
  // The last connection's window may have been larger. After a PUBREL, the client would take the
  // repeat that is still to come for a new message.
  if (ack.type == PacketType::kPubrec && !mqtt::IsError(ack.reason) && !has_more_repeats_) {
    SendAck(client_.connection, client_.terms.version, PacketType::kPubrel, ack.packet_id,
            Reason::kPacketIdentifierNotFound);
  }
}

void DeliveryWindow::OnPubrec(std::uint64_t sequence, mqtt::PacketId packet_id) {
  const bool is_first = inflight_.StateOf(sequence) == Awaits::kAwaitsPubrec;
  progress_ms_ = client_.sessions.now_ms();
  inflight_.Received(sequence);
  // PUBREL goes out when the store has recorded this [MQTT-4.3.3-4].
  if (is_first && client_.is_durable) {
    return client_.sessions.store().Received(client_.handle(), sequence);
  }
  size_.OnReceived(sequence, progress_ms_);
  ForgetOwed(sequence);
  SendAck(client_.connection, client_.terms.version, PacketType::kPubrel, packet_id);
}

void DeliveryWindow::Finish(std::uint64_t sequence, Reason reason) {
  Sessions& sessions = client_.sessions;
  if (Tracer& tracer = sessions.recorder().tracer(); tracer.on()) [[unlikely]] {
    tracer.TellAnswer(TraceStep::kAcknowledged, client_.handle(), inflight_.PacketId(sequence),
                      mqtt::Name(reason));
  }
  inflight_.Finish(sequence);
  sessions.counters().inflight.Add(-1);
  progress_ms_ = sessions.now_ms();
  if (const std::uint64_t due_ms = GetSkippedDeadlineMs(); due_ms != UINT64_MAX) [[unlikely]]
    client_.deadlines.WakeBy(due_ms);
  if (client_.is_durable) {
    // With large messages the store uses no more than max_inflight of a wider window.
    const std::uint32_t usable =
        std::min<std::uint32_t>(client_.terms.send_window, sessions.settings().max_inflight) * 3 /
        4;
    sessions.store().FinishedWithSlack(client_.handle(), sequence,
                                       usable - std::min(usable, in_flight()));
  } else {
    size_.OnFinished(sequence, progress_ms_);
    ForgetOwed(sequence);
  }
  client_.outbound.OnFinished();
}

// A bridge passes its packet identifiers on to the remote broker, and reconnects instead.
std::uint64_t DeliveryWindow::GetSkippedDeadlineMs() const noexcept {
  if (!inflight_.IsOldestSkipped() || client_.is_own_bridge) return UINT64_MAX;
  return progress_ms_ + kSkippedGraceMs;
}

void DeliveryWindow::DropSkipped() {
  while (inflight_.IsOldestSkipped()) {
    client_.outbound.Drop(DropReason::kUnacknowledged, {});
    Finish(inflight_.oldest(), Reason::kUnspecifiedError);
  }
}

// Entries are erased in bulk, so that an acknowledgement does not move the whole window.
void DeliveryWindow::ForgetOwed(std::uint64_t sequence) {
  constexpr std::size_t kKeptOwedMax = 256;
  constexpr std::ptrdiff_t kAhead = 6;
  if (owed_.empty()) return;
  const std::uint64_t later = owed_.back().sequence - sequence;  // if there are no gaps
  auto at = owed_.end() - 1 - static_cast<std::ptrdiff_t>(later < owed_.size() ? later : 0);
  if (at->sequence != sequence) at = std::ranges::lower_bound(owed_, sequence, {}, &Owed::sequence);
  if (owed_.end() - at > kAhead) at[kAhead].message.PrefetchRelease();
  if (owed_.end() - at > 3 * kAhead) Prefetch(&at[3 * kAhead], sizeof(Owed));
  if (at != owed_.end() && at->sequence == sequence) at->message = {};
  if (owed_.size() <= std::size_t{2} * in_flight()) return;
  std::erase_if(owed_, [](const Owed& each) { return !each.message; });
  if (owed_.empty() && owed_.capacity() > kKeptOwedMax) owed_.shrink_to_fit();
}

void DeliveryWindow::PassOnOwed() {
  Fanout& fanout = client_.sessions.fanout();
  for (const Owed& each : std::exchange(owed_, {})) {
    if (each.message) fanout.PickAgain(each.message, each.group, each.expires_at_ms);
  }
}

std::uint64_t DeliveryWindow::EstimateMemory() const {
  return SumSamples(owed_, client_.sessions.now_ms(), [](const Owed& each) {
    return each.message ? each.message.EstimateMemory() : 0;
  });
}

}  // namespace tern::session
