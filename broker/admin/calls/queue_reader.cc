#include "broker/admin/calls/queue_reader.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/admin/calls/stored_message.h"
#include "broker/session/deliver/inflight.h"
#include "broker/store/state/rows.h"
#include "storage/table/keys.h"

namespace tern::admin {
namespace {

using replica::QueuedMessage;

// About a tenth of a millisecond of the store's time.
constexpr std::size_t kSliceMessages = 100;
constexpr std::size_t kSliceBytes = std::size_t{128} << 10;

// A slice whose messages may still lack payloads that are stored as bodies.
struct PartialSlice : QueueSlice {
  struct Missing {
    std::size_t index;  // in `messages`
    std::uint64_t sequence;
  };
  std::vector<Missing> missing;
  std::uint64_t last_sent = 0;  // FindLastSent()
  bool skips_bodies = false;
};

// Reads the missing payloads, last to first, and is gone when it has kept the promise.
class PayloadReader final : public replica::PageTaker {
 public:
  static void Read(replica::ShardLoop& store, std::uint32_t shard, replica::SessionId session,
                   PartialSlice slice, std::promise<QueueSlice> promise) {
    auto reader = std::make_shared<PayloadReader>(store, shard, session, std::move(slice),
                                                  std::move(promise));
    reader->ReadNext(reader);
  }
  PayloadReader(replica::ShardLoop& store, std::uint32_t shard, replica::SessionId session,
                PartialSlice slice, std::promise<QueueSlice> promise)
      : store_(store),
        shard_(shard),
        session_(session),
        slice_(std::move(slice)),
        promise_(std::move(promise)) {}

  void TakePage(const Status& status, const replica::MessagePage& page) override {
    const auto self = std::move(self_);
    // If the message is gone, its body may be too, and ReadNext() leaves it out.
    if (FindNextBody() != 0) {
      slice_.readable = status.ok() && page.payload;
      slice_.payloads.resize(std::max(slice_.payloads.size(), slice_.messages.size()));
      slice_.payloads[slice_.missing.back().index] = page.payload;
      slice_.missing.pop_back();
    }
    ReadNext(self);
  }

 private:
  // 0 if the client has the message by now.
  [[nodiscard]] replica::BodyId FindNextBody() const {
    const auto* record = store_.view().shard(shard_).sessions().FindSession(session_);
    if (record == nullptr) return 0;
    const auto queued = record->queue.Find(slice_.missing.back().sequence);
    return queued ? queued->body : 0;
  }

  void ReadNext(std::shared_ptr<PayloadReader> self) {
    for (; slice_.readable && !slice_.missing.empty(); slice_.missing.pop_back()) {
      if (const replica::BodyId body = FindNextBody(); body != 0) {
        replica::PageWanted wanted;
        wanted.body = std::make_shared<const replica::BodyRead>(
            store_.view().shard(shard_).bodies().PrepareRead(body));
        self_ = std::move(self);
        return store_.hosting().ReadPage(shard_, wanted, *this);
      }
      const auto index = static_cast<std::ptrdiff_t>(slice_.missing.back().index);
      slice_.messages.erase(slice_.messages.begin() + index);
      if (!slice_.payloads.empty()) slice_.payloads.erase(slice_.payloads.begin() + index);
    }
    QueueSlice& whole = slice_;
    promise_.set_value(std::move(whole));
  }

  replica::ShardLoop& store_;
  const std::uint32_t shard_;
  const replica::SessionId session_;
  PartialSlice slice_;
  std::promise<QueueSlice> promise_;
  std::shared_ptr<PayloadReader> self_;
};

// The highest sequence number that the client of this session may have been sent.
std::uint64_t FindLastSent(const replica::SessionRecord& record) {
  const replica::MessageList& messages = record.queue.messages();
  const std::size_t in_flight = std::min<std::size_t>(record.in_flight_max(), messages.size());
  return std::max(record.queue.sent_up_to(),
                  in_flight == 0 ? 0 : messages.At(in_flight - 1)->sequence);
}

// The identifier under which the client of this session may have a message of its queue.
std::uint32_t PacketIdOf(std::uint64_t last_sent, const QueuedMessage& queued) {
  const bool sent = queued.received || queued.sequence <= last_sent;
  if (queued.qos == mqtt::QoS::k0 || !sent) return 0;
  // Restoring an identifier can take 1 MiB of log, which only exactly-once delivery justifies.
  static_assert(session::kQueueNumbered.first + session::kQueueNumbered.count <= UINT16_MAX);
  if (queued.qos == mqtt::QoS::k1) return UINT16_MAX;
  return session::Inflight(session::kQueueNumbered).PacketId(queued.sequence);
}

void AddReceived(const QueuedMessage& queued, PartialSlice& slice) {
  ternmq::admin::v1::StoredMessage& shown = slice.messages.emplace_back();
  shown.set_qos(2);
  shown.set_packet_id(PacketIdOf(slice.last_sent, queued));
  shown.set_received(true);
}

// `queued`: what the queue says of the message; `message`: itself, which may come from a page.
void Add(const replica::StoreView& leader, std::uint32_t shard,
         const replica::SessionRecord& record, const QueuedMessage& queued,
         const QueuedMessage& message, PartialSlice& slice) {
  std::int64_t left_ms = 0;
  if (queued.expires_at_ms != replica::kNeverMs) {
    left_ms = leader.OfShard(shard).MessageLoopTime(queued.expires_at_ms) - leader.now_ms();
    // What was sent in time is owed all the same.
    if (left_ms <= 0 && queued.sequence > record.queue.sent_up_to()) return;
    left_ms = std::max<std::int64_t>(left_ms, 1);
  }
  if (queued.body != 0 && slice.skips_bodies) {
    slice.body_bytes[slice.messages.size()] = leader.shard(shard).bodies().GetSize(queued.body);
  } else if (queued.body != 0) {
    slice.missing.push_back({slice.messages.size(), queued.sequence});
  }
  ternmq::admin::v1::StoredMessage& shown = slice.messages.emplace_back();
  ShowStored(message.message->view(), shown);
  shown.clear_expires_in_s();
  if (left_ms > 0) shown.set_expires_in_s(static_cast<std::uint32_t>((left_ms + 999) / 1000));
  shown.set_qos(static_cast<std::uint32_t>(queued.qos));
  shown.set_retain(queued.retain);
  if (queued.grouped) shown.set_group(std::string(message.group()));
  shown.set_packet_id(PacketIdOf(slice.last_sent, queued));
  for (const std::uint32_t identifier : message.identifiers()) {
    shown.add_subscription_identifiers(identifier);
  }
}

// Waits for one page and is gone with it.
class PageOfQueue final : public replica::PageTaker {
 public:
  static void Read(replica::ShardLoop& store, const QueuePlace& place,
                   const replica::PageWanted& wanted, std::promise<QueueSlice> promise) {
    auto reader = std::make_shared<PageOfQueue>(store, place, std::move(promise));
    reader->self_ = reader;
    store.hosting().ReadPage(place.shard, wanted, *reader);
  }
  PageOfQueue(replica::ShardLoop& store, const QueuePlace& place, std::promise<QueueSlice> promise)
      : store_(store),
        shard_(place.shard),
        skips_bodies_(place.skips_bodies),
        promise_(std::move(promise)) {}

