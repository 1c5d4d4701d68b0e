#include "broker/replica/office/requests.h"

#include <utility>

#include "broker/mqtt/frame_builder.h"
#include "broker/replica/leader/floor_selection.h"
#include "broker/replica/leader/subscriber_lists.h"
#include "broker/replica/office/request_count.h"
#include "broker/replica/office/wire_fields.h"
#include "broker/replica/shard/bridge_record.h"
#include "broker/replica/shard/floor_fields.h"
#include "broker/replica/shard/message_fields.h"
#include "broker/replica/shard/presence_event.h"
#include "broker/replica/shard/will_owner.h"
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
};

// The number and the ticket that a message comes with.
enum class Form : std::uint8_t { kPlain, kNumbered, kOfStore };

constexpr std::uint8_t kFirstFlag = 1;
constexpr std::uint8_t kSecondFlag = 2;
constexpr std::uint8_t kThirdFlag = 4;
constexpr std::uint8_t kFourthFlag = 8;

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

void ReadClaim(FieldReader& in, Office& office) {
  session::ClaimRequest request;
  request.connection = ReadConnection(in);
  request.client_id = SharedText(in.GetText());
  const std::uint8_t flags = ReadFlags(in, kFirstFlag | kSecondFlag | kThirdFlag | kFourthFlag);
  request.clean_start = (flags & kFirstFlag) != 0;
  request.expiry_s = in.Get<std::uint32_t>();
  request.window = in.Get<std::uint32_t>();
  request.user_name = in.GetText();
  in.Demand(!request.client_id.empty());
  if ((flags & kThirdFlag) != 0) Read(in, request.bridge.emplace());
  if ((flags & kFourthFlag) != 0) Read(in, request.presence.emplace());
  in.Demand(!request.bridge || !request.presence);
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
  if (in.ok()) office.Claim(std::move(request));
}

void ReadEnd(FieldReader& in, Office& office) {
  session::EndRequest request;
  request.connection = ReadConnection(in);
  const std::uint8_t flags = ReadFlags(in, kFirstFlag | kSecondFlag | kThirdFlag);
  request.publish_will = (flags & kFirstFlag) != 0;
  const auto expiry_s = in.Get<std::uint32_t>();
  if ((flags & kSecondFlag) != 0) request.expiry_s = expiry_s;
  request.sent_up_to = in.Get<std::uint64_t>();
  if ((flags & kThirdFlag) != 0) Read(in, request.reason);
  if (in.ok()) office.End(request);
}

void ReadSubscribe(FieldReader& in, Office& office, bool has_floor) {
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
  if (in.ok()) office.Subscribe(connection, std::move(subscriptions));
}

