#include "broker/store/forward/event_codec.h"

#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "broker/store/forward/field_codec.h"
#include "broker/streams/fields.h"

namespace tern::replica {
namespace {

// The event with kind n is at position n - 1 (FORMAT.md). Add new ones at the end.
using EventsByKind =
    std::tuple<event::Claimed, event::TakenOver, event::Ended, event::Subscribed,
               event::Unsubscribed, event::Published, event::RetainedSet, event::Qos2Released,
               event::Delivery, event::Release, event::RetainedPage, event::RetainedStored,
               event::RetainedFloor, event::Picks, event::Appended, event::StreamReply>;

template <typename Body, std::size_t Position = 0>
constexpr std::uint8_t GetKind() {
  if constexpr (std::is_same_v<Body, std::tuple_element_t<Position, EventsByKind>>) {
    return Position + 1;
  } else {
    return GetKind<Body, Position + 1>();
  }
}

using StreamSubscriptions = std::vector<session::StreamSubscription>;

void VisitStreams(FieldEncoder& out, const std::shared_ptr<const StreamSubscriptions>& list) {
  out.List(*list, 11, [&out](const session::StreamSubscription& each) {
    out(each.text, PackOptions(each.options), each.options.identifier);
    streams::PutField(out.writer(), each.position);
  });
}

void VisitStreams(FieldDecoder& in, std::shared_ptr<const StreamSubscriptions>& list) {
  StreamSubscriptions decoded;
  in.List(decoded, 11, [&in](session::StreamSubscription& each) {
    in(each.text);
    UnpackOptions(in, in.Get<std::uint8_t>(), each.options);
    streams::GetFields(in, each.options.identifier, each.position);
  });
  list = std::make_shared<const StreamSubscriptions>(std::move(decoded));
}

void VisitFields(auto& io, MaybeConst<event::Claimed> auto& e) {
  auto& answer = e.answer;
  bool has_unreleased = !answer.unreleased.empty();
  bool has_filters = !answer.filters.empty();
  bool runs_elsewhere = answer.runner_definition.has_value();
  bool has_streams = answer.streams != nullptr;
  bool needs_room = answer.needs_connection || answer.needs_session;
  io.Flags(answer.session_present, answer.durable, has_unreleased, has_filters, runs_elsewhere,
           answer.belongs_to_other_user, has_streams, needs_room);
  if (needs_room) io.Flags(answer.needs_connection, answer.needs_session);
  io.Demand(needs_room == (answer.needs_connection || answer.needs_session));
  if (has_unreleased) io.List(answer.unreleased, 2, [&io](auto& packet_id) { io(packet_id); });
  if (has_filters) io.List(answer.filters, 2 + 1, [&io](auto& each) { io(each.text, each.qos); });
  io.Demand(has_unreleased != answer.unreleased.empty() && has_filters != answer.filters.empty());
  if (runs_elsewhere) io(io.Value(answer.runner_definition));
  if (has_streams) VisitStreams(io, answer.streams);
}

void VisitFields(auto& /*io*/, MaybeConst<event::TakenOver> auto& /*e*/) {}

void VisitFields(auto& /*io*/, MaybeConst<event::Ended> auto& /*e*/) {}

void VisitFields(auto& io, MaybeConst<event::Subscribed> auto& e) {
  io.List(e.codes, 1, [&io](auto& code) { io(code); });
}

void VisitFields(auto& io, MaybeConst<event::Unsubscribed> auto& e) {
  io.List(e.codes, 1, [&io](auto& code) { io(code); });
}

void VisitFields(auto& io, MaybeConst<event::Published> auto& e) {
  io(e.ticket);
  io.Flags(e.matched);
}

void VisitFields(auto& io, MaybeConst<event::RetainedSet> auto& e) {
  io(e.ticket, e.reason);
}

void VisitFields(auto& io, MaybeConst<event::Qos2Released> auto& e) {
  io(e.packet_id, e.reason);
}

void VisitFields(auto& io, MaybeConst<event::Release> auto& e) {
  io(e.sequence);
}

void VisitFields(auto& io, MaybeConst<event::RetainedPage> auto& e) {
  bool has_next = e.next.has_value();
  std::string no_cursor;
  io(e.scan);
  io.Flags(has_next);
  io.Bytes(has_next ? io.Value(e.next) : no_cursor);
  io.List(e.messages, 15, [&io](auto& message) { io(message); });
}

void VisitFields(auto& io, MaybeConst<event::RetainedStored> auto& e) {
  io(e.ticket, e.version);
}

void VisitFields(auto& io, MaybeConst<event::RetainedFloor> auto& e) {
  io(e.ticket, e.floor);
}

void VisitFields(auto& io, MaybeConst<event::Picks> auto& e) {
  io(e.ticket);
  io.List(e.picks, 8 + 2, [&io](auto& pick) {
    io(pick.item, pick.group);
    io.Demand(pick.group.contains('/'));
  });
}

void VisitFields(auto& io, MaybeConst<event::Appended> auto& e) {
  io(e.ticket);
}

void VisitFields(FieldEncoder& out, const event::StreamReply& e) {
  streams::WriteReply(out.writer(), *e.reply);
}

void VisitFields(FieldDecoder& in, event::StreamReply& e) {
  e.reply = std::make_shared<const streams::Reply>(streams::ReadReply(in));
}

// Only a delivery refers to the message of the one before.
void VisitBody(auto& io, auto& body, session::MessageRef& /*last_message*/) {
  VisitFields(io, body);
}

void VisitBody(FieldEncoder& out, const event::Delivery& e, session::MessageRef& last_message) {
  const session::Delivery& delivery = e.delivery;
  const bool is_same = last_message && last_message.get() == delivery.message.get();
  out(delivery.sequence);
  out.Flags(delivery.qos == mqtt::QoS::k1, delivery.qos == mqtt::QoS::k2, delivery.duplicate,
            delivery.retain, is_same);
  out(delivery.expiry_s);
  out.List(e.subscription_identifiers, 4, [&out](std::uint32_t identifier) { out(identifier); });
  if (is_same) return;
  out(delivery.message);
  last_message = delivery.message;
}

void VisitBody(FieldDecoder& in, event::Delivery& e, session::MessageRef& last_message) {
  session::Delivery& delivery = e.delivery;
  bool is_qos1 = false;
  bool is_qos2 = false;
  bool is_same = false;
  in(delivery.sequence);
  in.Flags(is_qos1, is_qos2, delivery.duplicate, delivery.retain, is_same);
  in.Demand(!is_qos1 || !is_qos2);
  if (is_qos1) delivery.qos = mqtt::QoS::k1;
  if (is_qos2) delivery.qos = mqtt::QoS::k2;
  in(delivery.expiry_s);
  in.List(e.subscription_identifiers, 4, [&in](std::uint32_t& identifier) { in(identifier); });
  if (!is_same) in(last_message);
  in.Demand(static_cast<bool>(last_message));
  delivery.message = last_message;
}

template <typename... Bodies>
void DecodeBody(FieldDecoder& in, std::uint8_t kind, std::variant<Bodies...>& body,
                session::MessageRef& last_message) {
  const auto decode = [&]<typename Body>(std::type_identity<Body> /*type*/) {
    if (kind != GetKind<Body>()) return false;
    VisitBody(in, body.template emplace<Body>(), last_message);
    return true;
  };
  in.Demand((decode(std::type_identity<Bodies>()) || ...));
}

}  // namespace

void EncodeEvent(const Event& event, session::MessageRef& last_message, OperationWriter& out) {
  FieldEncoder encoder(out);
  const auto encode = [&]<typename Body>(const Body& body) {
    encoder(GetKind<Body>(), event.connection);
    VisitBody(encoder, body, last_message);
  };
  std::visit(encode, event.body);
}

bool ReadEvents(std::span<const std::uint8_t> bytes, EventSink& events, BodyReceiver* bodies) {
  FieldDecoder in(bytes, bodies);
  session::MessageRef last_message;
  while (in.ok() && in.left() > 0) {
    const auto kind = in.Get<std::uint8_t>();
    if (bodies != nullptr && bodies->ReadOperation(kind, in)) continue;
    Event event;
    in(event.connection);
    DecodeBody(in, kind, event.body, last_message);
    if (in.ok()) events.Submit(std::move(event));
  }
  return in.Complete();
}

}  // namespace tern::replica
