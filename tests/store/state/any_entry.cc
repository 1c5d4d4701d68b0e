#include "tests/store/state/any_entry.h"

#include "broker/store/state/presence_event.h"
#include "broker/store/state/shard_time.h"

namespace tern::replica {

std::string_view AnyEntry::Text(std::size_t at_least) {
  std::string& text = texts_.emplace_back();
  const std::size_t size = at_least + Below(20);
  for (std::size_t i = 0; i < size; ++i) text += static_cast<char>('a' + Below(26));
  return text;
}

std::span<const std::uint8_t> AnyEntry::Bytes() {
  const std::string_view text = Text();
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

mqtt::MessageView AnyEntry::Message() {
  mqtt::MessageView message;
  message.topic = Text(1);
  message.properties = Bytes();
  message.payload = Bytes();
  message.expiry_s = static_cast<std::uint32_t>(random_());
  message.qos = static_cast<mqtt::QoS>(Below(3));
  message.retain = Below(2) == 0;
  if (Below(4) == 0) message.publisher = Text(1);
  return message;
}

Source AnyEntry::AnySource() {
  if (Below(2) == 0) return {};
  if (Below(2) == 0) return {SourceId(static_cast<std::uint32_t>(random_()) | 1), random_() | 1};
  return {SourceId(random_() | 1), random_() | 1, random_() | 1};
}

ShardEntry AnyEntry::Make(std::uint8_t kind) {
  ShardEntry entry;
  entry.time_ms = random_();
  switch (kind) {
    case 1: {
      OpenEntry open;
      open.client_id = Text();
      open.connection = ConnectionId(random_() | 1);
      open.clean_start = Below(2) == 0;
      open.expiry_s = static_cast<std::uint32_t>(random_());
      open.window = static_cast<std::uint16_t>(random_());
      if (Below(2) == 0) {
        open.will = WillFields{static_cast<std::uint32_t>(random_()), Message(), Bytes()};
      }
      open.user_name = Text();
      open.incarnation = Incarnation(random_());
      if (Below(2) == 0) {
        open.wall_time_ms = 1 + Below(kWallTimeMsMax);
        if (Below(2) == 0)
          open.presence = session::PresenceClaim{std::string(Text()), Below(2) == 0};
      }
      entry.fields = open;
      break;
    }
    case 2: {
      CloseEntry close;
      close.client_id = Text();
      close.connection = ConnectionId(random_() | 1);
      close.publish_will = Below(2) == 0;
      if (Below(2) == 0) close.expiry_s = static_cast<std::uint32_t>(random_());
      close.unseen = Below(2) == 0;
      if (!close.unseen) close.sent_up_to = random_();
      close.incarnation = Incarnation(random_());
      if (Below(2) == 0) {
        close.wall_time_ms = 1 + Below(kWallTimeMsMax);
        close.reason = static_cast<session::DisconnectReason>(Below(11));
      }
      entry.fields = close;
      break;
    }
    case 3: {
      SubscribeEntry subscribe;
      subscribe.session = Session();
      for (std::uint64_t i = Below(4); i > 0; --i) {
        session::SubscriptionOptions options;
        options.qos = static_cast<mqtt::QoS>(Below(3));
        options.no_local = Below(2) == 0;
        options.retain_as_published = Below(2) == 0;
        options.retain_handling = static_cast<session::RetainHandling>(Below(3));
        options.identifier = static_cast<std::uint32_t>(random_());
        subscribe.items.push_back({Text(1), options, Below(2) == 0});
      }
      for (std::uint64_t i = Below(3); i > 0; --i) {
        subscribe.floor.push_back({random_() | 1, static_cast<std::uint32_t>(random_()),
                                   static_cast<std::uint16_t>(random_()),
                                   static_cast<std::uint16_t>(subscribe.floor.size())});
      }
      entry.fields = subscribe;
      break;
    }
    case 4: {
      UnsubscribeEntry unsubscribe;
      unsubscribe.session = Session();
      for (std::uint64_t i = Below(4); i > 0; --i) unsubscribe.filters.push_back(Text());
      entry.fields = unsubscribe;
      break;
    }
    case 5: {
      EnqueueEntry enqueue;
      enqueue.source = AnySource();
      enqueue.message = Message();
      for (std::uint64_t i = Below(4); i > 0; --i) {
        EnqueueEntry::Target target;
        target.session = Session();
        target.qos = static_cast<mqtt::QoS>(Below(3));
        target.retain = Below(2) == 0;
        target.group = Text();
        for (std::uint64_t n = Below(3); n > 0; --n) {
          target.identifiers.push_back(static_cast<std::uint32_t>(random_()));
        }
        enqueue.targets.push_back(target);
      }
      entry.fields = enqueue;
      break;
    }
    case 6: {
      AcknowledgeEntry acknowledge;
      for (std::uint64_t i = Below(4); i > 0; --i) {
        acknowledge.items.push_back(
            {Session(), random_(), static_cast<AcknowledgeEntry::What>(1 + Below(3))});
      }
      entry.fields = acknowledge;
      break;
    }
    case 7:
      entry.fields = TakeQos2Entry{Session(), static_cast<std::uint16_t>(random_()), Message()};
      break;
    case 8:
      entry.fields = ReleaseQos2Entry{Session(), static_cast<std::uint16_t>(random_())};
      break;
    case 9:
      entry.fields = RetainEntry{Message(), AnySource(), 0, Below(2) == 0};
      break;
    case 10:
      entry.fields = PassTimeEntry{static_cast<std::uint32_t>(random_())};
      break;
    case 11:
      entry.fields = TrimOutboxEntry{random_()};
      break;
    case 12: {
      ReplayEntry replay;
      replay.session = Session();
      replay.replay = random_();
      replay.page = static_cast<std::uint32_t>(random_());
      replay.done = Below(2) == 0;
      if (!replay.done) replay.cursor = Text();
      for (std::uint64_t i = Below(4); i > 0; --i) replay.messages.push_back(Message());
      entry.fields = replay;
      break;
    }
    case 13:
      entry.fields =
          LoseConnectionsEntry{Incarnation(random_()), static_cast<std::uint32_t>(random_()),
                               Below(2) * Below(kWallTimeMsMax)};
      break;
    case 14: {
      const auto last = static_cast<StatePart>(1 + Below(3));
      CompareEntry compare{{StatePart::kSessions, Text()}, {last, {}}};
      if (last == StatePart::kSessions) compare.after.key = {};
      if (last != StatePart::kRest) compare.last.key = Text(1);
      entry.fields = compare;
      break;
    }
    case 16: {
      const auto policy =
          Below(2) == 0 ? config::QueueFull::kRejectNewest : config::QueueFull::kDropOldest;
      entry.fields = LimitsEntry{{{static_cast<std::uint32_t>(random_()), random_(), policy},
                                  static_cast<std::uint32_t>(random_())}};
      break;
    }
    case 17: {
      const auto bytes = AsBytes(Text(1));
      const auto offset = static_cast<std::uint32_t>(Below(100));
      entry.fields = ChunkEntry{random_() | 1, offset + 100, offset, Below(2) == 0, bytes};
      break;
    }
    case 18:
      entry.fields = UnpinEntry{std::vector<BodyId>(Below(4), random_())};
      break;
    case 19:
      entry.fields = DeferEntry{
          {SourceId(random_() | 1), random_() | 1, random_() | 1}, Below(2) == 0, Below(2) == 0};
      break;
    case 20:
      entry.fields = SealEntry{static_cast<std::uint32_t>(random_() | 1)};
      break;
    case 21:
      entry.fields = ClockEntry{Below(2) * Below(kWallTimeMsMax), Below(kDowntimeMsMax)};
      break;
    case 22:
      entry.fields = AppendEntry{Message(),
                                 {{random_(), 3}},
                                 AnySource(),
                                 0,
                                 random_(),
                                 static_cast<AppendEntry::Cause>(Below(6)),
                                 random_(),
                                 {random_(), 1, 2, 3},
                                 random_(),
                                 Text(),
                                 1,
                                 random_(),
                                 {.attempts = static_cast<std::uint32_t>(Below(2))}};
      break;
    case 23:
      entry.fields = TrimStreamEntry{{random_(), 1}, {random_(), 1, 2, 3}, Below(2) == 0};
      break;
    case 24:
      entry.fields = DropStreamEntry{random_()};
      break;
    case 25:
      entry.fields = StartQueueEntry{{random_(), 1}, random_(), random_(), {{random_(), 2}}};
      break;
    case 26:
      entry.fields = SettleEntry{{random_(), 1}, random_(), {1, 2}, {{random_(), 2}}, {random_()}};
      break;
    case 27:
      entry.fields = PositionsEntry{Session(), Text(1), {random_(), random_()}};
      break;
    case 28:
      entry.fields =
          AdvanceSinkEntry{{{random_(), 1}, 2, random_(), random_(), Below(2), {Below(2), 0}}};
      break;
    case 29:
      entry.fields = UpgradeStreamsEntry{};
      break;
    case 30:
      entry.fields = RemoveRecordsEntry{{random_(), 1}, {random_(), random_()}};
      break;
    case 31:
      entry.fields = RewindSinkEntry{
          {{random_(), 1}, 2, random_(), random_(), {random_(), random_()}, random_(), true}, 3};
      break;
    case 32:
      entry.fields = NoteSinkEntry{{random_(), 1}, random_(), {2, random_(), random_()}};
      break;
    case 33:
      entry.fields = SplitEntry{4, static_cast<std::uint32_t>(4 + Below(60)), random_(),
                                static_cast<std::uint32_t>(Below(3))};
      break;
    default: {
      PickEntry pick;
      pick.number = random_();
      for (std::uint64_t i = Below(4); i > 0; --i) {
        pick.items.push_back(
            {Text(1), static_cast<std::uint32_t>(random_()), Incarnation(Below(2) * Below(100))});
      }
      entry.fields = pick;
      break;
    }
  }
  if (Below(3) == 0) {
    std::visit([body = random_() | 1](auto& fields) { ReferToBody(fields, body); }, entry.fields);
  }
  return entry;
}

}  // namespace tern::replica
