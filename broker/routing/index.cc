#include "broker/routing/index.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <map>
#include <mutex>
#include <new>
#include <string>
#include <unordered_map>

#include "broker/routing/exact_table.h"
#include "broker/routing/keyed_hash.h"
#include "broker/routing/limbo.h"
#include "broker/routing/node_pool.h"
#include "broker/routing/place.h"
#include "broker/routing/slot_numbers.h"
#include "broker/routing/wildcard_trie.h"
#include "storage/base/check.h"

namespace tern::routing {
namespace {

bool HasWildcard(std::string_view filter) noexcept {
  return std::ranges::any_of(filter, [](char c) { return c == '+' || c == '#'; });
}

Group* GroupsOf(const Place& place) {
  const Targets* targets = place.targets.load(std::memory_order_relaxed).targets();
  return targets == nullptr ? nullptr : targets->groups.load(std::memory_order_relaxed);
}

struct NameHash {
  HashKey key = HashKey::Random();
  std::size_t operator()(std::string_view name) const noexcept { return SipHash(key, name); }
};

}  // namespace

// Order of members: what frees memory comes first, so that it goes last.
class Index::Impl {
 public:
  Impl(EpochDomain& domain, const IndexOptions& options)
      : domain_(domain),
        limbo_(domain, pool_),
        exact_(pool_, limbo_),
        trie_(pool_, limbo_, kFreeShapeLevels, options.max_deep_shapes) {}
  ~Impl();

  void Apply(std::span<const Change> changes, ChangeResult* results);
  void Match(std::string_view topic, MatchBuffer& found) const;
  void Enumerate(EnumerateCursor& cursor, std::size_t at_least,
                 const std::function<void(const EnumeratedFilter&)>& visit) const;
  void Look(std::string_view share, std::string_view filter,
            const std::function<void(const EnumeratedFilter&)>& visit);
  [[nodiscard]] std::string GroupAt(Slot slot, Stamp stamp) const;
  [[nodiscard]] std::size_t CountEntries(Destination first, Destination last) const;
  void Reclaim();
  [[nodiscard]] IndexStats Stats() const;
  [[nodiscard]] Stamp Now() const noexcept { return slots_.Now(); }
  [[nodiscard]] std::uint64_t GetVersion() const noexcept {
    return version_.load(std::memory_order_acquire);
  }
  Stamp AdvanceStamp() {
    const std::lock_guard lock(mutex_);
    return slots_.Advance();
  }

 private:
  ChangeResult ApplyOne(const Change& change);
  ChangeResult Add(std::string_view filter, Destination destination);
  ChangeResult Remove(std::string_view filter, Destination destination);
  ChangeResult SetShared(const Change& change);

  Place* FindPlace(std::string_view filter);
  // nullptr: refused.
  Place* MakePlace(std::string_view filter);
  void PrunePlace(std::string_view filter);

  // Replaces who wants a place. The set before it goes to Limbo.
  void Replace(Place& place, std::span<const Destination> destinations, Group* groups);
  static std::span<const Destination> DestinationsOf(const TargetWord& word, Destination& single);

  ChangeResult MakeGroup(const Change& change, Group*& group);
  void DropGroup(Group* group, std::string_view filter);
  void LinkGroup(Place& place, Group* group);
  void UnlinkGroup(Place& place, Group* group);
  void ReplaceMembers(Group& group, std::span<const SharedDestination> members);

  void FinishBatch();

  static void Show(std::string_view filter, const Place& place, std::size_t& shown,
                   const std::function<void(const EnumeratedFilter&)>& visit);

