// Who leads which section, and how its groups come to it.
#include <algorithm>
#include <utility>

#include "broker/replica/office/cluster_store.h"
#include "cluster/directory/placement.h"

namespace tern::replica {
namespace {

// How long the home of a section has to win its groups before others try.
constexpr std::uint64_t kPatienceMs = 50;
// After which a node that has come back may have the directory again.
constexpr std::uint64_t kSettledMs = 3000;
// After a broken link: by then a process that was dying is dead, and its last words are read.
constexpr std::uint64_t kSecondLookMs = 100;

}  // namespace

void ClusterStore::Align() {
  const directory::Directory& directory = member_.directory();
  // Whoever has founded several sections understands what they need.
  const directory::FormatVersion common = directory.founded() ? directory.nodes().CommonVersion()
                                          : sections() > 1    ? life::kSections
                                                              : directory::FormatVersion(0);
  bodies_.enabled = common >= life::kSendsChunks;
  bodies_.sends_tags = common >= life::kTagsBodies;
  neighbours_->SetKeepsRoutes(common >= life::kKeepsRoutes);
  const bool numbers = common >= life::kNumbersRequests;
  const bool compares = common >= life::kComparesStates && directory.nodes().Up().size() > 1;
  for (const auto& section : sections_) {
    section->ListUnreleased(common >= life::kListsUnreleased);
    section->proxy().Number(numbers);
    section->proxy().AllowPresence(common >= life::kPublishesPresence);
    section->store().TellOldest(numbers);
    section->store().CompareStates(compares);
    section->store().ReplicateLimits(common >= life::kLogsLimits);
    section->store().WriteFormat8(common >= life::kPublishesPresence);
    section->store().WriteBodies(common >= life::kSharesBodies);
  }
  // Whoever has a wrong state decides nothing by it.
  if (member_.leads() && transfers_->compared().mending.Value() != 0) {
    static_cast<void>(member_.HandOver());
  }
  if (leaving_) {
    GoOnLeaving();
  } else if (duty_ == directory::Node::Duty::kLeaving && member_.MayGo()) {
    environment_.on_left();
  }
  TakeSecondLooks();
  for (std::uint32_t section = 0; section < sections(); ++section) AlignGroups(section);
  BringDirectoryHome();
}

// The groups of a section's shards follow its home: that node takes them, who leads one without
// being it hands it over. Who has no replica has no part in it.
void ClusterStore::AlignGroups(std::uint32_t section) {
  const directory::NodeId home = HomeOf(section);
  // An election that waits for a slow disk holds up the others.
  const bool demoted = member_.disks().IsDemoted(member_.self());
  bool vacant = false;
  for (std::uint64_t number = section + 1; number <= environment_.record.shards;
       number += sections()) {
    const raft::GroupId group(number);
    const bool elsewhere =
        member_.directory().founded() && SeatOf(member_.self(), group) == raft::kNoReplica;
    if (elsewhere) continue;
    raft::Core& core = host_->Find(group)->core();
    const raft::Status status = core.GetStatus();
    const bool led = status.leader != raft::kNoReplica;
    const bool is_home = home == member_.self();
    vacant |= !led;
    if (led) campaigns_[group].Led(status.term);
    if (!led && campaigns_[group].MayStand(status.term, is_home, aligned_ms_) &&
        (is_home || (!demoted && SomebodyHasToCampaign(section)))) {
      core.Campaign();
    } else if (status.role == raft::Role::kLeader && home.raw() != 0 && !is_home &&
               !status.transfer_to) {
      static_cast<void>(core.Transfer(SeatOf(home, group)));
    } else {
      continue;
    }
    host_->Touch(group);
  }
  if (!vacant || vacant_since_ms_[section] == 0) {
    vacant_since_ms_[section] = vacant ? aligned_ms_ : 0;
  }
}

directory::NodeId ClusterStore::HomeOf(std::uint32_t section) const {
  return section == 0 ? member_.leader() : PlaceOf(section);
}

// Skips nodes that are down or draining. A node that is demoted for its disk is the last resort,
// before the arbiters, which end the list.
directory::NodeId ClusterStore::PlaceOf(std::uint32_t section) const {
  if (leaders_.empty()) return {};
  directory::NodeId last_resort;
  for (const directory::NodeId id : leaders_[section]) {
    const directory::Node& node = *member_.directory().nodes().Find(id);
    const bool serves =
        node.life == directory::Node::Life::kUp && node.duty == directory::Node::Duty::kFull;
    const bool here = node.id == member_.self();
    const bool mends = here && transfers_->compared().mending.Value() != 0;
    // Whoever has no life any more hears of nobody, and still hands over what it leads.
    const bool reached = here || member_.over() || IsLinked(node.id);
    if (!serves || mends || !reached) continue;
    if (!member_.disks().IsDemoted(id) && !node.profile.arbiter) return id;
    if (last_resort.raw() == 0) last_resort = id;
  }
  return last_resort;
}

void ClusterStore::BringDirectoryHome() {
  const bool away = sections() > 1 && member_.leads() && PlaceOf(0) != member_.self();
  if (!away || away_since_ms_ == 0) away_since_ms_ = away ? aligned_ms_ : 0;
  if (!away || aligned_ms_ < away_since_ms_ + kSettledMs) return;
  away_since_ms_ = aligned_ms_;
  static_cast<void>(member_.HandOver());
}

// The home does not win a group whose last entry only another node has. That one wins at once, and
// hands over.
bool ClusterStore::SomebodyHasToCampaign(std::uint32_t section) const {
  const std::uint64_t since_ms = vacant_since_ms_[section];
  return since_ms != 0 && aligned_ms_ >= since_ms + kPatienceMs;
}

void ClusterStore::PeerDown(const std::string& name) {
  const directory::Node* const node = member_.directory().nodes().FindName(name);
  if (node == nullptr) return;
  const bool led = member_.leader() == node->id;
  SecondLook& look = second_looks_[node->id];
  look.at_ms = environment_.licence.NowMs() + kSecondLookMs;
  if (led) look.led_in = member_.term();
  Suspect(*node, led);
  aligned_ms_ = 0;
}

// The sockets of a process close one by one. At the first look its port may still be open, other
// lanes may still bring signs of life, and the other voters may not have noticed yet.
void ClusterStore::TakeSecondLooks() {
  std::erase_if(second_looks_, [this](const auto& entry) {
    const auto& [id, look] = entry;
    if (aligned_ms_ < look.at_ms) return false;
    const directory::Node* const node = member_.directory().nodes().Find(id);
    if (node != nullptr && !member_.over() && !IsLinked(id))
      Suspect(*node, look.led_in == member_.term());
    return true;
  });
}

void ClusterStore::Suspect(const directory::Node& node, bool led) {
  if (environment_.find_end) {
    const auto ended = [this, number = replica::NumberOf(node.id), life = node.incarnation.raw()] {
      neighbours_->ProcessEnded(number, life);
    };
    environment_.find_end(node.address, [this, ended] { parts_.loop.PostCall(ended); });
  }
  HastenElections(node.id, 0, 1);
  const directory::Directory& directory = member_.directory();
  // One does not wait for chance to choose among the others.
  const std::vector<directory::NodeId> up = directory.nodes().Up();
  const auto next = std::ranges::find_if(up, [&](directory::NodeId other) {
    return other != node.id && !member_.disks().IsDemoted(other) &&
           !directory.nodes().Find(other)->profile.arbiter &&
           directory.placement().Keeps(other, member_.OfVoters());
  });
  if (led && next != up.end() && *next == member_.self()) {
    host_->Find(directory::kGroup)->core().Campaign();
    host_->Touch(directory::kGroup);
  }
}

raft::ReplicaId ClusterStore::SeatOf(directory::NodeId node, raft::GroupId group) const {
  if (group == directory::kGroup) return raft::ReplicaId(node.raw());
  const directory::ShardNumber shard(static_cast<std::uint16_t>(group.raw() - 1));
  const directory::ShardPlace* const place = member_.directory().placement().Find(shard);
  const directory::Seat* const seat = place == nullptr ? nullptr : place->On(node);
  return seat == nullptr ? raft::kNoReplica : seat->replica;
}

void ClusterStore::HastenElections(directory::NodeId node, std::uint64_t first_group,
                                   std::uint64_t step) {
  for (std::uint64_t number = first_group; number <= environment_.record.shards; number += step) {
    const raft::GroupId group(number);
    const raft::ReplicaId replica = SeatOf(node, group);
    if (replica != raft::kNoReplica) host_->PeerDown(replica, group);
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
  // Whoever led before is not waited for by the groups of the shards either.
  if (led_by_.raw() != 0 && led_by_ != leader) HastenElections(led_by_, 1, sections());
  led_by_ = leader;
  vacant_since_ms_.front() = aligned_ms_ = 0;  // Its time to win them begins now.
  if (leader != member_.self()) return section.Follow(name, term);
  if (section.Expect(term) && section.store().leads()) section.Lead();
}

void ClusterStore::OnOffice(std::uint32_t number, bool begun) {
  Section& section = *sections_[number];
  if (!begun) {
    section.Resign();
  } else if (number == 0) {
    // Not before this node itself has left the leader before.
    if (section.term() == member_.term().raw()) section.Lead();
  } else {
    // The store hears a little later that the group is lost. That term is another one's office.
    const raft::Status first = host_->Find(raft::GroupId(number + 1))->core().GetStatus();
    if (first.role == raft::Role::kLeader && section.Expect(first.term.raw())) section.Lead();
  }
}

}  // namespace tern::replica