void ReadUnsubscribe(FieldReader& in, Office& office) {
  const net::ConnectionHandle connection = ReadConnection(in);
  std::vector<std::string> filters(in.GetCount(2));
  for (std::string& filter : filters) filter = in.GetText();
  if (in.ok()) office.Unsubscribe(connection, std::move(filters));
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

std::vector<std::string_view> ReadGroups(FieldReader& in) {
  std::vector<std::string_view> groups(in.GetCount(2));
  for (std::string_view& group : groups) {
    group = in.GetText();
    in.Demand(group.find('/') != std::string_view::npos);
  }
  return groups;
}

void WriteGroups(FieldWriter& out, std::span<const std::string_view> groups) {
  out.Put(static_cast<std::uint32_t>(groups.size()));
  for (const std::string_view group : groups) out.PutText(group);
}

void ReadPublish(FieldReader& in, Office& office, BodyReceiver* bodies, Form form) {
  const RequestNumber number = ReadNumber(in, form);
  const session::Ticket ticket = ReadTicket(in);
  in.Demand(form == Form::kPlain || ticket.number != 0);
  session::Origin origin{ticket.connection, 0};
  if (form == Form::kOfStore) {
    origin.connection = net::ConnectionHandle::FromRaw(in.Get<std::uint64_t>());
  }
  origin.client_hash = in.Get<std::uint32_t>();
  const std::uint8_t flags = ReadFlags(in, kFirstFlag | kSecondFlag | kThirdFlag | kFourthFlag);
  const std::vector<std::string_view> groups = ReadGroups(in);
  std::vector<std::string_view> had;
  if ((flags & kThirdFlag) != 0) had = ReadGroups(in);
  if ((flags & kFourthFlag) != 0) origin.version = ReadVersion(in);
  mqtt::MessageView message;
  const SharedBytes payload = DecodeMessage(in, bodies, message);
  if (!in.ok()) return;
  office.PublishUnmatched(
      message, payload, origin,
      Unmatched{groups, (flags & kFirstFlag) != 0, had, (flags & kSecondFlag) == 0}, ticket,
      number);
}

void ReadReceiveQos2(FieldReader& in, Office& office, BodyReceiver* bodies) {
  const session::Ticket ticket = ReadTicket(in);
  const session::Origin origin{ticket.connection, in.Get<std::uint32_t>()};
  const auto packet_id = in.Get<std::uint16_t>();
  in.Demand(packet_id != 0);
  mqtt::MessageView message;
  const SharedBytes payload = DecodeMessage(in, bodies, message);
  if (in.ok()) {
    office.ReceiveQos2(origin, packet_id, message, payload, ticket);
  }
}

void ReadRetain(FieldReader& in, Office& office, BodyReceiver* bodies, Form form) {
  const RequestNumber number = ReadNumber(in, form);
  const session::Ticket ticket = ReadTicket(in);
  in.Demand(form == Form::kPlain || ticket.number != 0);
  mqtt::MessageView message;
  const SharedBytes payload = DecodeMessage(in, bodies, message);
  if (in.ok()) office.Retain(message, payload, ticket, number);
}

void ReadScan(FieldReader& in, Office& office) {
  const net::ConnectionHandle connection = ReadConnection(in);
  const auto scan = in.Get<std::uint32_t>();
  const auto count = in.Get<std::uint32_t>();
  const std::string_view filter = in.GetText();
  const std::string_view cursor = AsText(in.GetBytes());
  in.Demand(count != 0 && !filter.empty());
  if (in.ok()) office.ScanRetained(connection, scan, filter, cursor, count);
}

void ReadResume(FieldReader& in, Office& office) {
  ResumeRequest request;
  request.connection = ReadConnection(in);
  request.client_id = SharedText(in.GetText());
  request.durable = (ReadFlags(in, kFirstFlag) & kFirstFlag) != 0;
  request.window = in.Get<std::uint32_t>();
  request.sent_up_to = in.Get<std::uint64_t>();
  request.unfinished.resize(in.GetCount(9));
  std::uint64_t before = 0;
  for (ResumeRequest::Unfinished& unfinished : request.unfinished) {
    unfinished.sequence = in.Get<std::uint64_t>();
    unfinished.received = (ReadFlags(in, kFirstFlag) & kFirstFlag) != 0;
    in.Demand(unfinished.sequence > before && unfinished.sequence <= request.sent_up_to);
    before = unfinished.sequence;
  }
  in.Demand(!request.client_id.empty());
  if (in.ok()) office.Resume(request);
}

void ReadOne(FieldReader& in, Office& office, BodyReceiver* bodies) {
  const auto kind = in.Get<std::uint8_t>();
  if (bodies != nullptr && bodies->ReadOperation(kind, in)) return;
  switch (static_cast<RequestKind>(kind)) {
    case RequestKind::kClaim:
      return ReadClaim(in, office);
    case RequestKind::kEnd:
      return ReadEnd(in, office);
    case RequestKind::kSubscribe:
      return ReadSubscribe(in, office, /*has_floor=*/false);
    case RequestKind::kSubscribeWithFloor:
      return ReadSubscribe(in, office, /*has_floor=*/true);
    case RequestKind::kReadFloor: {
      const session::Ticket ticket = ReadTicket(in);
      in.Demand(ticket.number != 0);
      if (in.ok()) office.ReadRetainedFloor(ticket, {});
      return;
    }
    case RequestKind::kUnsubscribe:
      return ReadUnsubscribe(in, office);
    case RequestKind::kPublish:
      return ReadPublish(in, office, bodies, Form::kPlain);
    case RequestKind::kNumberedPublish:
      return ReadPublish(in, office, bodies, Form::kNumbered);
    case RequestKind::kStorePublish:
      return ReadPublish(in, office, bodies, Form::kOfStore);
    case RequestKind::kReceiveQos2:
      return ReadReceiveQos2(in, office, bodies);
    case RequestKind::kReleaseQos2: {
      const net::ConnectionHandle connection = ReadConnection(in);
      const auto packet_id = in.Get<std::uint16_t>();
      if (in.ok()) office.ReleaseQos2(connection, packet_id);
      return;
    }
    case RequestKind::kFinished: {
      const net::ConnectionHandle connection = ReadConnection(in);
      const auto sequence = in.Get<std::uint64_t>();
      if (in.ok()) office.Finished(connection, sequence);
      return;
    }
    case RequestKind::kReceived: {
      const net::ConnectionHandle connection = ReadConnection(in);
      const auto sequence = in.Get<std::uint64_t>();
      if (in.ok()) office.Received(connection, sequence);
      return;
    }
    case RequestKind::kRetain:
      return ReadRetain(in, office, bodies, Form::kPlain);
    case RequestKind::kNumberedRetain:
      return ReadRetain(in, office, bodies, Form::kNumbered);
    case RequestKind::kStoreRetain:
      return ReadRetain(in, office, bodies, Form::kOfStore);
    case RequestKind::kScan:
      return ReadScan(in, office);
    case RequestKind::kResume:
      return ReadResume(in, office);
    case RequestKind::kResumed: {
      const auto node = in.Get<std::uint32_t>();
      in.Demand(node < kNodesMax);
      if (in.ok()) office.Resumed(NodeNumber(node));
      return;
    }
  }
  in.Demand(false);
}

}  // namespace

