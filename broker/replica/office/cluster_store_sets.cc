// The shard sets of a node: how they are wired, replaced by one per shard, and come to be led here.
#include <algorithm>
#include <functional>
#include <utility>

#include "broker/replica/office/cluster_store.h"

namespace tern::replica {

life::LeaderBalancer ClusterStore::MakeBalancer() {
  const auto on_suspect = [this](const directory::Node& node) {
    if (!environment_.find_end) return;
    const auto ended = [this, number = replica::NumberOf(node.id), life = node.incarnation.raw()] {
      neighbours_->ProcessEnded(number, life);
    };
    environment_.find_end(node.address, [this, ended] { parts_.loop.PostCall(ended); });
  };
  return life::LeaderBalancer({member_, environment_.record.shards, environment_.record.sections,
                               [this](directory::NodeId node) { return IsLinked(node); },
                               [this] { return transfers_->compared().mending.Value() != 0; },
                               on_suspect});
}

LayoutMigration ClusterStore::MakeMigration() {
  const auto is_drained = [this] {
    return std::ranges::all_of(sections_,
                               [](const auto& section) { return section->proxy().IsDrained(); });
  };
  return LayoutMigration(
      {member_, parts_.index, router_, parts_.clients, parts_.counters,
       environment_.record.sections, parts_.slice_items, environment_.wants_per_shard, is_drained,
       [this] { return neighbours_->KnowsStores(); }, [this] { SwitchSections(); }});
}

void ClusterStore::MakeSections() {
  const life::Record& record = environment_.record;
  const auto add = [this](std::uint32_t count, std::size_t slice_items, bool is_per_shard) {
    for (std::uint32_t number = 0; number < count; ++number) {
      all_sections_.push_back(std::make_unique<Section>(Section::Environment{
          number, self_, port_, router_.events(), parts_.counters, slice_items, bodies_,
          executor_.load(), is_per_shard, is_per_shard ? DivideBacklog(count) : kBacklogMax}));
    }
  };
  add(record.sections, parts_.slice_items, false);
  add(record.shards, DivideSlice(parts_.slice_items, record.shards), true);
  sections_ = std::span(all_sections_).first(record.sections);
}

void ClusterStore::AttachSections(std::size_t first) {
  shard_sets_.Set(sections());
  for (std::uint32_t number = 0; number < sections(); ++number) {
    StoreLeader& store = *leaders_->all()[first + number];
    Section& section = *sections_[number];
    section.Attach(store, *neighbours_);
    store.BecomeCluster();
    if (sections() > 1) store.Know(router_);
    store.ShareRetainedBudget(retained_usage_.budget());
    observers_.emplace_back(ShardObserver::Environment{
        number, section, *neighbours_, *transfers_, parts_.index, bodies_.pool,
        [this, number](bool is_leader) { OnOffice(number, is_leader); }});
  }
}

// To the proxies this is a leader change: each new leader gets its connections and their requests.
void ClusterStore::SwitchSections() {
  const auto founding = sections_;
  for (const auto& section : founding) section->Retire();
  sections_ = std::span(all_sections_).subspan(founding.size());
  neighbours_->ResetShardSets(sections(), LayoutMigration::kPerShardTermBit);
  AttachSections(founding.size());
  ApplyFormats();
  for (std::uint32_t shard = 0; shard < sections(); ++shard) {
    Section& section = *sections_[shard];
    section.proxy().ContinueNumbersOf(founding[shard % founding.size()]->proxy());
    for (const auto& [number, node] : nodes_) {
      const directory::Incarnation incarnation(node.incarnation);
      section.store().lives().Begin(number, IncarnationOf(node.id, incarnation));
      if (number == self_) section.BeginLife(node.incarnation);
      section.Begin(number, node.name);
      if (node.up) section.SetUp(number);
    }
  }
  router_.SwitchSets(sections_, layout());
}

void ClusterStore::ApplyFormats() {
  const directory::Directory& directory = member_.directory();
  // Whoever has founded several sections understands what they need.
  const directory::FormatVersion common = directory.founded() ? directory.nodes().CommonVersion()
                                          : sections() > 1    ? life::kSections
                                                              : directory::FormatVersion(0);
  bodies_.enabled = common >= life::kSendsChunks;
  bodies_.sends_tags = common >= life::kTagsBodies;
  neighbours_->SetKeepsRoutes(common >= life::kKeepsRoutes);
  LeaderFeatures features = GetLeaderFeatures(common);
  features.compares = common >= life::kComparesStates && directory.nodes().Up().size() > 1;
  features.logs_ephemeral_picks = common >= life::kLogsEphemeralPicks;
  router_.SetFeatures(features.orders_retained, features.logs_ephemeral_picks);
  features.orders_retained = router_.OrdersRetained();
  for (const auto& section : sections_) {
    section->ListUnreleased(common >= life::kListsUnreleased);
    section->proxy().Number(common >= life::kNumbersRequests);
    section->proxy().AllowPresence(common >= life::kPublishesPresence);
    section->store().SetFeatures(features);
  }
}

void ClusterStore::SeekOffice() {
  Section& section = *sections_.front();
  const std::uint64_t term = member_.term().raw();
  const directory::NodeId leader = member_.leader();
  if (leader.raw() == 0 || term <= section.term()) return;
  if (member_.incarnation() == directory::Incarnation(0)) return;
  const std::string name = member_.NameOf(leader);
  if (name.empty()) return;
  balancer_.OnDirectoryLeader(leader);
  aligned_ms_ = 0;
  if (leader != member_.self()) return section.Follow(name, term);
  if (section.Expect(term) && section.store().leads()) section.Lead();
}

void ClusterStore::OnOffice(std::uint32_t number, bool begun) {
  Section& section = *sections_[number];
  if (!begun) {
    section.Resign();
  } else if (balancer_.FollowsDirectory(number)) {
    // Not before this node itself has left the leader before.
    if (section.term() == member_.term().raw()) section.Lead();
  } else {
    // The store hears a little later that the group is lost. That term is another one's office.
    const raft::Status first = host_->Find(raft::GroupId(number + 1))->core().GetStatus();
    const std::uint64_t term =
        first.term.raw() | (migration_.is_per_shard() ? LayoutMigration::kPerShardTermBit : 0);
    if (first.role == raft::Role::kLeader && section.Expect(term)) section.Lead();
  }
}

}  // namespace tern::replica
