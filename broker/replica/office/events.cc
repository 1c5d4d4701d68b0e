#include "broker/replica/office/events.h"

#include <optional>
#include <string>

#include "broker/replica/office/wire_fields.h"
#include "broker/replica/shard/floor_fields.h"
#include "broker/replica/shard/message_fields.h"

namespace tern::replica {
namespace {

enum class EventKind : std::uint8_t {
  kClaimed = 1,
  kTakenOver = 2,
  kEnded = 3,
  kSubscribed = 4,
  kUnsubscribed = 5,
  kPublished = 6,
  kRetainedSet = 7,
  kQos2Released = 8,
  kDelivery = 9,
  kRelease = 10,
  kRetainedPage = 11,
  kRetainedStored = 12,
  kRetainedFloor = 13,
};

constexpr std::uint8_t kPresent = 1;
constexpr std::uint8_t kDurable = 2;
constexpr std::uint8_t kUnreleased = 4;
constexpr std::uint8_t kFilters = 8;
constexpr std::uint8_t kRunsElsewhere = 16;
constexpr std::uint8_t kMatched = 1;
constexpr std::uint8_t kMore = 1;
constexpr std::uint8_t kQosMask = 3;
constexpr std::uint8_t kRepeated = 4;
constexpr std::uint8_t kRetainFlag = 8;
constexpr std::uint8_t kSameMessage = 16;

void Begin(FieldWriter& out, EventKind kind, net::ConnectionHandle connection) {
  out.Put(static_cast<std::uint8_t>(kind));
  out.Put(connection.raw());
}

void WriteCodes(FieldWriter& out, std::span<const mqtt::Reason> codes) {
  out.Put(static_cast<std::uint32_t>(codes.size()));
  for (const mqtt::Reason code : codes) out.Put(static_cast<std::uint8_t>(code));
}

std::vector<mqtt::Reason> ReadCodes(FieldReader& in) {
  std::vector<mqtt::Reason> codes(in.GetCount(1));
  for (mqtt::Reason& code : codes) code = static_cast<mqtt::Reason>(in.Get<std::uint8_t>());
  return codes;
}

session::MessageRef ReadMessage(FieldReader& in, BodyReceiver* bodies) {
  mqtt::MessageView message;
  const SharedBytes payload = DecodeMessage(in, bodies, message);
  return in.ok() ? session::MessageRef(message, payload) : session::MessageRef();
}

session::ClaimAnswer ReadClaimAnswer(FieldReader& in) {
  const auto flags = in.Get<std::uint8_t>();
  in.Demand((flags & ~(kPresent | kDurable | kUnreleased | kFilters | kRunsElsewhere)) == 0);
  session::ClaimAnswer answer{(flags & kPresent) != 0, (flags & kDurable) != 0};
  if ((flags & kUnreleased) != 0) {
    answer.unreleased.resize(in.GetCount(sizeof(std::uint16_t)));
    in.Demand(!answer.unreleased.empty());
    for (std::uint16_t& packet_id : answer.unreleased) packet_id = in.Get<std::uint16_t>();
  }
  if ((flags & kFilters) != 0) {
    answer.filters.resize(in.GetCount(2 + 1));
    in.Demand(!answer.filters.empty());
    for (session::ClaimAnswer::Filter& filter : answer.filters) {
      filter.text = in.GetText();
      const auto qos = in.Get<std::uint8_t>();
      in.Demand(qos <= 2);
      filter.qos = static_cast<mqtt::QoS>(qos);
    }
  }
  if ((flags & kRunsElsewhere) != 0) answer.runner_definition = in.Get<std::uint64_t>();
  return answer;
}

class EventReader {
 public:
  EventReader(std::span<const std::uint8_t> bytes, session::StoreEvents& events,
              BodyReceiver* bodies)
      : in_(bytes), events_(events), bodies_(bodies) {}

  bool Read() {
    while (in_.ok() && in_.left() > 0) ReadOne();
    return in_.Complete();
  }