void RequestWriter::Claim(session::ClaimRequest request) {
  Begin(out_, RequestKind::kClaim);
  out_.Put(request.connection.raw());
  out_.PutText(request.client_id);
  out_.Put(Flags(request.clean_start, request.will.has_value(), request.bridge.has_value(),
                 request.presence.has_value()));
  out_.Put(request.expiry_s);
  out_.Put(request.window);
  out_.PutText(request.user_name);
  if (request.bridge) Write(out_, *request.bridge);
  if (request.presence) Write(out_, *request.presence);
  if (!request.will) return;
  out_.Put(request.will->delay_s);
  out_.PutBytes(request.will->owner != nullptr ? EncodeOwner(*request.will->owner)
                                               : std::vector<std::uint8_t>());
  Write(out_, request.will->message->view());
}

void RequestWriter::End(const session::EndRequest& request) {
  Begin(out_, RequestKind::kEnd);
  out_.Put(request.connection.raw());
  const bool has_reason = request.reason != session::DisconnectReason::kUnknown;
  out_.Put(Flags(request.publish_will, request.expiry_s.has_value(), has_reason));
  out_.Put(request.expiry_s.value_or(0));
  out_.Put(request.sent_up_to);
  if (has_reason) out_.Put(static_cast<std::uint8_t>(request.reason));
}

void RequestWriter::Subscribe(net::ConnectionHandle connection,
                              std::vector<session::Subscription> subscriptions) {
  const bool has_floor = !subscriptions.empty() && subscriptions.front().floor != nullptr;
  Begin(out_, has_floor ? RequestKind::kSubscribeWithFloor : RequestKind::kSubscribe);
  out_.Put(connection.raw());
  out_.Put(static_cast<std::uint32_t>(subscriptions.size()));
  for (const session::Subscription& subscription : subscriptions) {
    out_.PutText(subscription.text);
    out_.Put(PackOptions(subscription.options));
    out_.Put(subscription.options.identifier);
  }
  if (has_floor) WriteFloor(out_, *subscriptions.front().floor);
}

void RequestWriter::Unsubscribe(net::ConnectionHandle connection,
                                std::vector<std::string> filters) {
  Begin(out_, RequestKind::kUnsubscribe);
  out_.Put(connection.raw());
  out_.Put(static_cast<std::uint32_t>(filters.size()));
  for (const std::string& filter : filters) out_.PutText(filter);
}

void RequestWriter::Publish(routing::Destination, const mqtt::MessageView&, const SharedBytes&,
                            const session::Origin&, std::span<const session::SlotPick>,
                            routing::Stamp, session::Ticket) {
  TERN_CHECK(false, "another node matches a message itself");
}

void RequestWriter::PublishUnmatched(const mqtt::MessageView& message,
                                     const SharedBytes& shared_payload,
                                     const session::Origin& origin, const Unmatched& unmatched,
                                     session::Ticket ticket, RequestNumber number) {
  constexpr RequestKind kKinds[] = {RequestKind::kPublish, RequestKind::kNumberedPublish,
                                    RequestKind::kStorePublish};
  const Form form = FormOf(ticket, number);
  Begin(out_, kKinds[static_cast<std::size_t>(form)]);
  WriteNumber(out_, form, number);
  if (form == Form::kOfStore) {
    WriteTicket(out_, ticket);
    out_.Put(origin.connection.raw());
  } else {
    // The admin API's messages have no publishing connection, but their tickets do.
    WriteTicket(out_, ticket.number != 0 ? ticket : session::Ticket{origin.connection, 0});
  }
  out_.Put(origin.client_hash);
  out_.Put(Flags(unmatched.every_group, !unmatched.plain, !unmatched.had.empty(),
                 origin.version.known()));
  WriteGroups(out_, unmatched.groups);
  if (!unmatched.had.empty()) WriteGroups(out_, unmatched.had);
  if (origin.version.known()) WriteVersion(out_, origin.version);
  out_.PutMessage(message, shared_payload);
}