  mutable std::mutex mutex_;  // guards all but Match, Now and GetVersion
  alignas(64) std::atomic<std::uint64_t> version_{1};
  EpochDomain& domain_;
  NodePool pool_;
  Limbo limbo_;
  SlotNumbers slots_;
  ExactTable exact_;
  WildcardTrie trie_;
  std::unordered_map<std::string_view, Group*, NameHash> groups_;  // key: the group's own text
  struct Named {
    std::string name;
    Stamp birth;
  };
  std::unordered_map<Slot, Named> names_;  // of the last group that had each slot
  std::size_t filters_ = 0;
  std::map<Destination, std::size_t> entries_;
  std::uint64_t refused_ = 0;
  mutable std::uint64_t enumerated_ = 0;
  std::vector<Destination> scratch_;
  std::vector<SharedDestination> members_scratch_;
  std::string name_scratch_;
};

Index::Impl::~Impl() {
  const auto free_targets = [this](std::string_view, const Place& place) {
    if (Targets* targets = place.targets.load(std::memory_order_relaxed).targets()) {
      pool_.Free(targets, Targets::Bytes(targets->count));
    }
  };
  for (std::size_t part = 0; part < PointerTable::kParts; ++part) {
    exact_.ForEachOfPart(part, free_targets);
    trie_.ForEachOfPart(part, free_targets);
  }
  for (const auto& [name, group] : groups_) {
    GroupMembers* members = group->members.load(std::memory_order_relaxed);
    pool_.Free(members, GroupMembers::Bytes(members->values()));
    pool_.Free(group, group->Bytes());
  }
}

// Every load that decides the result is an acquire, and every store that it can read is a release,
// also where no pointer is published. A caller that reads Now() before and after therefore notices
// when its match has seen a change that was made under a later stamp.
void Index::Impl::Match(std::string_view topic, MatchBuffer& found) const {
  found.Clear();
  found.probes_ = 0;
  found.levels_.clear();
  const std::uint64_t hash = exact_.Hash(topic);
  // In a large index every step is a cache miss. So all buckets that the match can look at are
  // fetched first, then all records and nodes, and only then something is followed.
  exact_.Prefetch(hash);
  if (trie_.Foresee(topic, found)) {
    exact_.PrefetchRecord(hash);
    trie_.PrefetchForeseen(found);
  }
  trie_.Match(topic, found);
  exact_.Match(topic, hash, found);
}

void Index::Impl::Apply(std::span<const Change> changes, ChangeResult* results) {
  const std::lock_guard lock(mutex_);
  for (const Change& change : changes) {
    *results = ApplyOne(change);
    if (results->status == ChangeStatus::kTooManyShapes || results->status == ChangeStatus::kFull) {
      ++refused_;
    }
    ++results;
  }
  // Before the period ends: this unlinks the results that readers have kept.
  version_.fetch_add(1, std::memory_order_release);
  FinishBatch();
}

ChangeResult Index::Impl::ApplyOne(const Change& change) {
  TERN_CHECK(change.destination.valid(), "a change of the index names a destination");
  switch (change.kind) {
    case Change::Kind::kAdd:
      return Add(change.filter, change.destination);
    case Change::Kind::kRemove:
      return Remove(change.filter, change.destination);
    case Change::Kind::kShared:
      return SetShared(change);
  }
  return {ChangeStatus::kAbsent, {}, {}};
}

Place* Index::Impl::FindPlace(std::string_view filter) {
  return HasWildcard(filter) ? trie_.Find(filter) : exact_.Find(filter);
}

Place* Index::Impl::MakePlace(std::string_view filter) {
  return HasWildcard(filter) ? trie_.Make(filter) : &exact_.Make(filter);
}

void Index::Impl::PrunePlace(std::string_view filter) {
  if (HasWildcard(filter)) {
    trie_.Prune(filter);
  } else {
    exact_.Prune(filter);
  }
}

std::span<const Destination> Index::Impl::DestinationsOf(const TargetWord& word,
                                                         Destination& single) {
  if (word.single()) {
    single = word.destination();
    return {&single, 1};
  }
  const Targets* targets = word.targets();
  return targets == nullptr ? std::span<const Destination>{} : targets->values();
}

void Index::Impl::Replace(Place& place, std::span<const Destination> destinations, Group* groups) {
  Targets* old = place.targets.load(std::memory_order_relaxed).targets();
  TargetWord word;
  if (groups == nullptr && destinations.size() == 1) {
    word = TargetWord(destinations.front());
  } else if (groups != nullptr || !destinations.empty()) {
    auto* targets = new (pool_.Allocate(Targets::Bytes(destinations.size()))) Targets;
    targets->groups.store(groups, std::memory_order_relaxed);
    targets->count = destinations.size();
    std::copy(destinations.begin(), destinations.end(), targets->data());
    word = TargetWord(targets);
  }
  place.targets.store(word, std::memory_order_release);
  if (old != nullptr) limbo_.Retire(old, Targets::Bytes(old->count));
}

ChangeResult Index::Impl::Add(std::string_view filter, Destination destination) {
  Place* place = MakePlace(filter);
  if (place == nullptr) return {ChangeStatus::kTooManyShapes, {}, {}};
  Destination single;
  const auto present = DestinationsOf(place->targets.load(std::memory_order_relaxed), single);
  if (present.empty()) {
    const auto numbered = slots_.Take();
    if (!numbered) {
      PrunePlace(filter);
      return {ChangeStatus::kFull, {}, {}};
    }
    place->slot.Set(numbered->slot, numbered->birth);
    ++filters_;
  }
  const auto at = std::lower_bound(present.begin(), present.end(), destination);
  if (at == present.end() || *at != destination) {
    scratch_.assign(present.begin(), at);
    scratch_.push_back(destination);
    scratch_.insert(scratch_.end(), at, present.end());
    Replace(*place, scratch_, GroupsOf(*place));
    ++entries_[destination];
  }
  return {ChangeStatus::kDone, place->slot.slot(), place->slot.birth()};
}

ChangeResult Index::Impl::Remove(std::string_view filter, Destination destination) {
  Place* place = FindPlace(filter);
  if (place == nullptr) return {ChangeStatus::kAbsent, {}, {}};
  Destination single;
  const auto present = DestinationsOf(place->targets.load(std::memory_order_relaxed), single);
  const auto at = std::lower_bound(present.begin(), present.end(), destination);
  if (at == present.end() || *at != destination) return {ChangeStatus::kAbsent, {}, {}};
  const ChangeResult result{ChangeStatus::kDone, place->slot.slot(), place->slot.birth()};
  scratch_.assign(present.begin(), at);
  scratch_.insert(scratch_.end(), at + 1, present.end());
  Replace(*place, scratch_, GroupsOf(*place));
  --entries_[destination];
  if (scratch_.empty()) {
    slots_.Release(result.slot);
    --filters_;
    PrunePlace(filter);
  }
  return result;
}

ChangeResult Index::Impl::SetShared(const Change& change) {
  TERN_CHECK(change.connected <= change.total, "connected members are members");
  name_scratch_.assign(change.share).append("/").append(change.filter);
  const auto known = groups_.find(name_scratch_);
  Group* group = known == groups_.end() ? nullptr : known->second;
  if (group == nullptr) {
    if (change.total == 0) return {ChangeStatus::kAbsent, {}, {}};
    const ChangeResult made = MakeGroup(change, group);
    if (made.status != ChangeStatus::kDone) return made;
  }
  const ChangeResult result{ChangeStatus::kDone, group->slot.slot(), group->slot.birth()};
  const GroupMembers* before = group->members.load(std::memory_order_relaxed);
  const auto present = before == nullptr ? std::span<const SharedDestination>{} : before->values();
  const SharedDestination entry{change.destination, change.connected, change.total, change.scopes};
  const auto at =
      std::lower_bound(present.begin(), present.end(), entry,
                       [](const auto& a, const auto& b) { return a.destination < b.destination; });
  const bool there = at != present.end() && at->destination == change.destination;
  if (!there && change.total == 0) return {ChangeStatus::kAbsent, {}, {}};
  if (there && *at == entry) return result;
  if (!there) ++entries_[change.destination];
  if (change.total == 0) --entries_[change.destination];
  members_scratch_.assign(present.begin(), at);
  if (change.total != 0) members_scratch_.push_back(entry);
  members_scratch_.insert(members_scratch_.end(), at + (there ? 1 : 0), present.end());
  if (members_scratch_.empty()) {
    DropGroup(group, change.filter);
  } else {
    ReplaceMembers(*group, members_scratch_);
  }
  return result;
}

ChangeResult Index::Impl::MakeGroup(const Change& change, Group*& group) {
  Place* place = MakePlace(change.filter);
  if (place == nullptr) return {ChangeStatus::kTooManyShapes, {}, {}};
  const auto numbered = slots_.Take();
  if (!numbered) {
    PrunePlace(change.filter);
    return {ChangeStatus::kFull, {}, {}};
  }
  group = new (pool_.Allocate(sizeof(Group) + name_scratch_.size())) Group;
  group->slot.Set(numbered->slot, numbered->birth);
  group->name_size = static_cast<std::uint32_t>(name_scratch_.size());
  group->share_size = static_cast<std::uint32_t>(change.share.size());
  std::memcpy(group->text(), name_scratch_.data(), name_scratch_.size());
  groups_.emplace(group->name(), group);
  names_[numbered->slot] = {name_scratch_, numbered->birth};
  LinkGroup(*place, group);
  return {ChangeStatus::kDone, numbered->slot, numbered->birth};
}

void Index::Impl::LinkGroup(Place& place, Group* group) {
  const TargetWord word = place.targets.load(std::memory_order_relaxed);
  Targets* targets = word.targets();
  if (targets == nullptr) {
    Destination single;
    Replace(place, DestinationsOf(word, single), group);
    return;
  }
  Group* first = targets->groups.load(std::memory_order_relaxed);
  group->next.store(first, std::memory_order_relaxed);
  if (first != nullptr) first->previous = group;
  targets->groups.store(group, std::memory_order_release);
}

void Index::Impl::UnlinkGroup(Place& place, Group* group) {
  Targets* targets = place.targets.load(std::memory_order_relaxed).targets();
  TERN_CHECK(targets != nullptr, "a group is on a place");
  Group* next = group->next.load(std::memory_order_relaxed);
  if (next != nullptr) next->previous = group->previous;
  if (group->previous != nullptr) {
    group->previous->next.store(next, std::memory_order_release);
    return;
  }
  targets->groups.store(next, std::memory_order_release);
  // Without groups the set may not be needed any more.
  if (next == nullptr && targets->count < 2) Replace(place, targets->values(), nullptr);
}

void Index::Impl::DropGroup(Group* group, std::string_view filter) {
  groups_.erase(group->name());
  UnlinkGroup(*FindPlace(filter), group);
  ReplaceMembers(*group, {});
  slots_.Release(group->slot.slot());
  limbo_.Retire(group, group->Bytes());
  PrunePlace(filter);
}

void Index::Impl::ReplaceMembers(Group& group, std::span<const SharedDestination> members) {
  GroupMembers* old = group.members.load(std::memory_order_relaxed);
  GroupMembers* now = nullptr;
  if (!members.empty()) {
    now = new (pool_.Allocate(GroupMembers::Bytes(members))) GroupMembers;
    now->count = members.size();
    SharedDestination* copy = now->data();
    char* scopes = reinterpret_cast<char*>(copy + members.size());
    for (SharedDestination each : members) {
      each.scopes = {scopes, each.scopes.copy(scopes, each.scopes.size())};
      scopes += each.scopes.size();
      *copy++ = each;
    }
  }
  group.members.store(now, std::memory_order_release);
  if (old != nullptr) limbo_.Retire(old, GroupMembers::Bytes(old->values()));
}

void Index::Impl::FinishBatch() {
  if (limbo_.open() || slots_.open()) slots_.Close(limbo_.Close());
  if (limbo_.empty() && slots_.waiting() == 0) return;
  const Period horizon = domain_.Horizon();
  limbo_.Collect(horizon);
  slots_.Collect(horizon);
}

void Index::Impl::Reclaim() {
  const std::lock_guard lock(mutex_);
  FinishBatch();
}

void Index::Impl::Show(std::string_view filter, const Place& place, std::size_t& shown,
                       const std::function<void(const EnumeratedFilter&)>& visit) {
  Destination single;
  const TargetWord word = place.targets.load(std::memory_order_relaxed);
  const auto destinations = DestinationsOf(word, single);
  if (!destinations.empty()) {
    visit({{}, filter, place.slot.slot(), destinations, {}});
    ++shown;
  }
  for (const Group* group = GroupsOf(place); group != nullptr;
       group = group->next.load(std::memory_order_relaxed)) {
    visit({group->share(),
           filter,
           group->slot.slot(),
           {},
           group->members.load(std::memory_order_relaxed)->values()});
    ++shown;
  }
}

void Index::Impl::Enumerate(EnumerateCursor& cursor, std::size_t at_least,
                            const std::function<void(const EnumeratedFilter&)>& visit) const {
  const std::lock_guard lock(mutex_);
  std::size_t shown = 0;
  const auto show = [&](std::string_view filter, const Place& place) {
    Show(filter, place, shown, visit);
  };
  // A filter's part never changes, so whole parts make a stable cursor.
  for (; cursor.part < PointerTable::kParts && shown < at_least; ++cursor.part) {
    exact_.ForEachOfPart(cursor.part, show);
    trie_.ForEachOfPart(cursor.part, show);
  }
  cursor.done = cursor.part == PointerTable::kParts;
  enumerated_ += shown;
}

std::size_t Index::Impl::CountEntries(Destination first, Destination last) const {
  const std::lock_guard lock(mutex_);
  std::size_t count = 0;
  for (auto at = entries_.lower_bound(first); at != entries_.end() && at->first <= last; ++at) {
    count += at->second;
  }
  return count;
}

std::string Index::Impl::GroupAt(Slot slot, Stamp stamp) const {
  const std::lock_guard lock(mutex_);
  const auto found = names_.find(slot);
  return found == names_.end() || stamp < found->second.birth ? std::string() : found->second.name;
}

void Index::Impl::Look(std::string_view share, std::string_view filter,
                       const std::function<void(const EnumeratedFilter&)>& visit) {
  const std::lock_guard lock(mutex_);
  if (share.empty()) {
    const Place* place = FindPlace(filter);
    if (place == nullptr) return;
    Destination single;
    const TargetWord word = place->targets.load(std::memory_order_relaxed);
    const auto destinations = DestinationsOf(word, single);
    if (!destinations.empty()) visit({{}, filter, place->slot.slot(), destinations, {}});
    return;
  }
  name_scratch_.assign(share).append("/").append(filter);
  const auto known = groups_.find(name_scratch_);
  if (known == groups_.end()) return;
  const Group& group = *known->second;
  visit({share,
         filter,
         group.slot.slot(),
         {},
         group.members.load(std::memory_order_relaxed)->values()});
}

IndexStats Index::Impl::Stats() const {
  const std::lock_guard lock(mutex_);
  IndexStats stats;
  stats.filters = filters_;
  stats.groups = groups_.size();
  stats.nodes = trie_.nodes();
  stats.deep_shapes = trie_.deep_shapes();
  stats.bytes = pool_.bytes() - limbo_.bytes();
  stats.waiting_bytes = limbo_.bytes();
  stats.waiting_slots = slots_.waiting();
  stats.slots = slots_.end();
  stats.refused = refused_;
  stats.enumerated = enumerated_;
  return stats;
}

Index::Index(EpochDomain& domain, IndexOptions options)
    : impl_(std::make_unique<Impl>(domain, options)) {}
Index::~Index() = default;

std::vector<ChangeResult> Index::ApplyBatch(std::span<const Change> changes) {
  std::vector<ChangeResult> results(changes.size());
  impl_->Apply(changes, results.data());
  return results;
}

ChangeResult Index::Apply(const Change& change) {
  ChangeResult result;
  impl_->Apply({&change, 1}, &result);
  return result;
}

void Index::Match(std::string_view topic, MatchBuffer& found) const noexcept {
  impl_->Match(topic, found);
}

Stamp Index::AdvanceStamp() {
  return impl_->AdvanceStamp();
}

std::uint64_t Index::GetVersion() const noexcept {
  return impl_->GetVersion();
}

Stamp Index::Now() const noexcept {
  return impl_->Now();
}

void Index::Enumerate(EnumerateCursor& cursor, std::size_t at_least,
                      const std::function<void(const EnumeratedFilter&)>& visit) const {
  impl_->Enumerate(cursor, at_least, visit);
}

void Index::Look(std::string_view share, std::string_view filter,
                 const std::function<void(const EnumeratedFilter&)>& visit) const {
  impl_->Look(share, filter, visit);
}

std::size_t Index::CountEntries(Destination first, Destination last) const {
  return impl_->CountEntries(first, last);
}

std::string Index::GroupAt(Slot slot, Stamp stamp) const {
  return impl_->GroupAt(slot, stamp);
}

void Index::Reclaim() {
  impl_->Reclaim();
}

IndexStats Index::Stats() const {
  return impl_->Stats();
}

}  // namespace tern::routing