 private:
  void ReadOne() {
    const auto raw_kind = in_.Get<std::uint8_t>();
    if (bodies_ != nullptr && bodies_->ReadOperation(raw_kind, in_)) return;
    const auto kind = static_cast<EventKind>(raw_kind);
    const auto connection = ReadConnection(in_);
    switch (kind) {
      case EventKind::kClaimed: {
        const session::ClaimAnswer answer = ReadClaimAnswer(in_);
        if (in_.ok()) events_.OnClaimed(connection, answer);
        return;
      }
      case EventKind::kTakenOver:
        if (in_.ok()) events_.OnTakenOver(connection);
        return;
      case EventKind::kEnded:
        if (in_.ok()) events_.OnEnded(connection);
        return;
      case EventKind::kSubscribed: {
        const auto codes = ReadCodes(in_);
        if (in_.ok()) events_.OnSubscribed(connection, codes);
        return;
      }
      case EventKind::kUnsubscribed: {
        const auto codes = ReadCodes(in_);
        if (in_.ok()) events_.OnUnsubscribed(connection, codes);
        return;
      }
      case EventKind::kPublished: {
        const auto number = in_.Get<std::uint64_t>();
        const auto flags = in_.Get<std::uint8_t>();
        in_.Demand(flags <= kMatched);
        if (in_.ok()) events_.OnPublished({connection, number}, flags != 0);
        return;
      }
      case EventKind::kRetainedSet: {
        const auto number = in_.Get<std::uint64_t>();
        const auto reason = static_cast<mqtt::Reason>(in_.Get<std::uint8_t>());
        if (in_.ok()) events_.OnRetainedSet({connection, number}, reason);
        return;
      }
      case EventKind::kRetainedStored: {
        const auto number = in_.Get<std::uint64_t>();
        const session::RetainedVersion version = ReadVersion(in_);
        if (in_.ok()) events_.OnRetainedStored({connection, number}, version);
        return;
      }
      case EventKind::kRetainedFloor: {
        const auto number = in_.Get<std::uint64_t>();
        const session::RetainedFloor floor = ReadFloor(in_);
        if (in_.ok()) events_.OnRetainedFloor({connection, number}, floor);
        return;
      }
      case EventKind::kQos2Released: {
        const auto packet_id = in_.Get<std::uint16_t>();
        const auto reason = static_cast<mqtt::Reason>(in_.Get<std::uint8_t>());
        if (in_.ok()) events_.OnQos2Released(connection, packet_id, reason);
        return;
      }
      case EventKind::kDelivery:
        return ReadDelivery(connection);
      case EventKind::kRelease: {
        const auto sequence = in_.Get<std::uint64_t>();
        if (in_.ok()) events_.OnRelease(connection, sequence);
        return;
      }
      case EventKind::kRetainedPage:
        return ReadPage(connection);
    }
    in_.Demand(false);
  }

  void ReadDelivery(net::ConnectionHandle connection) {
    session::Delivery delivery;
    delivery.sequence = in_.Get<std::uint64_t>();
    const auto flags = in_.Get<std::uint8_t>();
    in_.Demand(flags <= (kQosMask | kRepeated | kRetainFlag | kSameMessage) &&
               (flags & kQosMask) <= 2);
    delivery.qos = static_cast<mqtt::QoS>(flags & kQosMask);
    delivery.duplicate = (flags & kRepeated) != 0;
    delivery.retain = (flags & kRetainFlag) != 0;
    delivery.expiry_s = in_.Get<std::uint32_t>();
    std::vector<std::uint32_t> identifiers(in_.GetCount(4));
    for (std::uint32_t& identifier : identifiers) identifier = in_.Get<std::uint32_t>();
    delivery.subscription_identifiers = identifiers;
    if ((flags & kSameMessage) == 0) last_ = ReadMessage(in_, bodies_);
    in_.Demand(static_cast<bool>(last_));
    if (!in_.ok()) return;
    delivery.message = last_;
    events_.OnDelivery(connection, delivery);
  }

  void ReadPage(net::ConnectionHandle connection) {
    const auto scan = in_.Get<std::uint32_t>();
    const auto flags = in_.Get<std::uint8_t>();
    in_.Demand(flags <= kMore);
    const std::string cursor(AsText(in_.GetBytes()));
    std::vector<session::MessageRef> messages(in_.GetCount(15));
    for (session::MessageRef& message : messages) message = ReadMessage(in_, bodies_);
    if (!in_.ok()) return;
    const auto next = flags != 0 ? std::optional(cursor) : std::nullopt;
    events_.OnRetainedPage(connection, scan, messages, next);
  }

