#include "broker/session/observe/client_history.h"

#include <algorithm>
#include <iterator>
#include <list>
#include <span>
#include <unordered_map>
#include <utility>

#include "broker/mqtt/utf8.h"
#include "broker/routing/keyed_hash.h"

namespace tern::session {
namespace {

// An LRU table by the hash of a client identifier.
template <typename Value>
class RecentClients {
 public:
  explicit RecentClients(std::size_t capacity) : capacity_(capacity) {}

  struct Touched {
    Value& value;
    bool is_reused = false;  // it still has the content of an evicted client
  };
  Touched Touch(std::uint64_t key) {
    if (!entries_.empty() && entries_.front().first == key) return {entries_.front().second};
    if (const auto found = by_key_.find(key); found != by_key_.end()) {
      entries_.splice(entries_.begin(), entries_, found->second);
      return {entries_.front().second};
    }
    if (entries_.size() < capacity_) {
      entries_.emplace_front(key, Value());
      by_key_.emplace(key, entries_.begin());
      return {entries_.front().second};
    }
    entries_.splice(entries_.begin(), entries_, std::prev(entries_.end()));
    auto node = by_key_.extract(std::exchange(entries_.front().first, key));
    node.key() = key;
    by_key_.insert(std::move(node));
    return {entries_.front().second, true};
  }

  [[nodiscard]] const Value* Find(std::uint64_t key) const {
    const auto found = by_key_.find(key);
    return found == by_key_.end() ? nullptr : &found->second->second;
  }

 private:
  using Entries = std::list<std::pair<std::uint64_t, Value>>;

  const std::size_t capacity_;
  Entries entries_;  // newest first
  std::unordered_map<std::uint64_t, typename Entries::iterator> by_key_;
};

// Newest first. Rows beyond `used` only keep their memory.
struct RecentDrops {
  std::vector<DroppedMessages> rows;
  std::size_t used = 0;
};

std::string_view CutText(std::string_view text) {
  return mqtt::TruncateUtf8(text, ClientHistory::kTextBytesMax);
}

void StoreEnd(ConnectionEnd end, ConnectionEnd& slot) {
  end.why = std::string(CutText(end.why));
  end.user_name = std::string(CutText(end.user_name));
  end.user_name.shrink_to_fit();
  slot = std::move(end);
}

}  // namespace

struct ClientHistory::Tables {
  explicit Tables(std::size_t clients)
      : disconnects(clients * kDisconnectsFactor),
        refusals(clients),
        drops(clients),
        routine_drops(clients) {}

  // Keyed, so that no client can choose an identifier that shares another's history.
  [[nodiscard]] std::uint64_t Hash(std::string_view client_id) const {
    return routing::SipHash(key, client_id);
  }

  const routing::HashKey key = routing::HashKey::Random();
  RecentClients<ConnectionEnd> disconnects;
  RecentClients<ConnectionEnd> refusals;
  RecentClients<RecentDrops> drops;
  RecentClients<RecentDrops>
      routine_drops;  // no subscriber, or QoS 0 while offline: often intended
};

ClientHistory::ClientHistory(std::size_t clients) : tables_(std::make_unique<Tables>(clients)) {}

ClientHistory::~ClientHistory() = default;

void ClientHistory::RecordDisconnect(std::string_view client_id, ConnectionEnd end) {
  StoreEnd(std::move(end), tables_->disconnects.Touch(tables_->Hash(client_id)).value);
}

void ClientHistory::RecordRefusal(std::string_view client_id, ConnectionEnd end) {
  StoreEnd(std::move(end), tables_->refusals.Touch(tables_->Hash(client_id)).value);
}

void ClientHistory::RecordDrop(std::string_view client_id, Direction direction, DropReason reason,
                               std::string_view topic, std::uint64_t now_ms, std::uint64_t count) {
  if (count == 0) return;
  const bool is_routine = reason == DropReason::kNoSubscriber || reason == DropReason::kOffline;
  auto& table = is_routine ? tables_->routine_drops : tables_->drops;
  const auto touched = table.Touch(tables_->Hash(client_id));
  RecentDrops& drops = touched.value;
  if (touched.is_reused) drops.used = 0;
  topic = CutText(topic);
  const auto is_same = [&](const DroppedMessages& row) {
    return row.reason == reason && row.direction == direction && row.topic == topic;
  };
  const auto used = std::span(drops.rows).first(drops.used);
  auto index = static_cast<std::size_t>(std::ranges::find_if(used, is_same) - used.begin());
  if (index == drops.used) {
    drops.used = std::min(drops.used + 1, kDropsPerClient);
    if (drops.rows.size() < drops.used) drops.rows.emplace_back();
    index = drops.used - 1;
    DroppedMessages& row = drops.rows[index];
    row.count = 0;
    row.topic = topic;
    row.reason = reason;
    row.direction = direction;
  }
  drops.rows[index].at_ms = now_ms;
  drops.rows[index].count += count;
  const auto row = drops.rows.begin() + static_cast<std::ptrdiff_t>(index);
  std::rotate(drops.rows.begin(), row, row + 1);
}

ClientHistory::Record ClientHistory::Find(std::string_view client_id) const {
  const std::uint64_t key = tables_->Hash(client_id);
  Record record;
  if (const ConnectionEnd* end = tables_->disconnects.Find(key)) record.disconnect = *end;
  if (const ConnectionEnd* end = tables_->refusals.Find(key)) record.refusal = *end;
  for (const RecentDrops* drops : {tables_->drops.Find(key), tables_->routine_drops.Find(key)}) {
    if (drops == nullptr) continue;
    std::ranges::copy(std::span(drops->rows).first(drops->used), std::back_inserter(record.drops));
  }
  return record;
}

}  // namespace tern::session
