#include "broker/store/routes/peer_records.h"

#include "broker/mqtt/topic.h"
#include "broker/session/route/route_template.h"
#include "broker/session/subscribe/member_scopes.h"
#include "broker/store/body/operation_writer.h"
#include "broker/store/state/floor_fields.h"

namespace tern::replica {
namespace {

enum class PeerOperation : std::uint8_t {
  kBegin = 1,
  kRoute = 2,
  kEnd = 3,
  kMessage = 4,
  kItem = 5,
  kScopedRoute = 6,
  kTemplate = 7,
};

constexpr std::uint8_t kNodeOwner = 1;
constexpr std::uint8_t kFirstShardOwner = 2;
constexpr std::uint8_t kWideShardOwner = 255;  // two bytes with the shard's number follow
constexpr std::uint32_t kFirstWideShard = kWideShardOwner - kFirstShardOwner;

constexpr std::uint8_t kEnvelopePlain = 1;
constexpr std::uint8_t kEnvelopeVersion = 4;
constexpr std::uint8_t kEnvelopeLoggedPick = 8;

void EncodeHeader(FieldWriter& out, PeerOperation kind, RouteOwner owner) {
  out.Put(static_cast<std::uint8_t>(kind));
  if (!owner.is_shard()) {
    out.Put(kNodeOwner);
  } else if (owner.shard() < kFirstWideShard) {
    out.Put(static_cast<std::uint8_t>(kFirstShardOwner + owner.shard()));
  } else {
    out.Put(kWideShardOwner);
    out.Put(static_cast<std::uint16_t>(owner.shard()));
  }
}

RouteOwner DecodeRouteOwner(FieldReader& in) {
  const auto raw = in.Get<std::uint8_t>();
  in.Demand(raw != 0);
  if (raw < kFirstShardOwner) return RouteOwner::Node();
  if (raw != kWideShardOwner) return RouteOwner::Shard(std::uint32_t{raw} - kFirstShardOwner);
  const std::uint32_t shard = in.Get<std::uint16_t>();
  in.Demand(shard >= kFirstWideShard);
  return RouteOwner::Shard(shard);
}

// The index takes valid filters only. A group's filter may itself begin with "$share/".
bool IsValidRoute(const Route& route) {
  const std::string_view filter = route.filter.substr(mqtt::IsShared(route.filter) ? 1 : 0);
  return mqtt::ValidTopicFilter(filter) && !route.share.contains('/') &&
         route.connected <= route.total &&
         session::AreScopesValid(route.scopes, {route.connected, route.total});
}

PeerOperation GetRouteOperation(const Route& route) {
  if (route.id_level != 0) return PeerOperation::kTemplate;
  return route.scopes.empty() ? PeerOperation::kRoute : PeerOperation::kScopedRoute;
}

void DecodeRouteOperation(PeerOperation kind, FieldReader& in, PeerRecordHandler& handler) {
  const RouteOwner owner = DecodeRouteOwner(in);
  if (kind == PeerOperation::kBegin) {
    const auto term = in.Get<std::uint64_t>();
    if (in.ok()) handler.OnRoutesBegin(owner, term);
  } else if (kind == PeerOperation::kEnd) {
    if (in.ok()) handler.OnRoutesEnd(owner);
  } else {
    Route route;
    route.share = in.GetText();
    route.filter = in.GetText();
    route.connected = in.Get<std::uint32_t>();
    route.total = in.Get<std::uint32_t>();
    if (kind == PeerOperation::kScopedRoute) route.scopes = AsText(in.GetBytes());
    if (kind == PeerOperation::kTemplate) {
      route.id_level = in.Get<std::uint8_t>();
      in.Demand(owner.is_shard() && route.share.empty() &&
                session::IsValidTemplate(route.filter, route.id_level));
    }
    in.Demand(kind == GetRouteOperation(route) && IsValidRoute(route));
    if (in.ok()) handler.OnRoute(owner, route);
  }
}

Envelope DecodeEnvelope(PeerOperation kind, FieldReader& in) {
  Envelope envelope;
  if (kind == PeerOperation::kItem) {
    Source& item = envelope.item;
    item.id = SourceId(in.Get<std::uint64_t>());
    item.number = item.oldest = in.Get<std::uint64_t>();
    in.Demand(item.id.raw() != 0 && item.number != 0);
  }
  envelope.origin.connection = net::ConnectionHandle::FromRaw(in.Get<std::uint64_t>());
  envelope.origin.client_hash = in.Get<std::uint32_t>();
  const auto flags = in.Get<std::uint8_t>();
  envelope.plain = (flags & kEnvelopePlain) != 0;
  if ((flags & kEnvelopeVersion) != 0) envelope.origin.version = ReadVersion(in);
  envelope.is_logged_pick = (flags & kEnvelopeLoggedPick) != 0;
  if (envelope.is_logged_pick) {
    envelope.item.oldest = in.Get<std::uint64_t>();
    in.Demand(!envelope.plain && envelope.item.oldest != 0 &&
              envelope.item.oldest <= envelope.item.number);
  }
  for (std::uint32_t left = in.GetCount(2); left > 0 && in.ok(); --left) {
    in.Demand(envelope.groups.emplace_back(in.GetText()).contains('/'));
  }
  return envelope;
}

}  // namespace

void EncodeRoutesBegin(FieldWriter& out, RouteOwner owner, std::uint64_t term) {
  EncodeHeader(out, PeerOperation::kBegin, owner);
  out.Put(term);
}

void EncodeRoute(FieldWriter& out, RouteOwner owner, const Route& route) {
  EncodeHeader(out, GetRouteOperation(route), owner);
  out.PutText(route.share);
  out.PutText(route.filter);
  out.Put(route.connected);
  out.Put(route.total);
  if (!route.scopes.empty()) out.PutBytes(AsBytes(route.scopes));
  if (route.id_level != 0) out.Put(route.id_level);
}

void EncodeRoutesEnd(FieldWriter& out, RouteOwner owner) {
  EncodeHeader(out, PeerOperation::kEnd, owner);
}

void EncodeEnvelope(FieldWriter& out, const Envelope& envelope) {
  if (envelope.item.oldest == 0) {
    out.Put(static_cast<std::uint8_t>(PeerOperation::kMessage));
  } else {
    out.Put(static_cast<std::uint8_t>(PeerOperation::kItem));
    out.Put(envelope.item.id.raw());
    out.Put(envelope.item.number);
  }
  out.Put(envelope.origin.connection.raw());
  out.Put(envelope.origin.client_hash);
  const bool has_version = envelope.origin.version.known();
  out.Put(static_cast<std::uint8_t>((envelope.plain ? kEnvelopePlain : 0U) |
                                    (has_version ? kEnvelopeVersion : 0U) |
                                    (envelope.is_logged_pick ? kEnvelopeLoggedPick : 0U)));
  if (has_version) WriteVersion(out, envelope.origin.version);
  if (envelope.is_logged_pick) out.Put(envelope.item.oldest);
  out.Put(static_cast<std::uint32_t>(envelope.groups.size()));
  for (const std::string& group : envelope.groups) out.PutText(group);
}

PeerRecordContent DecodePeerRecord(std::span<const std::uint8_t> bytes, BodyReceiver& bodies,
                                   PeerRecordHandler& handler) {
  FieldReader in(bytes);
  PeerRecordContent content = PeerRecordContent::kOnlyQos0;
  while (in.ok() && in.left() > 0) {
    const auto raw_kind = in.Get<std::uint8_t>();
    const auto kind = static_cast<PeerOperation>(raw_kind);
    if (kind == PeerOperation::kMessage || kind == PeerOperation::kItem) {
      const Envelope envelope = DecodeEnvelope(kind, in);
      mqtt::MessageView message;
      const SharedBytes payload = DecodeMessage(in, &bodies, message);
      if (in.ok()) handler.OnMessage(envelope, message, payload);
      if (message.qos == mqtt::QoS::k0) continue;
    } else if (!bodies.ReadOperation(raw_kind, in)) {
      DecodeRouteOperation(kind, in, handler);
    }
    content = PeerRecordContent::kAwaited;
  }
  return in.Complete() ? content : PeerRecordContent::kInvalid;
}

}  // namespace tern::replica