  void TakePage(const Status& status, const replica::MessagePage& page) override {
    const auto self = std::move(self_);
    const replica::StoreView& leader = store_.view();
    PartialSlice slice;
    slice.skips_bodies = skips_bodies_;
    slice.readable = status.ok();
    slice.next = page.covered.last + 1;
    const replica::SessionRecord* record =
        leader.shard(shard_).sessions().FindSession(page.covered.session);
    if (record != nullptr) Gather(page, *record, slice);
    PayloadReader::Read(store_, shard_, page.covered.session, std::move(slice),
                        std::move(promise_));
  }

 private:
  // Its messages, and between them those that are only owed a release and have no rows.
  void Gather(const replica::MessagePage& page, const replica::SessionRecord& record,
              PartialSlice& slice) const {
    std::size_t body_bytes = 0;
    auto row = page.rows.begin();
    slice.last_sent = FindLastSent(record);
    for (auto at = record.queue.messages().LowerBound(page.covered.first);
         at && at->sequence <= page.covered.last; ++at) {
      if (at->received) {
        AddReceived(*at, slice);
        continue;
      }
      if (body_bytes > kSliceBytes) {
        slice.next = at->sequence;
        return;
      }
      if (at->body != 0) body_bytes += at->cost;
      const auto number = [](const table::Row& of) {
        return table::BigAt(of.key, sizeof(std::uint64_t)).value_or(0);
      };
      while (row != page.rows.end() && number(*row) < at->sequence) ++row;
      if (row == page.rows.end() || number(*row) != at->sequence) continue;
      QueuedMessage message;
      slice.readable = slice.readable && replica::DecodeRow(row->value, message).ok();
      if (!slice.readable) return;
      Add(store_.view(), shard_, record, *at, message, slice);
    }
  }

  replica::ShardLoop& store_;
  const std::uint32_t shard_;
  const bool skips_bodies_;
  std::promise<QueueSlice> promise_;
  std::shared_ptr<PageOfQueue> self_;
};

}  // namespace

void ReadQueue(replica::ShardLoop& store, const QueuePlace& place,
               std::promise<QueueSlice> promise) {
  const replica::StoreView& leader = store.view();
  const replica::Shard& shard = leader.shard(place.shard);
  const replica::SessionRecord* record = shard.sessions().FindSession(place.session);
  if (record == nullptr) return promise.set_value({{}, place.last + 1});
  PartialSlice slice;
  slice.skips_bodies = place.skips_bodies;
  slice.next = place.last + 1;
  slice.last_sent = FindLastSent(*record);
  std::size_t bytes = 0;
  for (auto at = record->queue.messages().LowerBound(place.next); at && at->sequence <= place.last;
       ++at) {
    if (at->away() && slice.messages.empty()) {
      const auto wanted = shard.NeedsPage(place.session, at->sequence);
      return PageOfQueue::Read(store, place, *wanted, std::move(promise));
    }
    if (at->away() || slice.messages.size() == kSliceMessages || bytes > kSliceBytes) {
      slice.next = at->sequence;
      break;
    }
    bytes += at->cost;
    if (at->received) {
      AddReceived(*at, slice);
    } else {
      Add(leader, place.shard, *record, *at, *at, slice);
    }
  }
  PayloadReader::Read(store, place.shard, place.session, std::move(slice), std::move(promise));
}

void AttachPayloads(QueueSlice& slice) {
  for (std::size_t i = 0; i < slice.payloads.size(); ++i) {
    const SharedBytes payload = std::move(slice.payloads[i]);
    if (payload) slice.messages[i].set_payload(std::string(AsText(payload.bytes())));
  }
}

}  // namespace tern::admin
