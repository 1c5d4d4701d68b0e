#include "broker/store/state/entry.h"

#include <algorithm>
#include <array>
#include <string>
#include <type_traits>
#include <utility>

#include "broker/store/state/bridge_record.h"
#include "broker/store/state/floor_fields.h"
#include "broker/store/state/message_fields.h"
#include "broker/store/state/presence_event.h"
#include "broker/store/state/shard_split.h"
#include "broker/store/state/shard_time.h"
#include "storage/base/fields.h"

namespace tern::replica {

namespace {

using mqtt::QoS;
using replica::Read;  // of messages
using replica::Write;

constexpr std::uint8_t kCleanStart = 1;
constexpr std::uint8_t kWill = 2;
constexpr std::uint8_t kPublishWill = 1;
constexpr std::uint8_t kNewExpiry = 2;
constexpr std::uint8_t kUnseen = 4;
constexpr std::uint8_t kReplay = 64;
constexpr std::uint8_t kDone = 1;
// The least that a message takes: flags, expiry, and the lengths of topic, properties and payload.
constexpr std::size_t kMessageBytesMin = 1 + 4 + 2 + 4 + 4;

// Of an open entry that begins with a bridge's claim.
constexpr std::uint8_t kBridgeEntryVersion = 3;
// Of the entries that cluster format 8 adds.
constexpr std::uint8_t kFormat8EntryVersion = 4;
// Of an entry that refers to a body.
constexpr std::uint8_t kBodyEntryVersion = 5;
// Of a retain with a version, a subscribe with a floor, and a pick of an ephemeral member.
constexpr std::uint8_t kOrderEntryVersion = 6;
// Of an open entry with an identity. 7 is that of a batch.
constexpr std::uint8_t kIdentityEntryVersion = 8;
// Of an acknowledge entry that resizes a window.
constexpr std::uint8_t kResizeEntryVersion = 8;
// Of a release of several packet identifiers.
constexpr std::uint8_t kRangeEntryVersion = 8;

// An entry begins with its source, its bridge or its wall time. Only that differs between versions.
template <typename Fields>
concept HasSource = requires(const Fields& fields) {
  fields.source;
};

template <typename Fields>
concept HasWallTime = requires(const Fields& fields) {
  fields.wall_time_ms;
};

template <typename Fields>
concept HasBody = requires(const Fields& fields) {
  fields.message;
  fields.body;
};

template <typename Fields>
bool HasOrderFields(const Fields& fields) {
  if constexpr (std::is_same_v<Fields, RetainEntry>) {
    return fields.versioned;
  } else if constexpr (std::is_same_v<Fields, SubscribeEntry>) {
    return !fields.floor.empty();
  } else if constexpr (std::is_same_v<Fields, PickEntry>) {
    return std::ranges::any_of(fields.items, [](const auto& item) { return item.node.raw() != 0; });
  } else {
    return false;
  }
}

template <typename Fields>
std::uint8_t VersionOf(const Fields& fields) {
  if (HasOrderFields(fields)) return kOrderEntryVersion;
  if constexpr (HasBody<Fields>) {
    if (fields.body != 0) return kBodyEntryVersion;
  }
  if constexpr (std::is_same_v<Fields, ReplayEntry>) {
    if (!fields.bodies.empty()) return kBodyEntryVersion;
  }
  if constexpr (std::is_same_v<Fields, EnqueueEntry>) {
    if (std::ranges::count(fields.targets, QoS::k0, &EnqueueEntry::Target::qos) != 0) {
      return kFormat8EntryVersion;
    }
  }
  if constexpr (std::is_same_v<Fields, AcknowledgeEntry>) {
    const auto resizes =
        std::ranges::count(fields.items, Fields::What::kResized, &Fields::Item::what);
    return resizes != 0 ? kResizeEntryVersion : 1;
  }
  if constexpr (std::is_same_v<Fields, ReleaseQos2Entry>)
    return fields.count > 1 ? kRangeEntryVersion : 1;
  if constexpr (HasSource<Fields>) return fields.source.oldest != 0 ? 2 : 1;
  if constexpr (std::is_same_v<Fields, OpenEntry>) {
    if (fields.bridge) return kBridgeEntryVersion;
    if (!fields.identity.empty()) return kIdentityEntryVersion;
  }
  if constexpr (HasWallTime<Fields>) return fields.wall_time_ms != 0 ? kFormat8EntryVersion : 1;
  return 1;
}

template <typename Fields>
void WritePresenceFields(FieldWriter& out, std::uint8_t version, const Fields& fields) {
  if (version != kFormat8EntryVersion && version != kIdentityEntryVersion) return;
  out.Put(fields.wall_time_ms);
  if constexpr (std::is_same_v<Fields, OpenEntry>) {
    out.Put(static_cast<std::uint8_t>(fields.presence.has_value()));
    if (fields.presence) Write(out, *fields.presence);
    if (version == kIdentityEntryVersion) out.PutBytes(fields.identity);
  } else if constexpr (std::is_same_v<Fields, CloseEntry>) {
    out.Put(static_cast<std::uint8_t>(fields.reason));
  }
}

template <typename Fields>
void ReadPresenceFields(FieldReader& in, std::uint8_t version, Fields& fields) {
  const bool present = version == kFormat8EntryVersion || version == kIdentityEntryVersion;
  fields.wall_time_ms = present ? in.Get<std::uint64_t>() : 0;
  in.Demand(fields.wall_time_ms <= kWallTimeMsMax);
  if constexpr (std::is_same_v<Fields, OpenEntry>) {
    const std::uint8_t flags = present ? in.Get<std::uint8_t>() : std::uint8_t{0};
    in.Demand(flags <= 1);
    fields.presence.reset();
    if (flags == 1) Read(in, fields.presence.emplace());
    in.Demand(flags == 0 || fields.wall_time_ms != 0);
    fields.identity = {};
    if (version == kIdentityEntryVersion) fields.identity = in.GetBytes();
  } else if constexpr (std::is_same_v<Fields, CloseEntry>) {
    fields.reason = session::DisconnectReason::kUnknown;
    if (present) Read(in, fields.reason);
  }
}

template <typename Fields>
void WriteSource(FieldWriter& out, std::uint8_t version, const Fields& fields) {
  if constexpr (HasSource<Fields>) {
    const Source& source = fields.source;
    if (version == 1) {
      out.Put(static_cast<std::uint32_t>(source.id.raw()), source.number);
      return;
    }
    out.Put(source.id.raw(), source.number, source.oldest);
  } else if constexpr (std::is_same_v<Fields, OpenEntry>) {
    if (fields.bridge) Write(out, *fields.bridge);
  }
}

template <typename Fields>
void ReadSource(FieldReader& in, std::uint8_t version, Fields& fields) {
  if constexpr (HasSource<Fields>) {
    Source& source = fields.source;
    const bool first = version == 1;
    source.id = SourceId(first ? in.Get<std::uint32_t>() : in.Get<std::uint64_t>());
    source.number = in.Get<std::uint64_t>();
    source.oldest = first ? 0 : in.Get<std::uint64_t>();
    in.Demand((source.id.raw() == 0) == (source.number == 0));
    in.Demand(source.oldest == 0 || source.number != 0);
  } else if constexpr (std::is_same_v<Fields, OpenEntry>) {
    fields.bridge.reset();
    if (version == kBridgeEntryVersion) Read(in, fields.bridge.emplace());
  }
}

template <typename Fields>
void WriteBodyIds(FieldWriter& out, const Fields& fields) {
  if constexpr (HasBody<Fields>) {
    if (fields.body != 0) out.Put(fields.body);
  } else if constexpr (std::is_same_v<Fields, ReplayEntry>) {
    for (const BodyId body : fields.bodies) out.Put(body);
  }
}

template <typename Fields>
void ReadBodyIds(FieldReader& in, std::uint8_t version, Fields& fields) {
  const bool present = version == kBodyEntryVersion;
  if constexpr (HasBody<Fields>) {
    fields.body = present ? in.Get<BodyId>() : 0;
    in.Demand(!present || fields.message.payload.empty());
  } else if constexpr (std::is_same_v<Fields, ReplayEntry>) {
    fields.bodies.resize(present ? fields.messages.size() : 0);
    for (std::size_t i = 0; i < fields.bodies.size(); ++i) {
      fields.bodies[i] = in.Get<BodyId>();
      in.Demand(fields.bodies[i] == 0 || fields.messages[i].payload.empty());
    }
  }
}

// In version 6 these take the place of the body IDs.
template <typename Fields>
void WriteOrderFields(FieldWriter& out, const Fields& fields) {
  if constexpr (std::is_same_v<Fields, RetainEntry>) {
    out.Put(fields.body);
  } else if constexpr (std::is_same_v<Fields, SubscribeEntry>) {
    WriteFloor(out, fields.floor);
  } else if constexpr (std::is_same_v<Fields, PickEntry>) {
    for (const PickEntry::Item& item : fields.items) out.Put(item.node.raw());
  }
}

template <typename Fields>
void ReadOrderFields(FieldReader& in, std::uint8_t version, Fields& fields) {
  [[maybe_unused]] const bool present = version == kOrderEntryVersion;
  if constexpr (std::is_same_v<Fields, RetainEntry>) {
    fields.versioned = present;
    if (present) fields.body = in.Get<BodyId>();
    in.Demand(fields.body == 0 || fields.message.payload.empty());
  } else if constexpr (std::is_same_v<Fields, SubscribeEntry>) {
    fields.floor = present ? ReadFloor(in) : session::RetainedFloor();
  } else if constexpr (std::is_same_v<Fields, PickEntry>) {
    for (PickEntry::Item& item : fields.items) {
      item.node = Incarnation(present ? in.Get<std::uint64_t>() : 0);
    }
  }
}

// ---- Kinds ------------------------------------------------------------------------------------

void Write(FieldWriter& out, const OpenEntry& open) {
  out.PutText(open.client_id);
  out.Put(open.connection.raw());
  out.Put(
      static_cast<std::uint8_t>((open.clean_start ? kCleanStart : 0U) | (open.will ? kWill : 0U)));
  out.Put(open.expiry_s);
  out.Put(open.window);
  out.PutText(open.user_name);
  out.Put(open.incarnation.raw());
  if (!open.will) return;
  out.Put(open.will->delay_s);
  Write(out, open.will->message);
  out.PutBytes(open.will->owner);
}

void Read(FieldReader& in, OpenEntry& open) {
  open.client_id = in.GetText();
  open.connection = ConnectionId(in.Get<std::uint64_t>());
  const auto flags = in.Get<std::uint8_t>();
  in.Demand(open.connection.raw() != 0 && flags <= (kCleanStart | kWill));
  open.clean_start = (flags & kCleanStart) != 0;
  open.expiry_s = in.Get<std::uint32_t>();
  open.window = in.Get<std::uint16_t>();
  open.user_name = in.GetText();
  open.incarnation = Incarnation(in.Get<std::uint64_t>());
  open.will.reset();
  if ((flags & kWill) == 0) return;
  open.will.emplace();
  open.will->delay_s = in.Get<std::uint32_t>();
  Read(in, open.will->message);
  open.will->owner = in.GetBytes();
}

void Write(FieldWriter& out, const CloseEntry& close) {
  out.PutText(close.client_id);
  out.Put(close.connection.raw());
  out.Put(static_cast<std::uint8_t>((close.publish_will ? kPublishWill : 0U) |
                                    (close.expiry_s ? kNewExpiry : 0U) |
                                    (close.unseen ? kUnseen : 0U)));
  out.Put(close.expiry_s.value_or(0));
  out.Put(close.sent_up_to);
  out.Put(close.incarnation.raw());
}

void Read(FieldReader& in, CloseEntry& close) {
  close.client_id = in.GetText();
  close.connection = ConnectionId(in.Get<std::uint64_t>());
  const auto flags = in.Get<std::uint8_t>();
  close.publish_will = (flags & kPublishWill) != 0;
  const auto expiry_s = in.Get<std::uint32_t>();
  close.expiry_s.reset();
  if ((flags & kNewExpiry) != 0) close.expiry_s = expiry_s;
  in.Demand(close.connection.raw() != 0 && flags <= (kPublishWill | kNewExpiry | kUnseen) &&
            (close.expiry_s || expiry_s == 0));
  close.unseen = (flags & kUnseen) != 0;
  close.sent_up_to = in.Get<std::uint64_t>();
  in.Demand(!close.unseen || close.sent_up_to == 0);
  close.incarnation = Incarnation(in.Get<std::uint64_t>());
}

void Write(FieldWriter& out, const SubscribeEntry& subscribe) {
  out.Put(subscribe.session.raw());
  out.Put(static_cast<std::uint32_t>(subscribe.items.size()));
  for (const SubscribeEntry::Item& item : subscribe.items) {
    const session::SubscriptionOptions& options = item.options;
    out.PutText(item.filter);
    out.Put(static_cast<std::uint8_t>(PackOptions(options) | (item.replay ? kReplay : 0U)));
    out.Put(options.identifier);
  }
}

void Read(FieldReader& in, SubscribeEntry& subscribe) {
  subscribe.session = SessionId(in.Get<std::uint64_t>());
  subscribe.items.resize(in.GetCount(2 + 1 + 4));
  for (SubscribeEntry::Item& item : subscribe.items) {
    item.filter = in.GetText();
    const auto packed = in.Get<std::uint8_t>();
    in.Demand(!item.filter.empty());
    UnpackOptions(in, packed & static_cast<std::uint8_t>(~kReplay), item.options);
    item.replay = (packed & kReplay) != 0;
    item.options.identifier = in.Get<std::uint32_t>();
  }
}

void Write(FieldWriter& out, const UnsubscribeEntry& unsubscribe) {
  out.Put(unsubscribe.session.raw());
  out.Put(static_cast<std::uint32_t>(unsubscribe.filters.size()));
  for (const std::string_view filter : unsubscribe.filters) out.PutText(filter);
}

void Read(FieldReader& in, UnsubscribeEntry& unsubscribe) {
  unsubscribe.session = SessionId(in.Get<std::uint64_t>());
  unsubscribe.filters.resize(in.GetCount(2));
  for (std::string_view& filter : unsubscribe.filters) filter = in.GetText();
}

void Write(FieldWriter& out, const EnqueueEntry& enqueue) {
  Write(out, enqueue.message);
  out.Put(static_cast<std::uint32_t>(enqueue.targets.size()));
  for (const EnqueueEntry::Target& target : enqueue.targets) {
    out.Put(target.session.raw(), PackTargetFlags(target.qos, target.retain, target.is_charged));
    out.PutText(target.group);
    out.Put(static_cast<std::uint32_t>(target.identifiers.size()));
    for (const std::uint32_t identifier : target.identifiers) out.Put(identifier);
  }
}

void Read(FieldReader& in, EnqueueEntry& enqueue) {
  Read(in, enqueue.message);
  enqueue.targets.resize(in.GetCount(8 + 1 + 2 + 4));
  for (EnqueueEntry::Target& target : enqueue.targets) {
    target.session = SessionId(in.Get<std::uint64_t>());
    ReadTargetFlags(in, target.qos, target.retain, target.is_charged);
    target.group = in.GetText();
    target.identifiers.resize(in.GetCount(4));
    for (std::uint32_t& identifier : target.identifiers) identifier = in.Get<std::uint32_t>();
  }
}

void Write(FieldWriter& out, const AcknowledgeEntry& acknowledge) {
  out.Put(static_cast<std::uint32_t>(acknowledge.items.size()));
  for (const AcknowledgeEntry::Item& item : acknowledge.items) {
    out.Put(item.session.raw(), item.sequence, static_cast<std::uint8_t>(item.what));
  }
}

void Read(FieldReader& in, AcknowledgeEntry& acknowledge) {
  acknowledge.items.resize(in.GetCount(8 + 8 + 1));
  for (AcknowledgeEntry::Item& item : acknowledge.items) {
    item.session = SessionId(in.Get<std::uint64_t>());
    item.sequence = in.Get<std::uint64_t>();
    const auto what = in.Get<std::uint8_t>();
    in.Demand((what >= 1 && what <= 3) || (what == 4 && item.sequence <= UINT16_MAX));
    item.what = static_cast<AcknowledgeEntry::What>(what);
  }
}

void Write(FieldWriter& out, const TakeQos2Entry& take) {
  out.Put(take.session.raw(), take.packet_id);
  Write(out, take.message);
}

void Read(FieldReader& in, TakeQos2Entry& take) {
  take.session = SessionId(in.Get<std::uint64_t>());
  take.packet_id = in.Get<std::uint16_t>();
  Read(in, take.message);
}

void Write(FieldWriter& out, const ReleaseQos2Entry& release) {
  out.Put(release.session.raw());
  out.Put(release.packet_id);
  if (release.count > 1) out.Put(release.count);
}

void Read(FieldReader& in, ReleaseQos2Entry& release) {
  release.session = SessionId(in.Get<std::uint64_t>());
  release.packet_id = in.Get<std::uint16_t>();
  release.count = 1;
  if (in.left() == 0) return;
  release.count = in.Get<std::uint16_t>();
  in.Demand(release.count > 1 && release.packet_id + release.count - 1 <= UINT16_MAX);
}

void Write(FieldWriter& out, const RetainEntry& retain) {
  Write(out, retain.message);
}

void Read(FieldReader& in, RetainEntry& retain) {
  Read(in, retain.message);
}

void Write(FieldWriter& out, const PassTimeEntry& pass) {
  out.Put(pass.at_most);
}

void Read(FieldReader& in, PassTimeEntry& pass) {
  pass.at_most = in.Get<std::uint32_t>();
}

void Write(FieldWriter& out, const TrimOutboxEntry& trim) {
  out.Put(trim.up_to);
}

void Read(FieldReader& in, TrimOutboxEntry& trim) {
  trim.up_to = in.Get<std::uint64_t>();
}

void Write(FieldWriter& out, const ReplayEntry& replay) {
  out.Put(replay.session.raw());
  out.Put(replay.replay);
  out.Put(replay.page);
  out.Put(static_cast<std::uint8_t>(replay.done ? kDone : 0U));
  out.PutBytes(AsBytes(replay.cursor));
  out.Put(static_cast<std::uint32_t>(replay.messages.size()));
  for (const mqtt::MessageView& message : replay.messages) Write(out, message);
}

void Read(FieldReader& in, ReplayEntry& replay) {
  replay.session = SessionId(in.Get<std::uint64_t>());
  replay.replay = in.Get<std::uint64_t>();
  replay.page = in.Get<std::uint32_t>();
  const auto flags = in.Get<std::uint8_t>();
  replay.done = flags == kDone;
  replay.cursor = AsText(in.GetBytes());
  in.Demand(flags <= kDone && !(replay.done && !replay.cursor.empty()));
  replay.messages.resize(in.GetCount(kMessageBytesMin));
  for (mqtt::MessageView& message : replay.messages) Read(in, message);
}

void Write(FieldWriter& out, const LoseConnectionsEntry& lose) {
  out.Put(lose.incarnation.raw());
  out.Put(lose.at_most);
}

void Read(FieldReader& in, LoseConnectionsEntry& lose) {
  lose.incarnation = Incarnation(in.Get<std::uint64_t>());
  lose.at_most = in.Get<std::uint32_t>();
}

void Write(FieldWriter& out, const CompareEntry& compare) {
  for (const StatePlace* place : {&compare.after, &compare.last}) {
    out.Put(static_cast<std::uint8_t>(place->part));
    out.PutText(place->key);
  }
}

void Read(FieldReader& in, CompareEntry& compare) {
  for (StatePlace* place : {&compare.after, &compare.last}) {
    const auto part = in.Get<std::uint8_t>();
    in.Demand(part >= 1 && part <= 3);
    place->part = static_cast<StatePart>(part);
    place->key = in.GetText();
  }
  const StatePlace& after = compare.after;
  const StatePlace& last = compare.last;
  in.Demand(last.key.empty() == (last.part == StatePart::kRest));
  in.Demand(after.part < last.part || (after.part == last.part && after.key <= last.key));
}

void Write(FieldWriter& out, const PickEntry& pick) {
  out.Put(pick.number);
  out.Put(static_cast<std::uint32_t>(pick.items.size()));
  for (const PickEntry::Item& item : pick.items) {
    out.PutText(item.group);
    out.Put(item.section);
  }
}

void Read(FieldReader& in, PickEntry& pick) {
  pick.number = in.Get<std::uint64_t>();
  pick.items.resize(in.GetCount(2 + 4));
  for (PickEntry::Item& item : pick.items) {
    item.group = in.GetText();
    in.Demand(!item.group.empty());
    item.section = in.Get<std::uint32_t>();
  }
}

void Write(FieldWriter& out, const LimitsEntry& entry) {
  Write(out, entry.limits);
}

void Read(FieldReader& in, LimitsEntry& entry) {
  Read(in, entry.limits);
}

void Write(FieldWriter& out, const ChunkEntry& chunk) {
  out.Put(chunk.body);
  out.Put(chunk.size);
  out.Put(chunk.offset);
  out.Put(static_cast<std::uint8_t>(chunk.resident));
  out.PutBytes(chunk.bytes);
}

void Read(FieldReader& in, ChunkEntry& chunk) {
  chunk.body = in.Get<BodyId>();
  chunk.size = in.Get<std::uint32_t>();
  chunk.offset = in.Get<std::uint32_t>();
  const auto flags = in.Get<std::uint8_t>();
  chunk.resident = flags == 1;
  chunk.bytes = in.GetBytes();
  in.Demand(chunk.body != 0 && flags <= 1 && chunk.size <= kBodyBytesMax && !chunk.bytes.empty() &&
            chunk.offset + chunk.bytes.size() <= chunk.size);
}

void Write(FieldWriter& out, const UnpinEntry& unpin) {
  out.Put(static_cast<std::uint32_t>(unpin.bodies.size()));
  for (const BodyId body : unpin.bodies) out.Put(body);
}

void Read(FieldReader& in, UnpinEntry& unpin) {
  unpin.bodies.resize(in.GetCount(sizeof(BodyId)));
  for (BodyId& body : unpin.bodies) body = in.Get<BodyId>();
}

void Write(FieldWriter& out, const DeferEntry& defer) {
  out.Put(static_cast<std::uint8_t>((defer.retain ? 1U : 0U) | (defer.prunes ? 2U : 0U)));
}

void Read(FieldReader& in, DeferEntry& defer) {
  const auto flags = in.Get<std::uint8_t>();
  defer.retain = (flags & 1U) != 0;
  defer.prunes = (flags & 2U) != 0;
  in.Demand(flags <= 3 && defer.source.number != 0);
}

void Write(FieldWriter& out, const SealEntry& seal) {
  out.Put(seal.attempt);
}

void Read(FieldReader& in, SealEntry& seal) {
  seal.attempt = in.Get<std::uint32_t>();
  in.Demand(seal.attempt != 0);
}

void Write(FieldWriter& out, const ClockEntry& clock) {
  out.Put(clock.wall_ms);
  out.Put(clock.downtime_ms);
}

void Read(FieldReader& in, ClockEntry& clock) {
  clock.wall_ms = in.Get<std::uint64_t>();
  clock.downtime_ms = in.Get<std::uint64_t>();
  in.Demand(clock.wall_ms <= kWallTimeMsMax && clock.downtime_ms <= kDowntimeMsMax);
}

void Write(FieldWriter& out, const SplitEntry& split) {
  out.Put(split.bootstrap_shards, split.child, split.term, split.forgets);
}

void Read(FieldReader& in, SplitEntry& split) {
  split.bootstrap_shards = in.Get<std::uint32_t>();
  split.child = in.Get<std::uint32_t>();
  split.term = in.Get<std::uint64_t>();
  split.forgets = in.Get<std::uint32_t>();
  in.Demand(ShardSplit::IsValid(split.bootstrap_shards, split.child));
}

// Flattened, so that the reader stays in registers. False if the entry is corrupted.
template <typename OfKind, typename Tuple>
[[gnu::flatten]] bool ReadKind(std::span<const std::uint8_t> bytes, std::uint8_t version,
                               Tuple& kinds, EntryDecoder::Fields& fields) {
  FieldReader in(bytes);
  auto& of_kind = std::get<OfKind>(kinds);
  ReadSource(in, version, of_kind);
  if constexpr (HasWallTime<OfKind>) ReadPresenceFields(in, version, of_kind);
  Read(in, of_kind);
  ReadBodyIds(in, version, of_kind);
  ReadOrderFields(in, version, of_kind);
  fields = &of_kind;
  return in.Complete() && version == VersionOf(of_kind);
}

// By kind, less one.
template <typename... Kinds>
const auto& GetReaders(const std::tuple<Kinds...>& /*kinds*/) {
  static constexpr std::array kReaders = {&ReadKind<Kinds, std::tuple<Kinds...>>...};
  return kReaders;
}

template <typename Fields, std::size_t kAt = 0>
constexpr std::uint8_t KindOf() {
  if constexpr (std::is_same_v<std::variant_alternative_t<kAt, EntryFields>, Fields>) {
    return kAt + 1;
  } else {
    return KindOf<Fields, kAt + 1>();
  }
}

}  // namespace

std::vector<std::uint8_t> EncodeEntry(const ShardEntry& entry) {
  FieldWriter out;
  std::visit([&](const auto& fields) { EncodeFields(entry.time_ms, fields, out); }, entry.fields);
  return out.Take();
}

template <typename Fields>
void EncodeFields(std::uint64_t time_ms, const Fields& fields, FieldWriter& out) {
  const std::uint8_t version = VersionOf(fields);
  out.Put(version, KindOf<Fields>(), time_ms);
  WriteSource(out, version, fields);
  if constexpr (HasWallTime<Fields>) WritePresenceFields(out, version, fields);
  Write(out, fields);
  if (version == kOrderEntryVersion) return WriteOrderFields(out, fields);
  WriteBodyIds(out, fields);
}

template void EncodeFields(std::uint64_t, const OpenEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const CloseEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const SubscribeEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const UnsubscribeEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const EnqueueEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const AcknowledgeEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const TakeQos2Entry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const ReleaseQos2Entry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const RetainEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const PassTimeEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const TrimOutboxEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const ReplayEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const LoseConnectionsEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const CompareEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const PickEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const LimitsEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const ChunkEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const UnpinEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const DeferEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const SealEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const ClockEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const AppendEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const TrimStreamEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const DropStreamEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const StartQueueEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const SettleEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const PositionsEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const AdvanceSinkEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const UpgradeStreamsEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const RemoveRecordsEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const RewindSinkEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const NoteSinkEntry&, FieldWriter&);
template void EncodeFields(std::uint64_t, const SplitEntry&, FieldWriter&);

Status EntryDecoder::Decode(std::span<const std::uint8_t> bytes, std::uint64_t& time_ms,
                            Fields& fields) {
  FieldReader in(bytes);
  const auto version = in.Get<std::uint8_t>();
  const auto kind = in.Get<std::uint8_t>();
  time_ms = in.Get<std::uint64_t>();
  if (!in.ok() || version == 0 || kind == 0) {
    return {Status::Kind::kCorrupt, "a shard log entry has a truncated header"};
  }
  const auto& readers = GetReaders(kinds_);
  if (version > kEntryVersion || kind > readers.size()) {
    return {Status::Kind::kNotSupported,
            "a shard log entry has version " + std::to_string(version) + " and kind " +
                std::to_string(kind) +
                ", which this version of TernMQ does not support; upgrade it"};
  }
  if (!readers[kind - 1](bytes.last(in.left()), version, kinds_, fields)) {
    return {Status::Kind::kCorrupt,
            "a shard log entry of kind " + std::to_string(kind) + " is corrupted"};
  }
  return {};
}

Status DecodeEntry(std::span<const std::uint8_t> bytes, ShardEntry& entry) {
  EntryDecoder decoder;
  EntryDecoder::Fields fields;
  Status status = decoder.Decode(bytes, entry.time_ms, fields);
  if (status.ok()) {
    std::visit([&entry](const auto* of_kind) { entry.fields = *of_kind; }, fields);
  }
  return status;
}

}  // namespace tern::replica
