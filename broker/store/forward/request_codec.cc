#include "broker/store/forward/request_codec.h"

#include <utility>

#include "broker/mqtt/frame_builder.h"
#include "broker/store/body/wire_fields.h"
#include "broker/store/leader/subscriber_lists.h"
#include "broker/store/retained/floor_selection.h"
#include "broker/store/state/bridge_record.h"
#include "broker/store/state/floor_fields.h"
#include "broker/store/state/message_fields.h"
#include "broker/store/state/presence_event.h"
#include "broker/store/state/will_owner.h"
#include "storage/base/check.h"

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
};

// The number and the ticket that a message comes with.
enum class Form : std::uint8_t { kPlain, kNumbered, kOfStore };

constexpr std::uint8_t kFirstFlag = 1;
constexpr std::uint8_t kSecondFlag = 2;
constexpr std::uint8_t kThirdFlag = 4;
constexpr std::uint8_t kFourthFlag = 8;
// Of a claim.
constexpr std::uint8_t kProtectsSessions = 16;
constexpr std::uint8_t kHasIdentity = 32;

void Begin(FieldWriter& out, RequestKind kind) {
  out.Put(static_cast<std::uint8_t>(kind));
}

std::uint8_t Flags(bool first, bool second = false, bool third = false, bool fourth = false) {
  return static_cast<std::uint8_t>((first ? kFirstFlag : 0U) | (second ? kSecondFlag : 0U) |
                                   (third ? kThirdFlag : 0U) | (fourth ? kFourthFlag : 0U));
}

std::uint8_t ReadFlags(FieldReader& in, unsigned known) {
  const auto flags = in.Get<std::uint8_t>();
  in.Demand((flags & ~known) == 0);
  return flags;
}

void ReadClaim(FieldReader& in, RequestHandler handle) {
  session::ClaimRequest request;
  request.connection = ReadConnection(in);
  request.client_id = SharedText(in.GetText());
  const std::uint8_t flags = ReadFlags(in, 2U * kHasIdentity - 1);
  request.clean_start = (flags & kFirstFlag) != 0;
  request.protects_sessions = (flags & kProtectsSessions) != 0;
  request.expiry_s = in.Get<std::uint32_t>();
  request.window = in.Get<std::uint32_t>();
  request.user_name = in.GetText();
  in.Demand(!request.client_id.empty());
  if ((flags & kThirdFlag) != 0) Read(in, request.bridge.emplace());
  if ((flags & kFourthFlag) != 0) Read(in, request.presence.emplace());
  if ((flags & kHasIdentity) != 0) {
    in.Demand(DecodeOwner(in.GetBytes(), request.client_id, request.identity).ok());
  }
  in.Demand(!request.bridge || (!request.presence && request.identity == nullptr));
  if ((flags & kSecondFlag) != 0) {
    session::Will will;
    will.delay_s = in.Get<std::uint32_t>();
    const auto owner = in.GetBytes();
    mqtt::MessageView message;
    Read(in, message);
    if (!in.ok()) return;
    if (!owner.empty()) in.Demand(DecodeOwner(owner, request.client_id, will.owner).ok());
    will.message = session::MessageRef(message, SharedPayloadOf(message));
    request.will = std::move(will);
  }
  if (in.ok()) handle(request::Claim(std::move(request)));
}

void ReadEnd(FieldReader& in, RequestHandler handle) {
  session::EndRequest request;
  request.connection = ReadConnection(in);
  const std::uint8_t flags = ReadFlags(in, kFirstFlag | kSecondFlag | kThirdFlag);
  request.publish_will = (flags & kFirstFlag) != 0;
  const auto expiry_s = in.Get<std::uint32_t>();
  if ((flags & kSecondFlag) != 0) request.expiry_s = expiry_s;
  request.sent_up_to = in.Get<std::uint64_t>();
  if ((flags & kThirdFlag) != 0) Read(in, request.reason);
  if (in.ok()) handle(request::End{request});
}

