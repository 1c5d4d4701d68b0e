// The shard sets of a node: how they are wired and come to be led here.
#include <algorithm>
#include <functional>
#include <utility>

#include "broker/replica/office/cluster_store.h"
#include "broker/store/upgrade/directory_upgrade.h"

namespace tern::replica {

life::LeaderBalancer ClusterStore::MakeBalancer() {
  const auto on_suspect = [this](const directory::Node& node) {
    if (!environment_.find_end) return;
    const auto ended = [this, number = replica::NumberOf(node.id), life = node.incarnation.raw()] {
      neighbours_->ProcessEnded(number, life);
    };
    environment_.find_end(node.address, [this, ended] { parts_.loop.PostCall(ended); });
  };
  return life::LeaderBalancer({member_, environment_.record.shards,
                               [this](directory::NodeId node) { return IsLinked(node); },
                               [this] { return transfers_->compared().mending.Value() != 0; },
                               on_suspect});
}

void ClusterStore::MakeSections() {
  const std::uint32_t shards = environment_.record.shards;
  for (std::uint32_t number = 0; number < shards; ++number) {
    sections_.push_back(std::make_unique<Section>(
        Section::Environment{number, self_, port_, router_.events(), parts_.counters,
                             DivideSlice(parts_.slice_items, shards), bodies_, executor_.load(),
                             !balancer_.follows_directory(), DivideBacklog(shards)}));
  }
}

void ClusterStore::AttachSections() {
  for (std::uint32_t number = 0; number < sections(); ++number) {
    StoreLeader& store = *leaders_->sections()[number];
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

void ClusterStore::ApplyFormats() {
  const directory::Directory& directory = member_.directory();
  const bool compares = directory.nodes().Up().size() > 1;
  const std::uint32_t seal = GetRequiredSeal(directory);
  for (const auto& section : sections_) {
    section->store().SetFormat(directory.GetFormat());
    section->store().SetComparesReplicas(compares);
    section->store().SetRequiredSeal(seal);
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
  } else if (balancer_.follows_directory()) {
    // Not before this node itself has left the leader before.
    if (section.term() == member_.term().raw()) section.Lead();
  } else {
    // The store hears a little later that the group is lost. That term is another one's office.
    const raft::Status first = host_->Find(raft::GroupId(number + 1))->core().GetStatus();
    const std::uint64_t term = first.term.raw() | Section::kPerShardTermBit;
    if (first.role == raft::Role::kLeader && section.Expect(term)) section.Lead();
  }
}

}  // namespace tern::replica