  FieldReader in_;
  session::StoreEvents& events_;
  BodyReceiver* const bodies_;
  session::MessageRef last_;
};

}  // namespace

void EventWriter::OnClaimed(net::ConnectionHandle connection, const session::ClaimAnswer& answer) {
  Begin(out_, EventKind::kClaimed, connection);
  out_.Put(static_cast<std::uint8_t>(
      (answer.session_present ? kPresent : 0U) | (answer.durable ? kDurable : 0U) |
      (answer.unreleased.empty() ? 0U : kUnreleased) | (answer.filters.empty() ? 0U : kFilters) |
      (answer.runner_definition ? kRunsElsewhere : 0U)));
  if (!answer.unreleased.empty()) {
    out_.Put(static_cast<std::uint32_t>(answer.unreleased.size()));
    for (const std::uint16_t packet_id : answer.unreleased) out_.Put(packet_id);
  }
  if (!answer.filters.empty()) {
    out_.Put(static_cast<std::uint32_t>(answer.filters.size()));
    for (const session::ClaimAnswer::Filter& filter : answer.filters) {
      out_.PutText(filter.text);
      out_.Put(static_cast<std::uint8_t>(filter.qos));
    }
  }
  if (answer.runner_definition) out_.Put(*answer.runner_definition);
}

void EventWriter::OnTakenOver(net::ConnectionHandle connection) {
  Begin(out_, EventKind::kTakenOver, connection);
}

void EventWriter::OnEnded(net::ConnectionHandle connection) {
  Begin(out_, EventKind::kEnded, connection);
}

void EventWriter::OnSubscribed(net::ConnectionHandle connection,
                               std::span<const mqtt::Reason> codes) {
  Begin(out_, EventKind::kSubscribed, connection);
  WriteCodes(out_, codes);
}

void EventWriter::OnUnsubscribed(net::ConnectionHandle connection,
                                 std::span<const mqtt::Reason> codes) {
  Begin(out_, EventKind::kUnsubscribed, connection);
  WriteCodes(out_, codes);
}

void EventWriter::OnPublished(session::Ticket ticket, bool matched) {
  Begin(out_, EventKind::kPublished, ticket.connection);
  out_.Put(ticket.number);
  out_.Put(static_cast<std::uint8_t>(matched ? kMatched : 0U));
}

void EventWriter::OnRetainedSet(session::Ticket ticket, mqtt::Reason reason) {
  Begin(out_, EventKind::kRetainedSet, ticket.connection);
  out_.Put(ticket.number);
  out_.Put(static_cast<std::uint8_t>(reason));
}

void EventWriter::OnRetainedStored(session::Ticket ticket,
                                   const session::RetainedVersion& version) {
  Begin(out_, EventKind::kRetainedStored, ticket.connection);
  out_.Put(ticket.number);
  WriteVersion(out_, version);
}

void EventWriter::OnRetainedFloor(session::Ticket ticket, const session::RetainedFloor& floor) {
  Begin(out_, EventKind::kRetainedFloor, ticket.connection);
  out_.Put(ticket.number);
  WriteFloor(out_, floor);
}

void EventWriter::OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                                 mqtt::Reason reason) {
  Begin(out_, EventKind::kQos2Released, connection);
  out_.Put(packet_id);
  out_.Put(static_cast<std::uint8_t>(reason));
}

void EventWriter::OnDelivery(net::ConnectionHandle connection, const session::Delivery& delivery) {
  const bool same = last_ && last_.get() == delivery.message.get();
  Begin(out_, EventKind::kDelivery, connection);
  out_.Put(delivery.sequence);
  out_.Put(static_cast<std::uint8_t>(
      static_cast<unsigned>(delivery.qos) | (delivery.duplicate ? kRepeated : 0U) |
      (delivery.retain ? kRetainFlag : 0U) | (same ? kSameMessage : 0U)));
  out_.Put(delivery.expiry_s);
  out_.Put(static_cast<std::uint32_t>(delivery.subscription_identifiers.size()));
  for (const std::uint32_t identifier : delivery.subscription_identifiers) out_.Put(identifier);
  if (same) return;
  out_.PutMessage(delivery.message->view(), delivery.message->shared_payload());
  last_ = delivery.message;
}

void EventWriter::OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) {
  Begin(out_, EventKind::kRelease, connection);
  out_.Put(sequence);
}

void EventWriter::OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                                 std::span<const session::MessageRef> messages,
                                 const std::optional<std::string>& next) {
  Begin(out_, EventKind::kRetainedPage, connection);
  out_.Put(scan);
  out_.Put(static_cast<std::uint8_t>(next ? kMore : 0U));
  out_.PutBytes(AsBytes(next.value_or("")));
  out_.Put(static_cast<std::uint32_t>(messages.size()));
  for (const session::MessageRef& message : messages) {
    out_.PutMessage(message->view(), message->shared_payload());
  }
}

bool ReadEvents(std::span<const std::uint8_t> bytes, session::StoreEvents& events,
                BodyReceiver* bodies) {
  return EventReader(bytes, events, bodies).Read();
}

}  // namespace tern::replica