void ReadSubscribe(FieldReader& in, RequestHandler handle, bool has_floor) {
  const net::ConnectionHandle connection = ReadConnection(in);
  std::vector<session::Subscription> subscriptions(in.GetCount(7));
  for (session::Subscription& subscription : subscriptions) {
    const std::string_view text = in.GetText();
    in.Demand(!text.empty());
    subscription = ParseSubscription(text);
    UnpackOptions(in, in.Get<std::uint8_t>(), subscription.options);
    subscription.options.identifier = in.Get<std::uint32_t>();
  }
  if (has_floor) AttachFloor(ReadFloor(in), subscriptions);
  if (in.ok()) handle(request::Subscribe{connection, std::move(subscriptions)});
}

void ReadUnsubscribe(FieldReader& in, RequestHandler handle) {
  const net::ConnectionHandle connection = ReadConnection(in);
  std::vector<std::string> filters(in.GetCount(2));
  for (std::string& filter : filters) filter = in.GetText();
  if (in.ok()) handle(request::Unsubscribe{connection, std::move(filters)});
}

Form FormOf(const session::Ticket& ticket, RequestNumber number) {
  if (ticket.number != 0 && ticket.connection == StoreOf(NodeOf(ticket.connection))) {
    return Form::kOfStore;
  }
  return number.number == 0 ? Form::kPlain : Form::kNumbered;
}

void WriteNumber(FieldWriter& out, Form form, RequestNumber number) {
  if (form == Form::kPlain) return;
  if (form == Form::kOfStore) out.Put(number.source.raw());
  out.Put(number.number);
  out.Put(number.oldest);
}

RequestNumber ReadNumber(FieldReader& in, Form form) {
  if (form == Form::kPlain) return {};
  RequestNumber number;
  if (form == Form::kOfStore) number.source = SourceId(in.Get<std::uint64_t>());
  number.number = in.Get<std::uint64_t>();
  number.oldest = in.Get<std::uint64_t>();
  in.Demand(number.oldest != 0 && number.oldest <= number.number);
  return number;
}

std::vector<std::string> ReadGroups(FieldReader& in) {
  std::vector<std::string> groups(in.GetCount(2));
  for (std::string& group : groups) {
    group = in.GetText();
    in.Demand(group.find('/') != std::string_view::npos);
  }
  return groups;
}

void WriteGroups(FieldWriter& out, std::span<const std::string> groups) {
  out.Put(static_cast<std::uint32_t>(groups.size()));
  for (const std::string_view group : groups) out.PutText(group);
}

void ReadPublish(FieldReader& in, RequestHandler handle, BodyReceiver* bodies, Form form) {
  const RequestNumber number = ReadNumber(in, form);
  const session::Ticket ticket = ReadTicket(in);
  in.Demand(form == Form::kPlain || ticket.number != 0);
  session::Origin origin{ticket.connection, 0};
  if (form == Form::kOfStore) {
    origin.connection = net::ConnectionHandle::FromRaw(in.Get<std::uint64_t>());
  }
  origin.client_hash = in.Get<std::uint32_t>();
  const std::uint8_t flags = ReadFlags(in, kFirstFlag | kSecondFlag | kThirdFlag | kFourthFlag);
  Recipients recipients{ReadGroups(in), (flags & kFirstFlag) != 0, {}, (flags & kSecondFlag) == 0};
  if ((flags & kThirdFlag) != 0) recipients.skipped = ReadGroups(in);
  if ((flags & kFourthFlag) != 0) origin.version = ReadVersion(in);
  mqtt::MessageView message;
  const SharedBytes payload = DecodeMessage(in, bodies, message);
  if (!in.ok()) return;
  request::Publish publish{{},     {},    session::MessageRef(message, payload), origin, {},
                           ticket, number};
  if (!recipients.groups.empty() || (flags & (kFirstFlag | kSecondFlag | kThirdFlag)) != 0) {
    publish.recipients = std::make_shared<const Recipients>(std::move(recipients));
  }
  handle(std::move(publish));
}

void ReadReceiveQos2(FieldReader& in, RequestHandler handle, BodyReceiver* bodies) {
  const session::Ticket ticket = ReadTicket(in);
  const session::Origin origin{ticket.connection, in.Get<std::uint32_t>()};
  const auto packet_id = in.Get<std::uint16_t>();
  in.Demand(packet_id != 0);
  mqtt::MessageView message;
  const SharedBytes payload = DecodeMessage(in, bodies, message);
  if (in.ok()) {
    handle(request::ReceiveQos2{origin, packet_id, session::MessageRef(message, payload), ticket});
  }
}