void RequestWriter::ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                                const mqtt::MessageView& message, const SharedBytes& shared_payload,
                                session::Ticket ticket) {
  Begin(out_, RequestKind::kReceiveQos2);
  WriteTicket(out_, {origin.connection, ticket.number});
  out_.Put(origin.client_hash);
  out_.Put(packet_id);
  out_.PutMessage(message, shared_payload);
}

void RequestWriter::ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) {
  Begin(out_, RequestKind::kReleaseQos2);
  out_.Put(connection.raw());
  out_.Put(packet_id);
}

void RequestWriter::Finished(net::ConnectionHandle connection, std::uint64_t sequence) {
  Begin(out_, RequestKind::kFinished);
  out_.Put(connection.raw());
  out_.Put(sequence);
}

void RequestWriter::Received(net::ConnectionHandle connection, std::uint64_t sequence) {
  Begin(out_, RequestKind::kReceived);
  out_.Put(connection.raw());
  out_.Put(sequence);
}

void RequestWriter::SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                                session::Ticket ticket) {
  Retain(message, shared_payload, ticket, {});
}

void RequestWriter::Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                           session::Ticket ticket, RequestNumber number) {
  constexpr RequestKind kKinds[] = {RequestKind::kRetain, RequestKind::kNumberedRetain,
                                    RequestKind::kStoreRetain};
  const Form form = FormOf(ticket, number);
  Begin(out_, kKinds[static_cast<std::size_t>(form)]);
  WriteNumber(out_, form, number);
  WriteTicket(out_, ticket);
  out_.PutMessage(message, shared_payload);
}

void RequestWriter::ScanRetained(net::ConnectionHandle connection, std::uint32_t scan,
                                 std::string_view filter, std::string_view cursor,
                                 std::uint32_t count) {
  Begin(out_, RequestKind::kScan);
  out_.Put(connection.raw());
  out_.Put(scan);
  out_.Put(count);
  out_.PutText(filter);
  out_.PutBytes(AsBytes(cursor));
}

void RequestWriter::ReadRetainedFloor(session::Ticket ticket,
                                      std::span<const std::string> /*filters*/) {
  Begin(out_, RequestKind::kReadFloor);
  WriteTicket(out_, ticket);
}

void RequestWriter::Resume(const ResumeRequest& request) {
  Begin(out_, RequestKind::kResume);
  out_.Put(request.connection.raw());
  out_.PutText(request.client_id);
  out_.Put(Flags(request.durable));
  out_.Put(request.window);
  out_.Put(request.sent_up_to);
  out_.Put(static_cast<std::uint32_t>(request.unfinished.size()));
  for (const ResumeRequest::Unfinished& unfinished : request.unfinished) {
    out_.Put(unfinished.sequence);
    out_.Put(Flags(unfinished.received));
  }
}

void RequestWriter::Resumed(NodeNumber node) {
  Begin(out_, RequestKind::kResumed);
  out_.Put(node.raw());
}

bool ReadRequests(std::span<const std::uint8_t> bytes, Office& office, BodyReceiver* bodies) {
  FieldReader in(bytes);
  for (; in.ok() && in.left() > 0; ++requests_executed) ReadOne(in, office, bodies);
  return in.Complete();
}

bool IsSessionRequest(std::span<const std::uint8_t> request) {
  const auto kind = static_cast<RequestKind>(request.front());
  return kind == RequestKind::kClaim || kind == RequestKind::kEnd ||
         kind == RequestKind::kSubscribe || kind == RequestKind::kSubscribeWithFloor ||
         kind == RequestKind::kUnsubscribe || kind == RequestKind::kReceiveQos2 ||
         kind == RequestKind::kReleaseQos2;
}

void RenumberRequest(std::span<std::uint8_t> request, RequestNumber number) {
  const auto kind = static_cast<RequestKind>(request.front());
  const bool has_source = kind == RequestKind::kStorePublish || kind == RequestKind::kStoreRetain;
  TERN_CHECK(
      has_source || kind == RequestKind::kNumberedPublish || kind == RequestKind::kNumberedRetain,
      "the request has a number");
  std::uint8_t* const at = request.data() + 1 + (has_source ? sizeof(std::uint64_t) : 0);
  PutLittle(PutLittle(at, number.number), number.oldest);
}

}  // namespace tern::replica
