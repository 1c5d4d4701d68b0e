#include "tests/sim/cluster/liveness_checker.h"

#include <algorithm>
#include <list>
#include <utility>

#include "broker/store/protocol/shard_map.h"
#include "cluster/raft/describe.h"
#include "storage/base/log.h"

namespace tern::sim::cluster {
namespace {

constexpr Micros kLasting = 3600 * kSecond;
constexpr Micros kCanaryPause = kSecond;

struct LivenessTerms {
  Micros deadline;
  Micros watched;   // after the deadline; longer than the period of a flapping link
  Micros patience;  // for CONNACK, SUBACK and PUBACK together
  std::size_t payload_bytes;
};
constexpr LivenessTerms kAfterFailure{10 * kSecond, 4 * kSecond, 2 * kSecond, 8};
// A link may stay in use with a round trip of a second, and a canary needs several.
constexpr LivenessTerms kAfterDegradation{30 * kSecond, 12 * kSecond, 5 * kSecond, 1500};

// A split goes on while faults last, and pauses one shard at a time. A canary may meet one such
// pause, but not one after the other.
constexpr Micros kSplitPause = 2 * kSecond;

// A link with shorter pauses stays in use too.
constexpr Micros kToleratedPause = 2 * kSecond;

LivenessTerms GetTerms(const LastingFaults& faults) {
  LivenessTerms terms = faults.DegradesLink() ? kAfterDegradation : kAfterFailure;
  for (const LinkFault& fault : faults.links) {
    // Each of a canary's three requests may wait for a whole pause, and so may its answer.
    if (!fault.resets && fault.outage < kToleratedPause)
      terms.patience = std::max(terms.patience, 6 * fault.outage);
  }
  return terms;
}

}  // namespace

void LivenessChecker::Step() {
  Nodes::Step();
  for (std::size_t place = 0; place < count(); ++place) {
    if (At(place) == nullptr || At(place)->member().view().applied <= newest_.applied) continue;
    if (!is_in_core_.empty() && !HoldsEveryQuorum(is_in_core_)) lacked_quorum_at_ = now_;
    newest_ = At(place)->member().view();
  }
  if (log::Enabled(log::Level::kInfo)) LogChanges();
}

// Sets list node numbers. Each Raft group shows the initial of its role, and its term.
void LivenessChecker::LogChanges() {
  const auto list = [](const directory::NodeSet& nodes) {
    std::string text;
    for (std::size_t place = 0; place < nodes.size(); ++place) {
      if (nodes[place]) text += std::to_string(place);
    }
    return text;
  };
  for (std::size_t place = 0; place < count(); ++place) {
    if (At(place) == nullptr) continue;
    const life::Connectivity& links = At(place)->member().view().connectivity;
    std::string state = std::string(IsReady(place) ? "ready" : "unready") +
                        " serving:" + list(links.serving_set.value_or(0)) +
                        " bad:" + list(links.bad_links) + " hung:" + list(links.hung_disks);
    for (std::uint64_t group = 0; group <= At(place)->store().map().capacity; ++group) {
      const raft::Status status = At(place)->GetGroup(raft::GroupId(group)).core().GetStatus();
      state.append(" ")
          .append(raft::Describe(status), 0, 1)
          .append(std::to_string(status.term.raw()));
      if (status.transfer_to) state += '>';
    }
    if (std::exchange(logged_[place], state) == state) continue;
    log::Info("state", {{"ms", now_ / kMillisecond}, {"node", NameOf(place)}, {"is", state}});
  }
}

void LivenessChecker::StepUntil(const std::string& what, const std::function<bool()>& holds) {
  // A link's longest probation, and the time to rejoin.
  for (const Micros end = now_ + 40 * kSecond; !holds(); Step()) {
    if (now_ >= end) return verdicts_.push_back({"G14", "not reached", what});
  }
}

bool LivenessChecker::IsReady(std::size_t place) const {
  const Node* const node = At(place);
  return node != nullptr && node->listens() && node->serves() && !node->draining();
}

void LivenessChecker::PrepareCanaries() {
  StepUntil("all nodes are up", [this] { return At(0)->nodes_up() == count(); });
  std::list<Canary> subscribers;
  for (std::uint32_t number = 0; subscribers.size() < shards_; ++number) {
    const std::string id = "canary-session-" + std::to_string(number);
    if (replica::ShardOf(id, shards_) != subscribers.size()) continue;
    subscribers.emplace_back(At(At(0)->draining() ? 1 : 0)->Open()).Subscribe(id);
  }
  StepUntil("every shard has a subscriber", [&] {
    subscribers.remove_if([](Canary& canary) { return canary.Poll(); });
    return subscribers.empty();
  });
}

// A shard's Raft group may be a step ahead of the directory: a learner may vote already, and a
// leaving replica may have left.
bool LivenessChecker::HoldsEveryQuorum(const std::vector<bool>& is_in_core) const {
  const auto weigh = [&](directory::NodeId id) {
    std::size_t place = 0;
    while (NameOf(place) != newest_.directory->nodes().Find(id)->name) ++place;
    return is_in_core[place] ? 1 : -1;
  };
  for (const auto& voters : {newest_.voters, newest_.committed_voters}) {
    int lead = 0;
    for (const raft::ReplicaId voter : voters) lead += weigh(directory::NodeId(voter.raw()));
    if (lead <= 0) return false;
  }
  return std::ranges::all_of(newest_.directory->placement().shards(), [&](const auto& shard) {
    int lead = 0;
    for (const directory::Seat& seat : shard.seats) {
      lead += seat.IsLastingVoter() ? weigh(seat.node) : std::min(weigh(seat.node), 0);
    }
    return lead > 0;
  });
}

std::vector<bool> LivenessChecker::DrawCore() {
  std::vector<bool> is_in_core(count(), true);
  for (std::size_t tries = 0; tries < count(); ++tries) {
    std::vector<bool> smaller = is_in_core;
    smaller[draws_.Below(count())] = false;
    if (HoldsEveryQuorum(smaller)) is_in_core = std::move(smaller);
  }
  return is_in_core;
}

void LivenessChecker::CheckLiveness(const std::optional<LinkPattern>& pattern) {
  if (!verdicts_.empty()) return;
  Heal();
  Step();
  StepUntil("the chosen node leads the directory", [&] {
    if (!pattern) return true;
    const Node& leader = *At(pattern->leader);
    for (std::size_t place = 0; place < count(); ++place)
      At(place)->TransferDirectory(leader.member().self());
    return leader.leads_directory();
  });
  is_in_core_ = DrawCore();
  const LastingFaults faults =
      pattern ? pattern->DrawFaults(draws_) : DrawLastingFaults(is_in_core_, draws_);
  for (const NodeFault& fault : faults.nodes) Inject(fault);
  for (const LinkFault& fault : faults.links) {
    Tell(mqtt::Kind::kTrouble, NameOf(fault.from),
         "has a lasting fault: its link to " + NameOf(fault.to) + " " + Describe(fault));
  }
  std::string violation = RunCanaries(faults);
  // Replicas may have moved out of the core before the faults were noticed. If they have only just
  // returned, the deadline starts anew.
  const auto counts = [&] { return !violation.empty() && HoldsEveryQuorum(is_in_core_); };
  while (counts() && lacked_quorum_at_ && now_ < *lacked_quorum_at_ + GetTerms(faults).deadline)
    violation = RunCanaries(faults);
  if (counts()) verdicts_.push_back({"G14", "no progress", std::move(violation)});
  for (const LinkFault& fault : faults.links) SetLink(fault, /*is_faulty=*/false);
  Tell(mqtt::Kind::kTrouble, "run", "repairs the lasting faults");
  Heal();
  StepUntil("all nodes serve after the repair", [this] {
    for (std::size_t place = 0; place < count(); ++place) {
      if (At(place) == nullptr || !At(place)->serves()) return false;
    }
    return true;
  });
}

void LivenessChecker::Inject(const NodeFault& fault) {
  switch (fault.kind) {
    case NodeFault::Kind::kDead:
      return Kill(fault.node, kLasting);
    case NodeFault::Kind::kPaused:
      return Pause(fault.node, kLasting);
    case NodeFault::Kind::kHungDisk:
      return SetSyncTime(fault.node, kLasting);
    case NodeFault::Kind::kHungThread:
      return StallStore(fault.node, kLasting,
                        static_cast<std::uint32_t>(draws_.Below(At(fault.node)->loops())));
  }
}

void LivenessChecker::SetLink(const LinkFault& fault, bool is_faulty) {
  const std::string& from = NameOf(fault.from);
  const std::string& to = NameOf(fault.to);
  if (!is_faulty) return net().Repair(from, to);
  net().Impair(from, to, fault.impairment);
  if (fault.resets) net().Break(from, to);
}

std::string LivenessChecker::RunCanaries(const LastingFaults& faults) {
  const LivenessTerms terms = GetTerms(faults);
  const Micros start = now_;
  Tell(mqtt::Kind::kTrouble, "run", "keeps the faults").lasts = terms.deadline + terms.watched;
  const auto format_time = [start](Micros time) {
    return std::to_string((time - start) / kMillisecond) + " ms after the faults began";
  };
  std::vector<bool> was_faulty(faults.links.size());
  Micros splitting_at = 0;
  std::vector<Watch> watches(options().each.streams.revision != 0 ? 2 * count() : count());
  for (std::size_t number = 0; number < watches.size(); ++number) {
    watches[number].is_worker = number >= count();
    watches[number].since = start;
  }
  for (; now_ < start + terms.deadline + terms.watched; Step()) {
    for (std::size_t number = 0; number < faults.links.size(); ++number) {
      const LinkFault& fault = faults.links[number];
      const bool is_faulty = fault.period == 0 || (now_ - start) % fault.period < fault.outage;
      if (was_faulty[number] != is_faulty) SetLink(fault, is_faulty);
      was_faulty[number] = is_faulty;
    }
    bool is_any_ready = false;
    for (std::size_t number = 0; number < watches.size(); ++number) {
      const std::size_t place = number % count();
      Watch& watch = watches[number];
      TurnCanary(place, watch, terms.payload_bytes);
      is_any_ready = is_any_ready || IsReady(place);
      if (IsReady(place) && At(place)->store().target_shards() > At(place)->store().shards())
        splitting_at = now_;
      const Micros pause = splitting_at >= watch.since ? kSplitPause : 0;
      // A job takes as long again after its publish.
      const Micros patience = (terms.patience + pause) * (watch.is_worker ? 2 : 1);
      if (now_ < start + terms.deadline + pause || now_ <= watch.since + patience) continue;
      return NameOf(place) + " is ready, but owes a " +
             (watch.canary ? watch.canary->NameAwaited() : "CONNACK") + " since " +
             format_time(watch.since);
    }
    if (now_ >= start + terms.deadline && !is_any_ready)
      return "no node is ready " + format_time(now_);
  }
  return {};
}

void LivenessChecker::TurnCanary(std::size_t place, Watch& watch, std::size_t payload_bytes) {
  if (!IsReady(place)) {
    watch.canary.reset();
    watch.since = now_;
  } else if (watch.canary && watch.canary->Poll()) {
    watch.canary.reset();
    watch.since = now_ + kCanaryPause;
  } else if (watch.canary ? watch.canary->is_closed() : now_ >= watch.since) {
    Canary& canary = watch.canary.emplace(At(place)->Open());
    const std::string id = "canary-" + std::to_string(++canaries_);
    if (!watch.is_worker) return canary.Publish(id, payload_bytes);
    const std::string queue = NameCanaryQueue(place);
    canary.Work(id, queue, queue + "/" + std::to_string(draws_.Below(8)));
  }
}

}  // namespace tern::sim::cluster