void ReadRetain(FieldReader& in, RequestHandler handle, BodyReceiver* bodies, Form form) {
  const RequestNumber number = ReadNumber(in, form);
  const session::Ticket ticket = ReadTicket(in);
  in.Demand(form == Form::kPlain || ticket.number != 0);
  mqtt::MessageView message;
  const SharedBytes payload = DecodeMessage(in, bodies, message);
  if (in.ok()) handle(request::SetRetained{session::MessageRef(message, payload), ticket, number});
}

void ReadScan(FieldReader& in, RequestHandler handle) {
  const net::ConnectionHandle connection = ReadConnection(in);
  const auto scan = in.Get<std::uint32_t>();
  const auto count = in.Get<std::uint32_t>();
  const std::string_view filter = in.GetText();
  const std::string_view cursor = AsText(in.GetBytes());
  in.Demand(count != 0 && !filter.empty());
  if (in.ok())
    handle(
        request::ScanRetained{connection, scan, count, std::string(filter), std::string(cursor)});
}

void ReadResume(FieldReader& in, RequestHandler handle) {
  request::Resume request;
  request.connection = ReadConnection(in);
  request.client_id = SharedText(in.GetText());
  const std::uint8_t flags = ReadFlags(in, kFirstFlag | kSecondFlag);
  request.durable = (flags & kFirstFlag) != 0;
  if ((flags & kSecondFlag) != 0) request.user = in.Get<std::uint64_t>();
  request.window = in.Get<std::uint32_t>();
  request.sent_up_to = in.Get<std::uint64_t>();
  request.unfinished.resize(in.GetCount(9));
  std::uint64_t before = 0;
  for (request::Resume::Unfinished& unfinished : request.unfinished) {
    unfinished.sequence = in.Get<std::uint64_t>();
    unfinished.received = (ReadFlags(in, kFirstFlag) & kFirstFlag) != 0;
    in.Demand(unfinished.sequence > before && unfinished.sequence <= request.sent_up_to);
    before = unfinished.sequence;
  }
  in.Demand(!request.client_id.empty());
  if (in.ok()) handle(std::move(request));
}

void ReadOne(FieldReader& in, RequestHandler handle, BodyReceiver* bodies) {
  const auto kind = in.Get<std::uint8_t>();
  if (bodies != nullptr && bodies->ReadOperation(kind, in)) return;
  switch (static_cast<RequestKind>(kind)) {
    case RequestKind::kClaim:
      return ReadClaim(in, handle);
    case RequestKind::kEnd:
      return ReadEnd(in, handle);
    case RequestKind::kSubscribe:
      return ReadSubscribe(in, handle, /*has_floor=*/false);
    case RequestKind::kSubscribeWithFloor:
      return ReadSubscribe(in, handle, /*has_floor=*/true);
    case RequestKind::kReadFloor: {
      const session::Ticket ticket = ReadTicket(in);
      in.Demand(ticket.number != 0);
      if (in.ok()) handle(request::ReadRetainedFloor{ticket, {}});
      return;
    }
    case RequestKind::kReadPicks: {
      const session::Ticket ticket = ReadTicket(in);
      const auto asker = in.Get<std::uint16_t>();
      in.Demand(ticket.number != 0);
      if (in.ok()) handle(request::ReadPicks{ticket, asker});
      return;
    }
    case RequestKind::kUnsubscribe:
      return ReadUnsubscribe(in, handle);
    case RequestKind::kPublish:
      return ReadPublish(in, handle, bodies, Form::kPlain);
    case RequestKind::kNumberedPublish:
      return ReadPublish(in, handle, bodies, Form::kNumbered);
    case RequestKind::kStorePublish:
      return ReadPublish(in, handle, bodies, Form::kOfStore);
    case RequestKind::kReceiveQos2:
      return ReadReceiveQos2(in, handle, bodies);
    case RequestKind::kReleaseQos2: {
      const net::ConnectionHandle connection = ReadConnection(in);
      const auto packet_id = in.Get<std::uint16_t>();
      if (in.ok()) handle(request::ReleaseQos2{connection, packet_id});
      return;
    }
    case RequestKind::kFinished: {
      const net::ConnectionHandle connection = ReadConnection(in);
      const auto sequence = in.Get<std::uint64_t>();
      if (in.ok()) handle(request::Finished{connection, sequence});
      return;
    }
    case RequestKind::kReceived: {
      const net::ConnectionHandle connection = ReadConnection(in);
      const auto sequence = in.Get<std::uint64_t>();
      if (in.ok()) handle(request::Received{connection, sequence});
      return;
    }
    case RequestKind::kRetain:
      return ReadRetain(in, handle, bodies, Form::kPlain);
    case RequestKind::kNumberedRetain:
      return ReadRetain(in, handle, bodies, Form::kNumbered);
    case RequestKind::kStoreRetain:
      return ReadRetain(in, handle, bodies, Form::kOfStore);
    case RequestKind::kScan:
      return ReadScan(in, handle);
    case RequestKind::kResume:
      return ReadResume(in, handle);
    case RequestKind::kResumed: {
      const auto node = in.Get<std::uint32_t>();
      in.Demand(node < kNodesMax);
      if (in.ok()) handle(request::Resumed{NodeNumber(node)});
      return;
    }
  }
  in.Demand(false);
}

