#include "broker/streams/catalog.h"

#include <algorithm>
#include <utility>

#include "broker/mqtt/topic.h"
#include "broker/tenancy/names.h"
#include "storage/base/crc32c.h"
#include "storage/base/fields.h"

namespace tern::streams {
namespace {

template <typename Map>
const typename Map::mapped_type* FindValue(const Map& map, const typename Map::key_type& key) {
  const auto found = map.find(key);
  return found == map.end() ? nullptr : &found->second;
}

// Recurses only as deep as a filter is.
void MatchLevel(const auto& level, mqtt::LevelCursor cursor, bool allows_wildcards,
                std::vector<const Stream*>& found) {
  if (const auto* const rest = FindValue(level.children, "#");
      rest != nullptr && allows_wildcards) {
    found.insert(found.end(), (*rest)->streams.begin(), (*rest)->streams.end());
  }
  if (!cursor.valid()) {
    found.insert(found.end(), level.streams.begin(), level.streams.end());
    return;
  }
  const auto* const exact = FindValue(level.children, *cursor);
  const auto* const any = allows_wildcards ? FindValue(level.children, "+") : nullptr;
  cursor.Next();
  if (exact != nullptr) MatchLevel(**exact, cursor, true, found);
  if (any != nullptr) MatchLevel(**any, cursor, true, found);
}

}  // namespace

// Stored records are where this says, so it can never change.
std::uint32_t Stream::PartitionOf(std::string_view topic) const {
  if (partitions == 1) return 0;
  // An export then fits the partitions of any other tenant.
  if (tenancy::HasPrefix(topic) && !tenancy::SplitStream(name).tenant.empty()) {
    topic = tenancy::SplitTopic(topic).local;
  }
  const std::uint32_t hash = Crc32c(AsBytes(topic)) * 0x9E3779B1U;
  return static_cast<std::uint32_t>((std::uint64_t{hash} * partitions) >> 32U);
}

Catalog::Catalog(Definitions definitions, std::uint32_t shards)
    : definitions_(std::move(definitions)), shards_(shards) {
  for (const auto& [id, queue] : definitions_.queues) {
    ids_[queue.name] = id;
    consumers_[queue.stream].push_back(id);
    if (queue.starts_at_latest) AddFlags(id, *FindStream(queue.stream));
  }
  for (const auto& [id, stream] : definitions_.streams) {
    ids_[stream.name] = id;
    consumers_.try_emplace(id);
    for (const std::string& filter : stream.filters) {
      Level* level = &root_;
      for (mqtt::LevelCursor cursor(filter); cursor.valid(); cursor.Next()) {
        std::unique_ptr<Level>& child = level->children[*cursor];
        if (child == nullptr) child = std::make_unique<Level>();
        level = child.get();
      }
      level->streams.push_back(&stream);
    }
    if (stream.refuses_when_full) AddFlags(id, stream);
  }
}

const Stream* Catalog::FindStream(Id id) const {
  return FindValue(definitions_.streams, id);
}

const Stream* Catalog::FindStream(std::string_view name) const {
  const Id* const id = FindValue(ids_, name);
  return id == nullptr ? nullptr : FindStream(*id);
}

const Queue* Catalog::FindQueue(Id id) const {
  return FindValue(definitions_.queues, id);
}

const Queue* Catalog::FindQueue(std::string_view name) const {
  const Id* const id = FindValue(ids_, name);
  return id == nullptr ? nullptr : FindQueue(*id);
}

const Queue* Catalog::FindGroupQueue(std::string_view name, std::string_view filter) const {
  const Queue* const queue = FindQueue(name);
  return queue != nullptr && !queue->is_sink && queue->filter == filter ? queue : nullptr;
}

void Catalog::Match(std::string_view topic, std::vector<const Stream*>& found) const {
  found.clear();
  MatchLevel(root_, mqtt::LevelCursor(topic), !topic.starts_with('$'), found);
  std::ranges::sort(found, {}, &Stream::id);
  found.erase(std::unique(found.begin(), found.end()), found.end());
}

void Catalog::AddFlags(Id id, const Stream& stream) {
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    flags_[{id, partition}].shard = stream.ShardOf(partition, shards_);
  }
}

bool Catalog::IsFlagged(PartitionKey key) const {
  const Flag* const flag = FindValue(flags_, key);
  return flag != nullptr && flag->is_set.load(std::memory_order_relaxed);
}

PartitionKey MakeTenantFlag(PartitionKey key, std::string_view tenant) {
  return {Id{std::max(Crc32c(AsBytes(tenant)), 1U)} << 32U | key.id, key.partition};
}

bool Catalog::Refuses(PartitionKey key, std::string_view topic) const {
  const Flag* const flag = FindValue(flags_, key);
  if (flag == nullptr) return false;
  if (flag->is_set.load(std::memory_order_relaxed)) return true;
  if (flag->tenants[0].load(std::memory_order_relaxed) == 0) return false;
  const Id id = MakeTenantFlag(key, tenancy::SplitTopic(topic).tenant).id;
  return std::ranges::any_of(flag->tenants, [id](const auto& each) { return each.load() == id; });
}

void Catalog::Flag::Update(PartitionKey key, std::span<const PartitionKey> flagged) const {
  is_set = std::ranges::binary_search(flagged, key);
  std::size_t count = 0;
  for (auto each = flagged.rbegin(); each != flagged.rend() && each->id > UINT32_MAX; ++each) {
    const bool is_mine = PartitionKey{each->id & UINT32_MAX, each->partition} == key;
    if (is_mine && count < tenants.size()) tenants[count++] = each->id;
  }
  for (; count < tenants.size() && tenants[count] != 0; ++count) tenants[count] = 0;
}

CatalogSource::CatalogSource(std::uint32_t shards)
    : current_(std::make_shared<const Catalog>(Definitions(), shards)), address_(current_.get()) {}

void CatalogSource::Publish(Definitions definitions) {
  auto catalog = std::make_shared<const Catalog>(std::move(definitions), Get()->shards());
  const std::lock_guard lock(mutex_);
  for (const auto& [key, flag] : catalog->flags()) flag.is_set = current_->IsFlagged(key);
  current_.swap(catalog);
  address_.store(current_.get(), std::memory_order_release);
}

std::shared_ptr<const Catalog> CatalogSource::Get() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

}  // namespace tern::streams
