#include "tests/store/state/likely_entry.h"

#include <iterator>
#include <memory>
#include <utility>

#include "tests/store/state/any_entry.h"

namespace tern::replica {

namespace {

constexpr std::uint64_t kLikelyClients = 5;
constexpr std::uint64_t kLikelyTopics = 4;

}  // namespace

std::vector<std::uint8_t> LikelyEntry::Make(const Shard& shard) {
  texts_.clear();
  now_ms_ += Below(300);
  if (Below(30) == 0) now_ms_ += 20'000;
  return EncodeEntry({now_ms_, bodies_ ? MakeFieldsWithBodies(shard) : Fields(shard)});
}

EntryFields LikelyEntry::MakeFieldsWithBodies(const Shard& shard) {
  const BodyId id = 1 + Below(3);
  const Bodies::Body* body = shard.bodies().Find(id);
  if (Below(4) == 0) {
    if (shard.bodies().IsReady(id)) return UnpinEntry{{id}};
    const std::uint32_t offset = body == nullptr || body->is_complete() ? 0 : body->head.received;
    return ChunkEntry{id, 6, offset, id == 1,
                      AsBytes(std::string_view("abcdef").substr(offset, 3))};
  }
  if (Below(20) == 0) return DeferEntry{{SourceId(1), ++numbers_}, Below(2) == 0};
  EntryFields fields = Fields(shard);
  if (shard.bodies().IsReady(id))
    std::visit([id](auto& of_kind) { ReferToBody(of_kind, id); }, fields);
  return fields;
}

EntryFields LikelyEntry::Fields(const Shard& shard) {
  switch (Below(20)) {
    case 0:
    case 1:
      return Open();
    case 2:
      return Close(shard);
    case 3:
    case 4:
      return Subscribe(shard);
    case 5:
      return UnsubscribeEntry{AnySession(shard), {Filter(), Filter()}};
    case 6:
    case 7:
    case 8:
    case 9:
      return Enqueue(shard);
    case 10:
    case 11:
    case 12:
      return Acknowledge(shard);
    case 13:
      return TakeQos2Entry{AnySession(shard), static_cast<std::uint16_t>(1 + Below(3)), Message()};
    case 14:
      return ReleaseQos2Entry{AnySession(shard), static_cast<std::uint16_t>(1 + Below(3))};
    case 15:
      return RetainEntry{Message(), AnySource()};
    case 16:
      if (Below(4) == 0) return ClockEntry{now_ms_, shard.downtime_ms() + Below(10'000)};
      return PassTimeEntry{static_cast<std::uint32_t>(1 + Below(3))};
    case 17:
      if (Below(2) == 0) return PickEntry{shard.outbox().last_number() - Below(3), {{"g/a", 1}}};
      return TrimOutboxEntry{shard.outbox().last_number() - Below(3)};
    case 18:
      return Replay(shard);
    default:
      if (Below(4) != 0) return Replay(shard);
      return LoseConnectionsEntry{Incarnation(1 + Below(2)), static_cast<std::uint32_t>(Below(3))};
  }
}

EntryFields LikelyEntry::Open() {
  OpenEntry open;
  open.client_id = Client();
  open.connection = ConnectionId(++connections_);
  open.incarnation = Incarnation(1 + Below(2));
  open.clean_start = Below(8) == 0;
  open.expiry_s = Below(6) == 0 ? 0 : static_cast<std::uint32_t>(5 + Below(60));
  open.window = static_cast<std::uint16_t>(1 + Below(3));
  open.user_name = Below(6) == 0 ? "bob" : "ann";
  if (Below(2) == 0) {
    open.will = WillFields{static_cast<std::uint32_t>(Below(10)), Message(), {}};
    if (Below(2) == 0) open.will->owner = open.will->message.payload;
  }
  return open;
}

EntryFields LikelyEntry::Close(const Shard& shard) {
  CloseEntry close;
  const SessionRecord* record = AnyRecord(shard);
  close.client_id = record != nullptr ? Keep(record->client_id) : "nobody";
  close.connection =
      record != nullptr && record->connected() ? record->connection : ConnectionId(1);
  close.incarnation = record != nullptr ? record->incarnation : Incarnation(1);
  close.publish_will = Below(2) == 0;
  if (Below(4) == 0) close.expiry_s = static_cast<std::uint32_t>(Below(20));
  close.unseen = Below(3) == 0;
  if (!close.unseen && record != nullptr) {
    close.sent_up_to = Below(record->queue.last_sequence() + 2);
  }
  return close;
}

EntryFields LikelyEntry::Subscribe(const Shard& shard) {
  SubscribeEntry subscribe;
  subscribe.session = AnySession(shard);
  for (std::uint64_t left = 1 + Below(2); left > 0; --left) {
    session::SubscriptionOptions options;
    options.qos = static_cast<mqtt::QoS>(Below(3));
    options.no_local = Below(2) == 0;
    options.retain_handling = static_cast<session::RetainHandling>(Below(3));
    options.identifier = static_cast<std::uint32_t>(Below(3));
    subscribe.items.push_back({Filter(), options, Below(2) == 0});
  }
  return subscribe;
}

EntryFields LikelyEntry::Enqueue(const Shard& shard) {
  EnqueueEntry enqueue;
  enqueue.message = Message();
  enqueue.source = AnySource();
  for (std::uint64_t left = 1 + Below(4); left > 0; --left) {
    EnqueueEntry::Target target;
    target.session = AnySession(shard);
    target.qos = static_cast<mqtt::QoS>(1 + Below(2));
    target.retain = Below(2) == 0;
    if (Below(3) == 0) target.group = "$share/g/a";
    if (Below(3) == 0) target.identifiers = {7, 9};
    target.is_charged = prefixes_.size() > 1 && Below(2) == 0;
    enqueue.targets.push_back(std::move(target));
  }
  return enqueue;
}

EntryFields LikelyEntry::Acknowledge(const Shard& shard) {
  AcknowledgeEntry acknowledge;
  for (std::uint64_t left = 1 + Below(5); left > 0; --left) {
    const SessionRecord* record = AnyRecord(shard);
    if (record == nullptr) break;
    const MessageList& queue = record->queue.messages();
    const std::uint64_t sequence = queue.empty() ? 1 : queue.At(Below(queue.size()))->sequence;
    acknowledge.items.push_back(
        {record->id, sequence, static_cast<AcknowledgeEntry::What>(1 + Below(3))});
  }
  return acknowledge;
}

EntryFields LikelyEntry::Replay(const Shard& shard) {
  ReplayEntry replay;
  replay.page = 1;
  for (const auto& [client_id, record] : shard.sessions().all()) {
    if (record->replays.empty() || Below(2) == 0) continue;
    const KeptReplay& kept = record->replays[Below(record->replays.size())];
    replay.session = record->id;
    replay.replay = kept.number;
    replay.page = kept.pages + 1;
  }
  replay.done = Below(4) == 0;
  if (!replay.done) replay.cursor = Keep("cursor " + std::to_string(replay.page));
  for (std::uint64_t left = Below(3); left > 0; --left) replay.messages.push_back(Message());
  return replay;
}

Source LikelyEntry::AnySource() {
  if (Below(3) != 0) return {};
  numbers_ += Below(2);
  Source source{SourceId(static_cast<std::uint32_t>(1 + Below(2))), 1 + numbers_};
  if (Below(2) == 0) source.oldest = 1 + numbers_ - std::min(numbers_, Below(3));
  return source;
}

std::string_view LikelyEntry::Client() {
  const std::uint64_t number = Below(kLikelyClients);
  return Keep(prefixes_[number % prefixes_.size()] + "client " + std::to_string(number));
}

std::string_view LikelyEntry::Filter() {
  const std::uint64_t number = Below(kLikelyTopics);
  return Keep(prefixes_[number % prefixes_.size()] + "t/" + std::to_string(number));
}

std::string_view LikelyEntry::Keep(std::string text) {
  return *texts_.emplace_back(std::make_unique<std::string>(std::move(text)));
}

mqtt::MessageView LikelyEntry::Message() {
  mqtt::MessageView message;
  message.topic = Filter();
  // A few that are not kept inline.
  const std::size_t size = Below(8) == 0 ? 0 : Below(12) == 0 ? 2500 : 1 + Below(30);
  const std::string_view payload = Keep(std::string(size, static_cast<char>('a' + Below(26))));
  message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
  message.properties = message.payload.first(std::min<std::size_t>(size, 3));
  message.qos = static_cast<mqtt::QoS>(Below(3));
  message.retain = Below(2) == 0;
  if (Below(2) == 0) message.expiry_s = static_cast<std::uint32_t>(1 + Below(40));
  return message;
}

const SessionRecord* LikelyEntry::AnyRecord(const Shard& shard) {
  const auto& all = shard.sessions().all();
  if (all.empty()) return nullptr;
  return std::next(all.begin(), static_cast<std::ptrdiff_t>(Below(all.size())))->second.get();
}

SessionId LikelyEntry::AnySession(const Shard& shard) {
  const SessionRecord* record = AnyRecord(shard);
  return record != nullptr && Below(20) != 0 ? record->id : SessionId(1 + Below(20));
}

}  // namespace tern::replica