void WriteRequest(OperationWriter& out, const request::Claim& boxed) {
  const session::ClaimRequest& request = *boxed.claim;
  Begin(out, RequestKind::kClaim);
  out.Put(request.connection.raw());
  out.PutText(request.client_id);
  out.Put(
      static_cast<std::uint8_t>(Flags(request.clean_start, request.will.has_value(),
                                      request.bridge.has_value(), request.presence.has_value()) |
                                (request.protects_sessions ? kProtectsSessions : 0U) |
                                (request.identity != nullptr ? kHasIdentity : 0U)));
  out.Put(request.expiry_s);
  out.Put(request.window);
  out.PutText(request.user_name);
  if (request.bridge) Write(out, *request.bridge);
  if (request.presence) Write(out, *request.presence);
  if (request.identity != nullptr) out.PutBytes(EncodeOwner(*request.identity));
  if (!request.will) return;
  out.Put(request.will->delay_s);
  out.PutBytes(request.will->owner != nullptr ? EncodeOwner(*request.will->owner)
                                              : std::vector<std::uint8_t>());
  Write(out, request.will->message->view());
}

void WriteRequest(OperationWriter& out, const request::End& request) {
  Begin(out, RequestKind::kEnd);
  out.Put(request.end.connection.raw());
  const bool has_reason = request.end.reason != session::DisconnectReason::kUnknown;
  out.Put(Flags(request.end.publish_will, request.end.expiry_s.has_value(), has_reason));
  out.Put(request.end.expiry_s.value_or(0));
  out.Put(request.end.sent_up_to);
  if (has_reason) out.Put(static_cast<std::uint8_t>(request.end.reason));
}

void WriteRequest(OperationWriter& out, const request::Subscribe& request) {
  const auto& [connection, subscriptions] = request;
  const bool has_floor = !subscriptions.empty() && subscriptions.front().floor != nullptr;
  Begin(out, has_floor ? RequestKind::kSubscribeWithFloor : RequestKind::kSubscribe);
  out.Put(connection.raw());
  out.Put(static_cast<std::uint32_t>(subscriptions.size()));
  for (const session::Subscription& subscription : subscriptions) {
    out.PutText(subscription.text);
    out.Put(PackOptions(subscription.options));
    out.Put(subscription.options.identifier);
  }
  if (has_floor) WriteFloor(out, *subscriptions.front().floor);
}

void WriteRequest(OperationWriter& out, const request::Unsubscribe& request) {
  Begin(out, RequestKind::kUnsubscribe);
  out.Put(request.connection.raw());
  out.Put(static_cast<std::uint32_t>(request.filters.size()));
  for (const std::string& filter : request.filters) out.PutText(filter);
}

