#include "cluster/snapshot/comparison.h"

#include <algorithm>
#include <utility>

#include "storage/base/log.h"

namespace tern::snapshot {
namespace {

// Of a group, that wait for a member. Whoever is further behind is judged by a later round.
constexpr std::size_t kPlacesMax = 8;

}  // namespace

Comparison::Comparison(peer::Channel& channel, const wire::GroupTransport& transport,
                       group::Host& host, const Receiver& receiver, const Options& options)
    : channel_(channel),
      transport_(transport),
      host_(host),
      receiver_(receiver),
      options_(options) {}

raft::ReplicaId Comparison::SelfIn(raft::GroupId group) const {
  return host_.Find(group)->core().config().self;
}

void Comparison::Add(raft::GroupId id, raft::LogIndex index, std::uint64_t hash, std::string part) {
  const StateMark mark{SelfIn(id), index, hash};
  const SharedBytes frame = EncodeMark(FrameType::kCompared, id, mark);
  const raft::Membership& members = host_.Find(id)->core().LatestMembership();
  for (const auto* const replicas : {&members.voters, &members.learners}) {
    for (const raft::ReplicaId replica : *replicas) {
      if (replica != mark.replica) Send(transport_.NodeOf(id, replica), frame);
    }
  }
  Take(id, mark, std::move(part));
}

void Comparison::Hear(raft::GroupId group, const StateMark& mark) {
  if (host_.Find(group) != nullptr && mark.replica != SelfIn(group)) Take(group, mark, {});
}

void Comparison::Take(raft::GroupId id, const StateMark& mark, std::string part) {
  Group& group = groups_[id];
  const auto at = group.places.try_emplace(mark.index).first;
  at->second.hashes[mark.replica] = mark.hash;
  if (!part.empty()) at->second.part = std::move(part);
  if (Judge(id, group, at->second)) {
    group.places.erase(at);
    return;
  }
  const raft::Membership& members = host_.Find(id)->core().LatestMembership();
  const bool all = at->second.hashes.size() >= members.voters.size() + members.learners.size();
  if (!all && group.places.size() <= kPlacesMax) return;
  const auto over = all ? at : group.places.begin();
  Undecided(id, over->first, over->second);
  group.places.erase(over);
}

bool Comparison::Judge(raft::GroupId id, Group& group, const Place& place) {
  const auto own = place.hashes.find(SelfIn(id));
  if (own == place.hashes.end()) return false;
  const raft::Membership& members = host_.Find(id)->core().LatestMembership();
  for (const auto& [candidate, hash] : place.hashes) {
    const auto agree = std::ranges::count_if(members.voters, [&, hash = hash](auto voter) {
      const auto found = place.hashes.find(voter);
      return found != place.hashes.end() && found->second == hash;
    });
    if (static_cast<std::size_t>(agree) * 2 <= members.voters.size()) continue;
    if (hash == own->second) {
      counters_.compared.Add();
    } else {
      group.wrong = place.part;
    }
    return true;
  }
  return false;
}

// Nobody can tell who is right: a member that could is away, or all are different.
void Comparison::Undecided(raft::GroupId id, raft::LogIndex index, const Place& place) {
  const auto differs = [&place](const auto& one) {
    return one.second != place.hashes.begin()->second;
  };
  if (std::ranges::none_of(place.hashes, differs)) return;
  counters_.undecided.Add();
  log::Error("replicas have diverged and no majority agrees",
             {{"group", id.raw()}, {"entry", index.raw()}, {"part", place.part}});
}

void Comparison::Turn(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  for (auto& [id, group] : groups_) {
    if (!group.wrong.empty()) BeginMend(id, group);
    if (group.mends) GoOn(id, group);
  }
}

void Comparison::BeginMend(raft::GroupId id, Group& group) {
  const std::string part = std::exchange(group.wrong, {});
  if (group.mends || now_ms_ < group.not_before_ms || !host_.Mend(id)) return;
  group.mends = true;
  group.not_before_ms = now_ms_ + options_.pause_ms;
  group.next_word_ms = now_ms_;
  counters_.wrong.Add();
  counters_.mending.Add(1);
  log::Error("this node's replica diverged from the majority; resyncing from a snapshot",
             {{"group", id.raw()}, {"node", transport_.NodeOf(id, SelfIn(id))}, {"part", part}});
}

void Comparison::GoOn(raft::GroupId id, Group& group) {
  const bool on_its_way = host_.Installing(id) || receiver_.Has(id);
  if (!host_.Mends(id) && !on_its_way) {
    group.mends = false;
    counters_.mending.Add(-1);
    return log::Info("replica resync complete", {{"group", id.raw()}});
  }
  if (on_its_way || now_ms_ < group.next_word_ms) return;
  group.next_word_ms = now_ms_ + options_.word_ms;
  const raft::Status status = host_.Find(id)->core().GetStatus();
  if (status.role == raft::Role::kLeader) {
    host_.Find(id)->HandOverOffice();
    return host_.Touch(id);
  }
  if (status.leader == raft::kNoReplica) return;
  Send(transport_.NodeOf(id, status.leader),
       EncodeMark(FrameType::kWanted, id, {SelfIn(id), status.applied, 0}));
}

void Comparison::Send(const std::string& node, const SharedBytes& frame) {
  const std::shared_ptr<peer::Link> link = channel_.Find(node);
  if (!link) return;
  static_cast<void>(link->Send(kLane, kSnapshotFrame, frame));
  link->Flush(kLane);
}

}  // namespace tern::snapshot
