#include "broker/store/forward/event_codec.h"

#include <optional>
#include <string>

#include "broker/store/body/wire_fields.h"
#include "broker/store/state/floor_fields.h"
#include "broker/store/state/message_fields.h"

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
  kPicks = 14,
};

constexpr std::uint8_t kPresent = 1;
constexpr std::uint8_t kDurable = 2;
constexpr std::uint8_t kUnreleased = 4;
constexpr std::uint8_t kFilters = 8;
constexpr std::uint8_t kRunsElsewhere = 16;
constexpr std::uint8_t kOtherUser = 32;
constexpr std::uint8_t kMatched = 1;
constexpr std::uint8_t kMore = 1;
constexpr std::uint8_t kQosMask = 3;
constexpr std::uint8_t kRepeated = 4;
constexpr std::uint8_t kRetainFlag = 8;
constexpr std::uint8_t kSameMessage = 16;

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
  in.Demand(flags < 2 * kOtherUser);
  session::ClaimAnswer answer{(flags & kPresent) != 0, (flags & kDurable) != 0};
  answer.belongs_to_other_user = (flags & kOtherUser) != 0;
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
  EventReader(std::span<const std::uint8_t> bytes, EventSink& events, BodyReceiver* bodies)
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
      case EventKind::kPicks:
        return ReadPicks(connection);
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

  void ReadPicks(net::ConnectionHandle connection) {
    event::Picks event{in_.Get<std::uint64_t>(), {}};
    event.picks.resize(in_.GetCount(8 + 2));
    for (TakenPick& pick : event.picks) {
      pick.item = in_.Get<std::uint64_t>();
      pick.group = in_.GetText();
      in_.Demand(pick.group.find('/') != std::string::npos);
    }
    if (in_.ok()) events_.Submit({connection, std::move(event)});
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
  EventSink& events_;
  BodyReceiver* const bodies_;
  session::MessageRef last_;
};

struct EventEncoder {
  void operator()(const event::Claimed& e) const {
    const session::ClaimAnswer& answer = e.answer;
    WriteHeader(EventKind::kClaimed);
    out.Put(static_cast<std::uint8_t>(
        (answer.session_present ? kPresent : 0U) | (answer.durable ? kDurable : 0U) |
        (answer.unreleased.empty() ? 0U : kUnreleased) | (answer.filters.empty() ? 0U : kFilters) |
        (answer.runner_definition ? kRunsElsewhere : 0U) |
        (answer.belongs_to_other_user ? kOtherUser : 0U)));
    if (!answer.unreleased.empty()) {
      out.Put(static_cast<std::uint32_t>(answer.unreleased.size()));
      for (const std::uint16_t packet_id : answer.unreleased) out.Put(packet_id);
    }
    if (!answer.filters.empty()) {
      out.Put(static_cast<std::uint32_t>(answer.filters.size()));
      for (const session::ClaimAnswer::Filter& filter : answer.filters) {
        out.PutText(filter.text);
        out.Put(static_cast<std::uint8_t>(filter.qos));
      }
    }
    if (answer.runner_definition) out.Put(*answer.runner_definition);
  }

  void operator()(const event::TakenOver& /*e*/) const { WriteHeader(EventKind::kTakenOver); }

  void operator()(const event::Ended& /*e*/) const { WriteHeader(EventKind::kEnded); }

  void operator()(const event::Subscribed& e) const {
    WriteHeader(EventKind::kSubscribed);
    WriteCodes(out, e.codes);
  }

  void operator()(const event::Unsubscribed& e) const {
    WriteHeader(EventKind::kUnsubscribed);
    WriteCodes(out, e.codes);
  }

  void operator()(const event::Published& e) const {
    WriteHeader(EventKind::kPublished);
    out.Put(e.ticket);
    out.Put(static_cast<std::uint8_t>(e.matched ? kMatched : 0U));
  }

  void operator()(const event::RetainedSet& e) const {
    WriteHeader(EventKind::kRetainedSet);
    out.Put(e.ticket);
    out.Put(static_cast<std::uint8_t>(e.reason));
  }

  void operator()(const event::RetainedStored& e) const {
    WriteHeader(EventKind::kRetainedStored);
    out.Put(e.ticket);
    WriteVersion(out, e.version);
  }

  void operator()(const event::RetainedFloor& e) const {
    WriteHeader(EventKind::kRetainedFloor);
    out.Put(e.ticket);
    WriteFloor(out, e.floor);
  }

  void operator()(const event::Picks& e) const {
    WriteHeader(EventKind::kPicks);
    out.Put(e.ticket);
    out.Put(static_cast<std::uint32_t>(e.picks.size()));
    for (const TakenPick& pick : e.picks) {
      out.Put(pick.item);
      out.PutText(pick.group);
    }
  }

  void operator()(const event::Qos2Released& e) const {
    WriteHeader(EventKind::kQos2Released);
    out.Put(e.packet_id);
    out.Put(static_cast<std::uint8_t>(e.reason));
  }

  void operator()(const event::Delivery& e) const {
    const session::Delivery& delivery = e.delivery;
    const bool same = last_message && last_message.get() == delivery.message.get();
    WriteHeader(EventKind::kDelivery);
    out.Put(delivery.sequence);
    out.Put(static_cast<std::uint8_t>(
        static_cast<unsigned>(delivery.qos) | (delivery.duplicate ? kRepeated : 0U) |
        (delivery.retain ? kRetainFlag : 0U) | (same ? kSameMessage : 0U)));
    out.Put(delivery.expiry_s);
    out.Put(static_cast<std::uint32_t>(e.subscription_identifiers.size()));
    for (const std::uint32_t identifier : e.subscription_identifiers) out.Put(identifier);
    if (same) return;
    out.PutMessage(delivery.message->view(), delivery.message->shared_payload());
    last_message = delivery.message;
  }

  void operator()(const event::Release& e) const {
    WriteHeader(EventKind::kRelease);
    out.Put(e.sequence);
  }

  void operator()(const event::RetainedPage& e) const {
    WriteHeader(EventKind::kRetainedPage);
    out.Put(e.scan);
    out.Put(static_cast<std::uint8_t>(e.next ? kMore : 0U));
    out.PutBytes(AsBytes(e.next.value_or("")));
    out.Put(static_cast<std::uint32_t>(e.messages.size()));
    for (const session::MessageRef& message : e.messages) {
      out.PutMessage(message->view(), message->shared_payload());
    }
  }

  void WriteHeader(EventKind kind) const {
    out.Put(static_cast<std::uint8_t>(kind));
    out.Put(connection.raw());
  }

  net::ConnectionHandle connection;
  session::MessageRef& last_message;
  OperationWriter& out;
};

}  // namespace

void EncodeEvent(const Event& event, session::MessageRef& last_message, OperationWriter& out) {
  std::visit(EventEncoder{event.connection, last_message, out}, event.body);
}

bool ReadEvents(std::span<const std::uint8_t> bytes, EventSink& events, BodyReceiver* bodies) {
  return EventReader(bytes, events, bodies).Read();
}

}  // namespace tern::replica
