#include "broker/store/forward/request_codec.h"

#include <utility>

#include "broker/store/forward/field_codec.h"
#include "broker/store/leader/subscriber_lists.h"
#include "broker/store/retained/floor_selection.h"
#include "broker/store/state/bridge_record.h"
#include "broker/store/state/floor_fields.h"
#include "broker/store/state/message_fields.h"
#include "broker/store/state/presence_event.h"
#include "broker/store/state/will_owner.h"

namespace tern::replica {
namespace {

enum class RequestKind : std::uint8_t {
  kClaim = 1,
  kEnd = 2,
  kSubscribe = 3,
  kUnsubscribe = 4,
  kPublish = 5,
  kReceiveQos2 = 6,
  kReleaseQos2 = 7,
  kFinished = 8,
  kReceived = 9,
  kRetain = 10,
  kScan = 11,
  kResume = 12,
  kResumed = 13,
  kNumberedPublish = 14,
  kNumberedRetain = 15,
  // In the name of a store.
  kStorePublish = 16,
  kStoreRetain = 17,
  kReadFloor = 18,
  kSubscribeWithFloor = 19,
  kReadPicks = 20,
  kAppend = 21,
  kStreamCall = 22,
  kSubscribeWithRoom = 23,
  kScanWithFloor = 24,
};

// The number and the ticket that a message comes with.
enum class Form : std::uint8_t { kPlain, kNumbered, kOfStore };

Form FormOf(const session::Ticket& ticket, RequestNumber number) {
  if (ticket.number != 0 && ticket.connection == StoreOf(NodeOf(ticket.connection))) {
    return Form::kOfStore;
  }
  return number.number == 0 ? Form::kPlain : Form::kNumbered;
}

void VisitNumberAndTicket(auto& io, Form form, auto& number, auto& ticket) {
  if (form == Form::kOfStore) io(number.source);
  if (form != Form::kPlain) io(number.number, number.oldest);
  io(ticket);
  io.Demand(form == Form::kPlain ||
            (number.oldest != 0 && number.oldest <= number.number && ticket.number != 0));
}

void VisitGroups(auto& io, auto& groups) {
  io.List(groups, 2, [&io](auto& group) {
    io(group);
    io.Demand(group.contains('/'));
  });
}

// ---- Requests with one field list for both directions -----------------------------------------

void VisitFields(auto& io, MaybeConst<request::End> auto& r) {
  bool has_expiry = r.end.expiry_s.has_value();
  bool has_reason = r.end.reason != session::DisconnectReason::kUnknown;
  std::uint32_t no_expiry = 0;
  io.Kind(RequestKind::kEnd);
  io(r.end.connection);
  io.Flags(r.end.publish_will, has_expiry, has_reason);
  io(has_expiry ? io.Value(r.end.expiry_s) : no_expiry, r.end.sent_up_to);
  if (has_reason) io(r.end.reason);
}

void VisitFields(auto& io, MaybeConst<request::Unsubscribe> auto& r) {
  io.Kind(RequestKind::kUnsubscribe);
  io(r.connection);
  io.List(r.filters, 2, [&io](auto& filter) { io(filter); });
}

void VisitFields(auto& io, MaybeConst<request::ReleaseQos2> auto& r) {
  io.Kind(RequestKind::kReleaseQos2);
  io(r.connection, r.packet_id);
}

void VisitFields(auto& io, MaybeConst<request::Finished> auto& r) {
  io.Kind(RequestKind::kFinished);
  io(r.connection, r.sequence);
}

void VisitFields(auto& io, MaybeConst<request::Received> auto& r) {
  io.Kind(RequestKind::kReceived);
  io(r.connection, r.sequence);
}

void VisitFields(auto& io, MaybeConst<request::ScanRetained> auto& r, bool has_floor) {
  io.Kind(has_floor ? RequestKind::kScanWithFloor : RequestKind::kScan);
  io(r.connection, r.scan, r.count, r.filter);
  io.Bytes(r.cursor);
  if (has_floor) io(r.floor);
  io.Demand(r.count != 0 && !r.filter.empty() && r.floor.empty() != has_floor);
}

void VisitFields(FieldEncoder& out, const request::ScanRetained& r) {
  VisitFields(out, r, !r.floor.empty());
}

// The filters only choose the shards that are asked.
void VisitFields(auto& io, MaybeConst<request::ReadRetainedFloor> auto& r) {
  io.Kind(RequestKind::kReadFloor);
  io(r.ticket);
  io.Demand(r.ticket.number != 0);
}

void VisitFields(auto& io, MaybeConst<request::Resume> auto& r) {
  bool has_user = r.user != 0;
  io.Kind(RequestKind::kResume);
  io(r.connection, r.client_id);
  io.Demand(!r.client_id.empty());
  io.Flags(r.durable, has_user);
  if (has_user) io(r.user);
  io(r.window, r.sent_up_to);
  std::uint64_t before = 0;
  io.List(r.unfinished, 8 + 1, [&](auto& unfinished) {
    io(unfinished.sequence);
    io.Flags(unfinished.received);
    io.Demand(unfinished.sequence > before && unfinished.sequence <= r.sent_up_to);
    before = unfinished.sequence;
  });
}

void VisitFields(auto& io, MaybeConst<request::Resumed> auto& r) {
  io.Kind(RequestKind::kResumed);
  io(r.node);
  io.Demand(r.node.raw() < kNodesMax);
}

void VisitFields(auto& io, MaybeConst<request::Append> auto& r) {
  io.Kind(RequestKind::kAppend);
  io(r.number.source, r.number.number, r.number.oldest, r.ticket);
  io.Demand(r.number.oldest <= r.number.number && (r.number.oldest == 0) == (r.number.number == 0));
  io.List(r.targets, 8 + 4, [&io](auto& target) { io(target.id, target.partition); });
  io(r.message);
}

// ---- Requests whose values differ from their fields on the wire -------------------------------

void VisitFields(FieldEncoder& out, const request::Claim& r) {
  const session::ClaimRequest& claim = *r.claim;
  out.Kind(RequestKind::kClaim);
  out(claim.connection, claim.client_id);
  out.Flags(claim.clean_start, claim.will.has_value(), claim.bridge.has_value(),
            claim.presence.has_value(), claim.protects_sessions, claim.identity != nullptr,
            claim.must_take_over, claim.must_find_session);
  out(claim.expiry_s, claim.window, claim.user_name);
  if (claim.bridge) Write(out.writer(), *claim.bridge);
  if (claim.presence) Write(out.writer(), *claim.presence);
  if (claim.identity != nullptr) out.writer().PutBytes(EncodeOwner(*claim.identity));
  if (!claim.will) return;
  out(claim.will->delay_s);
  out.writer().PutBytes(claim.will->owner != nullptr ? EncodeOwner(*claim.will->owner)
                                                     : std::vector<std::uint8_t>());
  Write(out.writer(), claim.will->message->view());
}

void VisitFields(FieldDecoder& in, session::ClaimRequest& claim) {
  bool has_will = false;
  bool has_bridge = false;
  bool has_presence = false;
  bool has_identity = false;
  in(claim.connection, claim.client_id);
  in.Flags(claim.clean_start, has_will, has_bridge, has_presence, claim.protects_sessions,
           has_identity, claim.must_take_over, claim.must_find_session);
  in(claim.expiry_s, claim.window, claim.user_name);
  in.Demand(!claim.client_id.empty());
  if (has_bridge) Read(in, claim.bridge.emplace());
  if (has_presence) Read(in, claim.presence.emplace());
  if (has_identity) in.Demand(DecodeOwner(in.GetBytes(), claim.client_id, claim.identity).ok());
  in.Demand(!claim.bridge || (!claim.presence && claim.identity == nullptr));
  if (!has_will) return;
  session::Will will;
  in(will.delay_s);
  const auto owner = in.GetBytes();
  mqtt::MessageView message;
  Read(in, message);
  if (!in.ok()) return;
  if (!owner.empty()) in.Demand(DecodeOwner(owner, claim.client_id, will.owner).ok());
  will.message = session::MessageRef(message, SharedPayloadOf(message));
  claim.will = std::move(will);
}

void VisitFields(FieldEncoder& out, const request::Subscribe& r) {
  const bool has_floor = !r.subscriptions.empty() && r.subscriptions.front().floor != nullptr;
  if (r.subscriptions.empty() || r.subscriptions.front().room == session::Subscription::kAnyRoom) {
    out.Kind(has_floor ? RequestKind::kSubscribeWithFloor : RequestKind::kSubscribe);
  } else {
    out.Kind(RequestKind::kSubscribeWithRoom);
    out(r.subscriptions.front().room);
    out.Flags(has_floor);
  }
  out(r.connection);
  out.List(r.subscriptions, 7, [&out](const session::Subscription& subscription) {
    out(subscription.text, PackOptions(subscription.options), subscription.options.identifier);
  });
  if (has_floor) out(*r.subscriptions.front().floor);
}

void VisitFields(FieldDecoder& in, request::Subscribe& r, bool has_floor) {
  in(r.connection);
  in.List(r.subscriptions, 7, [&in](session::Subscription& subscription) {
    const std::string_view text = in.GetText();
    in.Demand(!text.empty());
    subscription = ParseSubscription(text);
    UnpackOptions(in, in.Get<std::uint8_t>(), subscription.options);
    in(subscription.options.identifier);
  });
  if (has_floor) AttachFloor(ReadFloor(in), r.subscriptions);
}

void VisitFields(FieldDecoder& in, request::Subscribe& r) {
  const auto room = in.Get<std::uint32_t>();
  bool has_floor = false;
  in.Flags(has_floor);
  VisitFields(in, r, has_floor);
  in.Demand(room != session::Subscription::kAnyRoom && !r.subscriptions.empty());
  for (session::Subscription& subscription : r.subscriptions) subscription.room = room;
}

void VisitFields(FieldEncoder& out, const request::Publish& r) {
  static const Recipients kPlainSubscribers;
  const Recipients& recipients = r.recipients != nullptr ? *r.recipients : kPlainSubscribers;
  constexpr RequestKind kKinds[] = {RequestKind::kPublish, RequestKind::kNumberedPublish,
                                    RequestKind::kStorePublish};
  const Form form = FormOf(r.ticket, r.number);
  // The admin API's messages have no publishing connection, but their tickets do.
  const session::Ticket ticket =
      r.ticket.number != 0 ? r.ticket : session::Ticket{r.origin.connection, 0};
  out.Kind(kKinds[static_cast<std::size_t>(form)]);
  VisitNumberAndTicket(out, form, r.number, ticket);
  if (form == Form::kOfStore) out(r.origin.connection);
  out(r.origin.client_hash);
  out.Flags(recipients.every_group, !recipients.plain, !recipients.skipped.empty(),
            r.origin.version.known(), r.origin.is_unconfirmed);
  VisitGroups(out, recipients.groups);
  if (!recipients.skipped.empty()) VisitGroups(out, recipients.skipped);
  if (r.origin.version.known()) out(r.origin.version);
  out(r.message);
}

void VisitFields(FieldDecoder& in, request::Publish& r, Form form) {
  VisitNumberAndTicket(in, form, r.number, r.ticket);
  r.origin.connection = form == Form::kOfStore
                            ? net::ConnectionHandle::FromRaw(in.Get<std::uint64_t>())  // may be 0
                            : r.ticket.connection;
  in(r.origin.client_hash);
  Recipients recipients;
  bool only_groups = false;
  bool has_skipped = false;
  bool has_version = false;
  in.Flags(recipients.every_group, only_groups, has_skipped, has_version, r.origin.is_unconfirmed);
  recipients.plain = !only_groups;
  VisitGroups(in, recipients.groups);
  if (has_skipped) VisitGroups(in, recipients.skipped);
  if (has_version) in(r.origin.version);
  in(r.message);
  if (!recipients.groups.empty() || recipients.every_group || only_groups || has_skipped) {
    r.recipients = std::make_shared<const Recipients>(std::move(recipients));
  }
}

void VisitFields(FieldEncoder& out, const request::ReceiveQos2& r) {
  out.Kind(RequestKind::kReceiveQos2);
  out(r.origin.connection, r.ticket.number, r.origin.client_hash, r.packet_id, r.message);
}

void VisitFields(FieldDecoder& in, request::ReceiveQos2& r) {
  in(r.ticket, r.origin.client_hash, r.packet_id);
  in.Demand(r.packet_id != 0);
  in(r.message);
  r.origin.connection = r.ticket.connection;
}

void VisitFields(FieldEncoder& out, const request::SetRetained& r) {
  constexpr RequestKind kKinds[] = {RequestKind::kRetain, RequestKind::kNumberedRetain,
                                    RequestKind::kStoreRetain};
  const Form form = FormOf(r.ticket, r.number);
  out.Kind(kKinds[static_cast<std::size_t>(form)]);
  VisitNumberAndTicket(out, form, r.number, r.ticket);
  out(r.message);
}

void VisitFields(FieldDecoder& in, request::SetRetained& r, Form form) {
  VisitNumberAndTicket(in, form, r.number, r.ticket);
  in(r.message);
}

void VisitFields(FieldEncoder& out, const request::ReadPicks& r) {
  out.Kind(RequestKind::kReadPicks);
  out(r.ticket, static_cast<std::uint16_t>(r.asker));
}

void VisitFields(FieldDecoder& in, request::ReadPicks& r) {
  in(r.ticket);
  r.asker = in.Get<std::uint16_t>();
  in.Demand(r.ticket.number != 0);
}

void VisitFields(FieldEncoder& out, const request::StreamCall& r) {
  out.Kind(RequestKind::kStreamCall);
  out(r.connection);
  streams::WriteCall(out.writer(), *r.call);
}

void VisitFields(FieldDecoder& in, request::StreamCall& r) {
  in(r.connection);
  r.call = std::make_shared<const streams::Call>(streams::ReadCall(in));
}

template <typename Kind>
void DecodeAs(FieldDecoder& in, RequestHandler handle, auto... form) {
  Kind request{};
  VisitFields(in, request, form...);
  if (in.ok()) handle(std::move(request));
}

void DecodeRequest(RequestKind kind, FieldDecoder& in, RequestHandler handle) {
  switch (kind) {
    case RequestKind::kClaim: {
      session::ClaimRequest claim;
      VisitFields(in, claim);
      if (in.ok()) handle(request::Claim(std::move(claim)));
      return;
    }
    case RequestKind::kEnd:
      return DecodeAs<request::End>(in, handle);
    case RequestKind::kSubscribe:
      return DecodeAs<request::Subscribe>(in, handle, /* has floor: */ false);
    case RequestKind::kSubscribeWithFloor:
      return DecodeAs<request::Subscribe>(in, handle, /* has floor: */ true);
    case RequestKind::kSubscribeWithRoom:
      return DecodeAs<request::Subscribe>(in, handle);
    case RequestKind::kUnsubscribe:
      return DecodeAs<request::Unsubscribe>(in, handle);
    case RequestKind::kPublish:
      return DecodeAs<request::Publish>(in, handle, Form::kPlain);
    case RequestKind::kNumberedPublish:
      return DecodeAs<request::Publish>(in, handle, Form::kNumbered);
    case RequestKind::kStorePublish:
      return DecodeAs<request::Publish>(in, handle, Form::kOfStore);
    case RequestKind::kReceiveQos2:
      return DecodeAs<request::ReceiveQos2>(in, handle);
    case RequestKind::kReleaseQos2:
      return DecodeAs<request::ReleaseQos2>(in, handle);
    case RequestKind::kFinished:
      return DecodeAs<request::Finished>(in, handle);
    case RequestKind::kReceived:
      return DecodeAs<request::Received>(in, handle);
    case RequestKind::kRetain:
      return DecodeAs<request::SetRetained>(in, handle, Form::kPlain);
    case RequestKind::kNumberedRetain:
      return DecodeAs<request::SetRetained>(in, handle, Form::kNumbered);
    case RequestKind::kStoreRetain:
      return DecodeAs<request::SetRetained>(in, handle, Form::kOfStore);
    case RequestKind::kScan:
    case RequestKind::kScanWithFloor:
      return DecodeAs<request::ScanRetained>(in, handle, kind == RequestKind::kScanWithFloor);
    case RequestKind::kResume:
      return DecodeAs<request::Resume>(in, handle);
    case RequestKind::kResumed:
      return DecodeAs<request::Resumed>(in, handle);
    case RequestKind::kReadFloor:
      return DecodeAs<request::ReadRetainedFloor>(in, handle);
    case RequestKind::kReadPicks:
      return DecodeAs<request::ReadPicks>(in, handle);
    case RequestKind::kAppend:
      return DecodeAs<request::Append>(in, handle);
    case RequestKind::kStreamCall:
      return DecodeAs<request::StreamCall>(in, handle);
  }
  in.Demand(false);
}

}  // namespace

void EncodeRequest(OperationWriter& out, const Request& request) {
  FieldEncoder encoder(out);
  const auto encode = [&encoder]<typename Kind>(const Kind& kind) {
    if constexpr (requires { kind.sequence; }) {
      for (std::uint32_t i = 0; i < kind.count; ++i) {
        const Kind single{kind.connection, kind.sequence + i};
        VisitFields(encoder, single);
      }
    } else if constexpr (std::is_same_v<Kind, request::ReleaseQos2>) {
      for (std::uint32_t i = 0; i < kind.count; ++i) {
        const Kind single = kind.GetSingle(i);
        VisitFields(encoder, single);
      }
    } else {
      VisitFields(encoder, kind);
    }
  };
  std::visit(encode, request);
}

bool DecodeRequests(std::span<const std::uint8_t> bytes, RequestHandler handle,
                    BodyReceiver* bodies) {
  FieldDecoder in(bytes, bodies);
  while (in.ok() && in.left() > 0) {
    const auto kind = in.Get<std::uint8_t>();
    if (bodies != nullptr && bodies->ReadOperation(kind, in)) continue;
    DecodeRequest(static_cast<RequestKind>(kind), in, handle);
  }
  return in.Complete();
}

}  // namespace tern::replica
