#include "broker/store/state/rows.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/store/state/message_fields.h"

namespace tern::replica {

namespace {

constexpr std::uint8_t kRowVersion = 1;
// Of a shard's numbers, where there are sources or picks that version 1 does not know.
constexpr std::uint8_t kCountsVersion = 2;
// Of a shard's numbers once its log has set limits.
constexpr std::uint8_t kLimitsVersion = 3;
// Of the head of a queue that has dropped messages.
constexpr std::uint8_t kDroppedVersion = 2;
// Of the session of a bridge.
constexpr std::uint8_t kBridgeRowVersion = 2;
// Of a record whose connection has presence.
constexpr std::uint8_t kPresenceRowVersion = 3;
// Of a session with an identity, which precedes a row of an earlier version.
constexpr std::uint8_t kIdentityRowVersion = 4;
// Of an item of the outbox with picks.
constexpr std::uint8_t kPicksVersion = 2;
// Of a shard's numbers while some are deferred.
constexpr std::uint8_t kDeferredVersion = 4;
// Of a shard's numbers after a seal.
constexpr std::uint8_t kSealedVersion = 5;
// Of a shard's clock. Older programs read the row as a shard's numbers, and refuse it as too new.
constexpr std::uint8_t kClockRowVersion = 6;
constexpr std::uint8_t kSplitRowVersion = 7;
// Of an index block, a retained value and an item of the outbox that refer to a body.
constexpr std::uint8_t kBodyRowVersion = 2;
constexpr std::uint8_t kOutboxBodyVersion = 3;
// Of an item of the outbox with a pick of an ephemeral member.
constexpr std::uint8_t kNodePicksVersion = 4;
// Of an item of the outbox with an expiry, which precedes a row of an earlier version.
constexpr std::uint8_t kOutboxExpiryVersion = 5;
// Of an index block with a message that is charged to a tenant.
constexpr std::uint8_t kChargedBlockVersion = 3;
constexpr std::uint8_t kPinned = 1;
constexpr std::uint8_t kResident = 2;
constexpr std::uint8_t kDurable = 1;
constexpr std::uint8_t kHasWill = 2;
constexpr std::uint8_t kResumed = 4;
constexpr std::uint8_t kQosBits = 3;
constexpr std::uint8_t kRetain = 4;
constexpr std::uint8_t kReceived = 8;
constexpr std::uint8_t kGrouped = 16;
constexpr std::uint8_t kExpires = 32;
constexpr std::uint8_t kHasBody = 64;
constexpr std::uint8_t kHasPayer = 128;
constexpr std::uint8_t kInQueue = 1;
// Place, flags and cost of a message in a block.
constexpr std::size_t kPlacedBytesMin = 1 + 1 + 4;

void Begin(FieldWriter& out) {
  out.Clear();
  out.Put(kRowVersion);
}

// `read` takes the version, which is at most `newest`, and the fields after it.
template <typename ReadFields>
Status DecodeVersions(const char* what, std::string_view value, std::uint8_t newest,
                      const ReadFields& read) {
  FieldReader in(AsBytes(value));
  const auto version = in.Get<std::uint8_t>();
  if (version > newest) {
    return {Status::Kind::kNotSupported,
            std::string("a row of ") + what + " has version " + std::to_string(version) +
                ", which this version of TernMQ does not support; upgrade it"};
  }
  in.Demand(version != 0);
  read(version, in);
  if (in.Complete()) return {};
  return {Status::Kind::kCorrupt, std::string("a row of ") + what + " is corrupted"};
}

template <typename ReadFields>
Status DecodeFields(const char* what, std::string_view value, const ReadFields& read) {
  return DecodeVersions(what, value, kRowVersion,
                        [&read](std::uint8_t, FieldReader& in) { read(in); });
}

session::MessageRef ReadMessage(FieldReader& in) {
  mqtt::MessageView message;
  Read(in, message);
  return in.ok() ? session::MessageRef(message) : session::MessageRef();
}

void ReadOptions(FieldReader& in, session::SubscriptionOptions& options) {
  UnpackOptions(in, in.Get<std::uint8_t>(), options);
  options.identifier = in.Get<std::uint32_t>();
}

bool HasDeferred(const ShardCounts& counts) {
  return std::ranges::any_of(counts.taken, [](const auto& entry) {
    return !entry.second.deferred_enqueues.empty() || !entry.second.deferred_retains.empty();
  });
}

void WriteNumbers(FieldWriter& out, const std::set<std::uint64_t>& numbers) {
  out.Put(static_cast<std::uint32_t>(numbers.size()));
  for (const std::uint64_t number : numbers) out.Put(number);
}

void ReadNumbers(FieldReader& in, std::set<std::uint64_t>& numbers) {
  for (std::uint32_t left = in.GetCount(8); left > 0; --left) {
    const auto number = in.Get<std::uint64_t>();
    in.Demand(numbers.empty() || *numbers.rbegin() < number);
    numbers.insert(numbers.end(), number);
  }
}

std::uint8_t GetBlockVersion(std::span<const QueuedMessage> messages) {
  std::uint8_t version = kRowVersion;
  for (const QueuedMessage& message : messages) {
    if (message.payer != 0) return kChargedBlockVersion;
    if (message.body != 0) version = kBodyRowVersion;
  }
  return version;
}

BodyId ReadBodyId(FieldReader& in) {
  const auto body = in.Get<BodyId>();
  in.Demand(body != 0);
  return body;
}

}  // namespace

// ---- The shard ----------------------------------------------------------------------------------

std::string_view EncodeRow(FieldWriter& out, const ShardCounts& counts) {
  const bool sealed = counts.sealed_attempt != 0;
  const bool deferred = sealed || HasDeferred(counts);
  const bool first =
      !deferred && !counts.limits && std::ranges::all_of(counts.taken, [](const auto& entry) {
        return entry.first.raw() <= UINT32_MAX && entry.second.picked.empty();
      });
  out.Clear();
  if (deferred) {
    out.Put(sealed ? kSealedVersion : kDeferredVersion);
    if (sealed) out.Put(counts.sealed_attempt);
    out.Put(static_cast<std::uint8_t>(counts.limits.has_value()));
    if (counts.limits) Write(out, *counts.limits);
  } else if (counts.limits) {
    out.Put(kLimitsVersion);
    Write(out, *counts.limits);
  } else {
    out.Put(first ? kRowVersion : kCountsVersion);
  }
  out.Put(counts.now_ms);
  out.Put(counts.last_session);
  out.Put(counts.last_outbox);
  out.Put(static_cast<std::uint32_t>(counts.taken.size()));
  for (const auto& [source, taken] : counts.taken) {
    if (first) {
      out.Put(static_cast<std::uint32_t>(source.raw()));
    } else {
      out.Put(source.raw());
    }
    out.Put(taken.enqueued);
    out.Put(taken.retained);
    if (first) continue;
    out.Put(static_cast<std::uint32_t>(taken.picked.size()));
    for (const Taken::Picked& picked : taken.picked) {
      out.Put(picked.number);
      out.PutText(picked.group);
    }
    if (!deferred) continue;
    WriteNumbers(out, taken.deferred_enqueues);
    WriteNumbers(out, taken.deferred_retains);
  }
  return out.text();
}

Status DecodeRow(std::string_view value, ShardCounts& counts) {
  const auto read = [&](std::uint8_t version, FieldReader& in) {
    const bool sealed = version == kSealedVersion;
    const bool deferred = sealed || version == kDeferredVersion;
    if (sealed) counts.sealed_attempt = in.Get<std::uint32_t>();
    const std::uint8_t flags = deferred ? in.Get<std::uint8_t>() : std::uint8_t{0};
    in.Demand(flags <= 1);
    if (version == kLimitsVersion || flags == 1) Read(in, counts.limits.emplace());
    counts.now_ms = in.Get<std::uint64_t>();
    counts.last_session = in.Get<std::uint64_t>();
    counts.last_outbox = in.Get<std::uint64_t>();
    for (std::uint32_t left = in.GetCount(4 + 8 + 8); left > 0; --left) {
      const SourceId source(version == 1 ? in.Get<std::uint32_t>() : in.Get<std::uint64_t>());
      in.Demand(source.raw() != 0 &&
                (counts.taken.empty() || counts.taken.rbegin()->first < source));
      Taken& taken = counts.taken[source];
      taken.enqueued = in.Get<std::uint64_t>();
      taken.retained = in.Get<std::uint64_t>();
      if (version == 1) continue;
      for (std::uint32_t picks = in.GetCount(8 + 2); picks > 0; --picks) {
        const auto number = in.Get<std::uint64_t>();
        taken.picked.push_back({number, std::string(in.GetText())});
      }
      if (!deferred) continue;
      ReadNumbers(in, taken.deferred_enqueues);
      ReadNumbers(in, taken.deferred_retains);
    }
    in.Demand(sealed ? counts.sealed_attempt != 0 : deferred == HasDeferred(counts));
  };
  return DecodeVersions("a shard's counters", value, kSealedVersion, read);
}

std::string_view EncodeRow(FieldWriter& out, const LoggedClock& clock) {
  out.Clear();
  out.Put(kClockRowVersion);
  out.Put(clock.shard_ms);
  out.Put(clock.wall_ms);
  out.Put(clock.downtime_ms);
  return out.text();
}

Status DecodeRow(std::string_view value, LoggedClock& clock) {
  const auto read = [&](std::uint8_t version, FieldReader& in) {
    clock.shard_ms = in.Get<std::uint64_t>();
    clock.wall_ms = in.Get<std::uint64_t>();
    clock.downtime_ms = in.Get<std::uint64_t>();
    in.Demand(version == kClockRowVersion && clock.wall_ms <= kWallTimeMsMax &&
              clock.downtime_ms <= kDowntimeMsMax);
  };
  return DecodeVersions("a shard's clock", value, kClockRowVersion, read);
}

std::string_view EncodeRow(FieldWriter& out, const ShardSplit& split) {
  out.Clear();
  out.Put(kSplitRowVersion, split.bootstrap_shards, split.child, split.term,
          static_cast<std::uint8_t>(split.stage));
  out.PutText(split.last_seen);
  return out.text();
}

Status DecodeRow(std::string_view value, ShardSplit& split) {
  using Stage = ShardSplit::Stage;
  const auto read = [&](std::uint8_t version, FieldReader& in) {
    split.bootstrap_shards = in.Get<std::uint32_t>();
    split.child = in.Get<std::uint32_t>();
    split.term = in.Get<std::uint64_t>();
    split.stage = static_cast<Stage>(in.Get<std::uint8_t>());
    split.last_seen = in.GetText();
    in.Demand(version == kSplitRowVersion && split.stage >= Stage::kFrozen &&
              split.stage <= Stage::kDone &&
              ShardSplit::IsValid(split.bootstrap_shards, split.child));
  };
  return DecodeVersions("a shard's split", value, kSplitRowVersion, read);
}

Status DecodeOrderRow(const char* what, std::string_view value,
                      const std::function<void(FieldReader&)>& read) {
  return DecodeVersions(what, value, kOrderRowVersion, [&](std::uint8_t version, FieldReader& in) {
    in.Demand(version == kOrderRowVersion);
    read(in);
  });
}

// ---- Sessions -----------------------------------------------------------------------------------

std::string_view EncodeRow(FieldWriter& out, const SessionRecord& record) {
  out.Clear();
  if (record.identity != nullptr) {
    out.Put(kIdentityRowVersion);
    out.PutBytes(AsBytes(*record.identity));
  }
  if (record.presence != nullptr) {
    out.Put(kPresenceRowVersion);
    Write(out, *record.presence);
    out.Put(static_cast<std::uint8_t>(record.bridge != nullptr));
  } else {
    out.Put(record.bridge != nullptr ? kBridgeRowVersion : kRowVersion);
  }
  if (record.bridge != nullptr) record.bridge->Encode(out);
  out.Put(static_cast<std::uint8_t>((record.durable ? kDurable : 0U) |
                                    (record.will != nullptr ? kHasWill : 0U) |
                                    (record.resumed ? kResumed : 0U)));
  out.Put(record.id.raw());
  out.Put(record.connection.raw());
  out.Put(record.incarnation.raw());
  out.Put(record.window);
  out.Put(record.expiry_s);
  out.Put(record.expires_at_ms);
  out.Put(record.will_at_ms);
  out.Put(record.last_replay);
  out.PutText(record.user_name);
  if (record.will == nullptr) return out.text();
  out.Put(record.will->delay_s);
  out.PutBytes(AsBytes(record.will->owner));
  Write(out, record.will->message->view());
  return out.text();
}

Status DecodeRow(std::string_view value, SessionRecord& record) {
  const auto read = [&](std::uint8_t version, FieldReader& in) {
    if (version == kIdentityRowVersion) {
      record.identity = std::make_unique<std::string>(AsText(in.GetBytes()));
      version = in.Get<std::uint8_t>();
      in.Demand(!record.identity->empty() && version != 0 && version < kIdentityRowVersion);
    }
    bool has_bridge = version == kBridgeRowVersion;
    if (version == kPresenceRowVersion) {
      record.presence = std::make_unique<session::PresenceClaim>();
      Read(in, *record.presence);
      const auto more = in.Get<std::uint8_t>();
      in.Demand(more <= 1);
      has_bridge = more == 1;
    }
    if (has_bridge) {
      record.bridge = std::make_unique<BridgeRecord>();
      record.bridge->Decode(in);
    }
    const auto flags = in.Get<std::uint8_t>();
    in.Demand(flags <= (kDurable | kHasWill | kResumed));
    record.durable = (flags & kDurable) != 0;
    record.resumed = (flags & kResumed) != 0;
    record.id = SessionId(in.Get<std::uint64_t>());
    in.Demand(record.id.raw() != 0);
    record.connection = ConnectionId(in.Get<std::uint64_t>());
    in.Demand(record.presence == nullptr || record.connected());
    record.incarnation = Incarnation(in.Get<std::uint64_t>());
    record.window = in.Get<std::uint16_t>();
    record.expiry_s = in.Get<std::uint32_t>();
    record.expires_at_ms = in.Get<std::uint64_t>();
    record.will_at_ms = in.Get<std::uint64_t>();
    record.last_replay = in.Get<std::uint64_t>();
    record.user_name = in.GetText();
    if ((flags & kHasWill) == 0) return;
    record.will = std::make_unique<KeptWill>();
    record.will->delay_s = in.Get<std::uint32_t>();
    record.will->owner = AsText(in.GetBytes());
    record.will->message = ReadMessage(in);
  };
  return DecodeVersions("a session", value, kIdentityRowVersion, read);
}

std::string_view EncodeRow(FieldWriter& out, const session::SubscriptionOptions& options) {
  Begin(out);
  out.Put(PackOptions(options));
  out.Put(options.identifier);
  return out.text();
}

Status DecodeRow(std::string_view value, session::SubscriptionOptions& options) {
  return DecodeFields("a subscription", value, [&](FieldReader& in) { ReadOptions(in, options); });
}

std::string_view EncodeRow(FieldWriter& out, const ReceivedQos2& received) {
  Begin(out);
  out.Put(received.outbox_number);
  return out.text();
}

Status DecodeRow(std::string_view value, ReceivedQos2& received) {
  return DecodeFields("a received packet identifier", value,
                      [&](FieldReader& in) { received.outbox_number = in.Get<std::uint64_t>(); });
}

std::string_view EncodeRow(FieldWriter& out, const KeptReplay& replay) {
  Begin(out);
  out.Put(PackOptions(replay.options));
  out.Put(replay.options.identifier);
  out.Put(replay.pages);
  out.PutText(replay.filter);
  out.PutBytes(AsBytes(replay.cursor));
  return out.text();
}

Status DecodeRow(std::string_view value, KeptReplay& replay) {
  return DecodeFields("a replay", value, [&](FieldReader& in) {
    ReadOptions(in, replay.options);
    replay.pages = in.Get<std::uint32_t>();
    replay.filter = in.GetText();
    replay.cursor = AsText(in.GetBytes());
  });
}

// ---- Queues -------------------------------------------------------------------------------------

std::string_view EncodeRow(FieldWriter& out, const QueueHead& head) {
  out.Clear();
  out.Put(head.dropped == 0 ? kRowVersion : kDroppedVersion);
  out.Put(head.last_sequence);
  out.Put(head.sent_up_to);
  if (head.dropped != 0) out.Put(head.dropped);
  return out.text();
}

Status DecodeRow(std::string_view value, QueueHead& head) {
  const auto read = [&](std::uint8_t version, FieldReader& in) {
    head.last_sequence = in.Get<std::uint64_t>();
    head.sent_up_to = in.Get<std::uint64_t>();
    in.Demand(head.sent_up_to <= head.last_sequence);
    if (version != kDroppedVersion) return;
    head.dropped = in.Get<std::uint64_t>();
    in.Demand(head.dropped != 0);
  };
  return DecodeVersions("a queue's index", value, kDroppedVersion, read);
}

std::string_view EncodeRow(FieldWriter& out, std::span<const QueuedMessage> block,
                           const TenantCounts& payers) {
  out.Clear();
  out.Put(GetBlockVersion(block));
  for (const QueuedMessage& message : block) {
    const bool expires = message.expires_at_ms != kNeverMs;
    out.Put(static_cast<std::uint8_t>(message.sequence % kQueueBlock));
    out.Put(static_cast<std::uint8_t>(
        static_cast<unsigned>(message.qos) | (message.retain ? kRetain : 0U) |
        (message.received ? kReceived : 0U) | (message.grouped ? kGrouped : 0U) |
        (expires ? kExpires : 0U) | (message.body != 0 ? kHasBody : 0U) |
        (message.payer != 0 ? kHasPayer : 0U)));
    out.Put(message.cost);
    if (expires) out.Put(message.expires_at_ms);
    if (message.body != 0) out.Put(message.body);
    if (message.payer != 0) out.PutText(payers.GetName(message.payer));
  }
  return out.text();
}

Status DecodeRow(std::string_view value, std::uint64_t block, std::vector<QueuedMessage>& messages,
                 TenantCounts& payers) {
  const auto read = [&](std::uint8_t version, FieldReader& in) {
    const std::size_t before = messages.size();
    unsigned next_place = 0;
    in.Demand(in.left() >= kPlacedBytesMin && block < UINT64_MAX / kQueueBlock);
    // A short queue gets what it takes; a long one grows as fast as it does otherwise.
    const std::size_t size = messages.size() + in.left() / kPlacedBytesMin;
    if (size > messages.capacity()) {
      messages.reserve(std::max(size, messages.size() + messages.size() / 2));
    }
    while (in.left() > 0) {
      QueuedMessage message;
      const auto place = in.Get<std::uint8_t>();
      const auto flags = in.Get<std::uint8_t>();
      message.cost = in.Get<std::uint32_t>();
      message.sequence = block * kQueueBlock + place;
      in.Demand(place >= next_place && place < kQueueBlock && message.sequence != 0 &&
                (flags & kQosBits) <= 2);
      next_place = place + 1U;
      message.qos = static_cast<mqtt::QoS>(flags & kQosBits);
      message.retain = (flags & kRetain) != 0;
      message.received = (flags & kReceived) != 0;
      message.grouped = (flags & kGrouped) != 0;
      if ((flags & kExpires) != 0) {
        message.expires_at_ms = in.Get<std::uint64_t>();
        in.Demand(message.expires_at_ms != kNeverMs);
      }
      if ((flags & kHasBody) != 0) message.body = ReadBodyId(in);
      if ((flags & kHasPayer) != 0) {
        message.SetPayer(payers.FindOrAdd(in.GetText()));
        in.Demand(message.payer != 0);
      }
      if (!in.ok()) return;
      messages.push_back(std::move(message));
    }
    in.Demand(version == GetBlockVersion(std::span(messages).subspan(before)));
  };
  return DecodeVersions("a block of a queue's index", value, kChargedBlockVersion, read);
}

std::string_view EncodeRow(FieldWriter& out, const QueuedMessage& message) {
  Begin(out);
  out.Put(std::uint8_t{0});
  out.PutText(message.group());
  out.Put(static_cast<std::uint32_t>(message.identifiers().size()));
  for (const std::uint32_t identifier : message.identifiers()) out.Put(identifier);
  Write(out, message.message->view());
  return out.text();
}

Status DecodeRow(std::string_view value, QueuedMessage& message) {
  return DecodeFields("a queue", value, [&](FieldReader& in) {
    in.Demand(in.Get<std::uint8_t>() == 0);
    QueuedMessage::Details details;
    details.group = in.GetText();
    details.identifiers.resize(in.GetCount(4));
    for (std::uint32_t& identifier : details.identifiers) identifier = in.Get<std::uint32_t>();
    message.message = ReadMessage(in);
    message.details.reset();
    if (details.group.empty() && details.identifiers.empty()) return;
    message.details = std::make_unique<QueuedMessage::Details>(std::move(details));
  });
}

// ---- Outbox and retained messages ---------------------------------------------------------------

std::string_view EncodeRow(FieldWriter& out, const ShardOutbox::Item& item) {
  out.Clear();
  if (item.expires_at_ms != kNeverMs) {
    out.Put(kOutboxExpiryVersion);
    out.Put(item.expires_at_ms);
  }
  const bool has_nodes =
      std::ranges::any_of(item.picks, [](const auto& pick) { return pick.node.raw() != 0; });
  if (has_nodes || item.body != 0) {
    out.Put(has_nodes ? kNodePicksVersion : kOutboxBodyVersion);
    out.Put(item.body);
  } else {
    out.Put(item.picks.empty() ? kRowVersion : kPicksVersion);
  }
  out.Put(static_cast<std::uint8_t>(item.from.sequence != 0 ? kInQueue : 0U));
  out.PutText(item.group);
  out.PutText(item.client_id);
  out.PutBytes(AsBytes(item.owner));
  out.Put(item.connection.raw());
  out.Put(item.incarnation.raw());
  if (item.body != 0 || !item.picks.empty()) {
    out.Put(static_cast<std::uint32_t>(item.picks.size()));
    for (const ShardOutbox::Item::Pick& pick : item.picks) {
      out.PutText(pick.group);
      out.Put(pick.section);
      if (has_nodes) out.Put(pick.node.raw());
    }
  }
  if (item.from.sequence != 0) {
    out.Put(item.from.session.raw());
    out.Put(item.from.sequence);
  } else {
    Write(out, item.message->view());
  }
  return out.text();
}

Status DecodeRow(std::string_view value, ShardOutbox::Item& item) {
  return DecodeVersions(
      "the outbox", value, kOutboxExpiryVersion, [&](std::uint8_t version, FieldReader& in) {
        if (version == kOutboxExpiryVersion) {
          item.expires_at_ms = in.Get<std::uint64_t>();
          version = in.Get<std::uint8_t>();
          in.Demand(item.expires_at_ms != kNeverMs && version != 0 &&
                    version < kOutboxExpiryVersion);
        }
        if (version == kOutboxBodyVersion) item.body = ReadBodyId(in);
        if (version == kNodePicksVersion) item.body = in.Get<BodyId>();
        const auto flags = in.Get<std::uint8_t>();
        in.Demand(flags <= kInQueue);
        item.group = in.GetText();
        item.client_id = in.GetText();
        item.owner = AsText(in.GetBytes());
        item.connection = ConnectionId(in.Get<std::uint64_t>());
        item.incarnation = Incarnation(in.Get<std::uint64_t>());
        for (std::uint32_t picks = version == 1 ? 0 : in.GetCount(2 + 4); picks > 0; --picks) {
          std::string group(in.GetText());
          item.picks.push_back({std::move(group), in.Get<std::uint32_t>()});
          if (version == kNodePicksVersion)
            item.picks.back().node = Incarnation(in.Get<std::uint64_t>());
        }
        if ((flags & kInQueue) == 0) {
          item.message = ReadMessage(in);
          return;
        }
        item.from.session = SessionId(in.Get<std::uint64_t>());
        item.from.sequence = in.Get<std::uint64_t>();
        in.Demand(item.from.session.raw() != 0 && item.from.sequence != 0);
      });
}

std::string_view EncodeRow(FieldWriter& out, const RetainedValues::Value& value) {
  out.Clear();
  out.Put(value.body != 0 ? kBodyRowVersion : kRowVersion);
  if (value.body != 0) out.Put(value.body);
  out.Put(value.expires_at_ms);
  Write(out, value.GetRowMessage());
  return out.text();
}

Status DecodeRow(std::string_view value, RetainedValues::Value& value_of_topic) {
  const auto read = [&](std::uint8_t version, FieldReader& in) {
    const bool has_body = version == kBodyRowVersion;
    if (has_body) value_of_topic.body = ReadBodyId(in);
    value_of_topic.expires_at_ms = in.Get<std::uint64_t>();
    value_of_topic.message = ReadMessage(in);
    in.Demand(value_of_topic.message && value_of_topic.message->view().payload.empty() == has_body);
  };
  return DecodeVersions("a retained message", value, kBodyRowVersion, read);
}

// ---- Bodies -------------------------------------------------------------------------------------

std::string_view EncodeRow(FieldWriter& out, const BodyHead& head) {
  Begin(out);
  out.Put(
      static_cast<std::uint8_t>((head.pinned ? kPinned : 0U) | (head.resident ? kResident : 0U)));
  out.Put(head.size);
  out.Put(head.received);
  out.Put(head.chunks);
  return out.text();
}

Status DecodeRow(std::string_view value, BodyHead& head) {
  return DecodeFields("a body", value, [&](FieldReader& in) {
    const auto flags = in.Get<std::uint8_t>();
    head.pinned = (flags & kPinned) != 0;
    head.resident = (flags & kResident) != 0;
    head.size = in.Get<std::uint32_t>();
    head.received = in.Get<std::uint32_t>();
    head.chunks = in.Get<std::uint32_t>();
    in.Demand(flags <= (kPinned | kResident) && head.size <= kBodyBytesMax &&
              head.received <= head.size && head.chunks <= head.received && head.chunks != 0);
  });
}

std::string_view EncodeRow(FieldWriter& out, const ChunkRow& chunk) {
  Begin(out);
  out.PutBytes(chunk.bytes);
  return out.text();
}

Status DecodeRow(std::string_view value, ChunkRow& chunk) {
  return DecodeFields("a body's chunks", value, [&](FieldReader& in) {
    chunk.bytes = in.GetBytes();
    in.Demand(!chunk.bytes.empty());
  });
}

}  // namespace tern::replica