void WriteRequest(OperationWriter& out, const request::Publish& request) {
  static const Recipients kPlainSubscribers;
  const Recipients& recipients =
      request.recipients != nullptr ? *request.recipients : kPlainSubscribers;
  const session::Origin& origin = request.origin;
  const session::Ticket& ticket = request.ticket;
  constexpr RequestKind kKinds[] = {RequestKind::kPublish, RequestKind::kNumberedPublish,
                                    RequestKind::kStorePublish};
  const Form form = FormOf(ticket, request.number);
  Begin(out, kKinds[static_cast<std::size_t>(form)]);
  WriteNumber(out, form, request.number);
  if (form == Form::kOfStore) {
    WriteTicket(out, ticket);
    out.Put(origin.connection.raw());
  } else {
    // The admin API's messages have no publishing connection, but their tickets do.
    WriteTicket(out, ticket.number != 0 ? ticket : session::Ticket{origin.connection, 0});
  }
  out.Put(origin.client_hash);
  out.Put(Flags(recipients.every_group, !recipients.plain, !recipients.skipped.empty(),
                origin.version.known()));
  WriteGroups(out, recipients.groups);
  if (!recipients.skipped.empty()) WriteGroups(out, recipients.skipped);
  if (origin.version.known()) WriteVersion(out, origin.version);
  out.PutMessage(request.message->view(), request.message->shared_payload());
}

void WriteRequest(OperationWriter& out, const request::ReceiveQos2& request) {
  Begin(out, RequestKind::kReceiveQos2);
  WriteTicket(out, {request.origin.connection, request.ticket.number});
  out.Put(request.origin.client_hash);
  out.Put(request.packet_id);
  out.PutMessage(request.message->view(), request.message->shared_payload());
}

void WriteRequest(OperationWriter& out, const request::ReleaseQos2& request) {
  Begin(out, RequestKind::kReleaseQos2);
  out.Put(request.connection.raw());
  out.Put(request.packet_id);
}

void WriteRequest(OperationWriter& out, const request::Finished& request) {
  Begin(out, RequestKind::kFinished);
  out.Put(request.connection.raw());
  out.Put(request.sequence);
}

void WriteRequest(OperationWriter& out, const request::Received& request) {
  Begin(out, RequestKind::kReceived);
  out.Put(request.connection.raw());
  out.Put(request.sequence);
}

void WriteRequest(OperationWriter& out, const request::SetRetained& request) {
  constexpr RequestKind kKinds[] = {RequestKind::kRetain, RequestKind::kNumberedRetain,
                                    RequestKind::kStoreRetain};
  const Form form = FormOf(request.ticket, request.number);
  Begin(out, kKinds[static_cast<std::size_t>(form)]);
  WriteNumber(out, form, request.number);
  WriteTicket(out, request.ticket);
  out.PutMessage(request.message->view(), request.message->shared_payload());
}

void WriteRequest(OperationWriter& out, const request::ScanRetained& request) {
  Begin(out, RequestKind::kScan);
  out.Put(request.connection.raw());
  out.Put(request.scan);
  out.Put(request.count);
  out.PutText(request.filter);
  out.PutBytes(AsBytes(request.cursor));
}

// The filters only choose the shards that are asked.
void WriteRequest(OperationWriter& out, const request::ReadRetainedFloor& request) {
  Begin(out, RequestKind::kReadFloor);
  WriteTicket(out, request.ticket);
}

void WriteRequest(OperationWriter& out, const request::ReadPicks& request) {
  Begin(out, RequestKind::kReadPicks);
  WriteTicket(out, request.ticket);
  out.Put(static_cast<std::uint16_t>(request.asker));
}

void WriteRequest(OperationWriter& out, const request::Resume& request) {
  Begin(out, RequestKind::kResume);
  out.Put(request.connection.raw());
  out.PutText(request.client_id);
  out.Put(Flags(request.durable, request.user != 0));
  if (request.user != 0) out.Put(request.user);
  out.Put(request.window);
  out.Put(request.sent_up_to);
  out.Put(static_cast<std::uint32_t>(request.unfinished.size()));
  for (const request::Resume::Unfinished& unfinished : request.unfinished) {
    out.Put(unfinished.sequence);
    out.Put(Flags(unfinished.received));
  }
}

void WriteRequest(OperationWriter& out, const request::Resumed& request) {
  Begin(out, RequestKind::kResumed);
  out.Put(request.node.raw());
}

}  // namespace

void EncodeRequest(OperationWriter& out, const Request& request) {
  std::visit([&out](const auto& kind) { WriteRequest(out, kind); }, request);
}

bool DecodeRequests(std::span<const std::uint8_t> bytes, RequestHandler handle,
                    BodyReceiver* bodies) {
  FieldReader in(bytes);
  while (in.ok() && in.left() > 0) ReadOne(in, handle, bodies);
  return in.Complete();
}

}  // namespace tern::replica
