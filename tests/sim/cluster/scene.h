// A simulated cluster in the hands of a scenario: nodes and clients by name, and nothing but what
// the scenario does to them. Time goes on only while it says so.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cluster/peer/types.h"
#include "cluster/raft/message.h"
#include "tests/sim/cluster/actor.h"
#include "tests/sim/cluster/nodes.h"
#include "tests/sim/mqtt/judge.h"
#include "tests/sim/unreached.h"

namespace tern::sim::cluster {

class Scene final : private Nodes {
 public:
  using Place = std::size_t;  // of a node
  enum class Session : std::uint8_t { kEphemeral, kDurable };

  // All nodes serve and all shards are led. Throws Unreached, as everything here does that waits.
  Scene(const Options& options, std::uint64_t seed, bool trace);

  [[nodiscard]] std::uint64_t seed() const { return seed_; }

  // A schedule is about one shard, the *subject*: that of the bridge's session, or else one that
  // the directory's leader leads. These are its leader, and the other nodes in the order in which
  // they would take over, as it was when the scene began.
  [[nodiscard]] Place leader() const { return leader_; }
  [[nodiscard]] Place other(std::size_t which) const { return others_[which]; }
  // `prefix`, with a number if necessary: a client ID or retained topic of the subject shard.
  [[nodiscard]] std::string NameInSubject(const std::string& prefix) const {
    return NameInShard(subject_, prefix);
  }
  [[nodiscard]] std::string NameInShard(std::uint32_t shard, const std::string& prefix) const;
  [[nodiscard]] bool LeadsSubject(Place node) const {
    return At(node) != nullptr && At(node)->LeadsShard(subject_);
  }
  [[nodiscard]] raft::GroupId subject_group() const { return raft::GroupId(subject_ + 1ULL); }
  // Any shard.
  [[nodiscard]] bool Leads(Place node) const { return At(node) != nullptr && At(node)->leads(); }
  [[nodiscard]] bool LeadsSessionOf(Place node, const std::string& client_id) const {
    return At(node) != nullptr && At(node)->LeadsSessionOf(client_id);
  }
  // `prefix` and a number: a client ID or retained topic whose shard the node leads.
  [[nodiscard]] std::string FindNameLedBy(Place node, const std::string& prefix) const;
  [[nodiscard]] Place FindLeaderOf(const std::string& client_id) const;
  [[nodiscard]] bool LeadsDirectory(Place node) const {
    return At(node) != nullptr && At(node)->leads_directory();
  }
  // All members live, are up, and one leads.
  [[nodiscard]] bool AllServe() const;
  // The copy of the directory's leader; without one, that of any running node.
  [[nodiscard]] const directory::Directory& GetDirectory() const;
  [[nodiscard]] Place FindPlace(const std::string& name) const;
  // Something of that kind, since there were `before` events.
  [[nodiscard]] mqtt::Place story_size() const { return story.size(); }
  [[nodiscard]] bool Happened(mqtt::Kind kind, mqtt::Place before) const;

  // Clients. One that lost its connection goes to any node that serves, as through a balancer.
  Actor& Enter(const std::string& name, Place at, Session session = Session::kEphemeral);
  // Where its next connection goes.
  void Lead(const Actor& actor, Place to) { next_[actor.name()] = to; }

  // The last message that it was given, as its publisher sent it.
  [[nodiscard]] mqtt::Message LastGot(const Actor& actor) const;
  [[nodiscard]] bool HasGot(const Actor& actor, const mqtt::Message& message) const;
  [[nodiscard]] std::ptrdiff_t CountGot(const Actor& actor) const;
  [[nodiscard]] std::vector<std::string> ListTopicsGot(const Actor& actor) const;

  // Time.
  [[nodiscard]] Micros elapsed() const { return now_; }
  void Run(Micros duration);
  // False if it does not come to that.
  bool Comes(const std::function<bool()>& holds, Micros within = 20 * kSecond);
  void Until(const std::string& what, const std::function<bool()>& holds);
  void Expect(bool holds, const std::string& what) const;
  // A promise that only this scenario can check: it comes to that, and soon.
  void Promise(const std::string& promise, const std::string& what,
               const std::function<bool()>& holds, Micros within = 10 * kSecond);

  // Nodes.
  void Kill(Place node, Micros away = kSecond) { Nodes::Kill(node, away); }
  void KillSubjectLeader(Micros away);
  using Nodes::Configure;
  using Nodes::Dismiss;
  using Nodes::IsOutside;
  using Nodes::Join;
  using Nodes::Restart;
  using Nodes::RestartWithOldData;
  using Nodes::SetSyncTime;
  using Nodes::StallStore;
  using Nodes::Stop;
  [[nodiscard]] UpgradeStep GetUpgradeStep(Place node) const { return At(node)->GetUpgradeStep(); }
  // As `ternctl cluster split` does, for the first doubling.
  void OrderSplit(Place through) {
    At(through)->store().first().cluster()->ReportSplit(shards_, /*finishes=*/false);
  }
  [[nodiscard]] SplitStep GetSplitStep(Place node) const { return At(node)->GetSplitStep(); }
  [[nodiscard]] std::uint32_t CountShards(Place node) const { return At(node)->store().shards(); }
  [[nodiscard]] bool Lives(Place node) const { return At(node) != nullptr; }
  [[nodiscard]] bool Serves(Place node) const { return At(node)->serves(); }
  [[nodiscard]] std::size_t CountNodesUp(Place asked) const { return At(asked)->nodes_up(); }
  void SetMode(Place node, directory::Node::Duty mode) {
    Expect(At(node)->SetMode(NameOf(node), mode).empty(), "the mode is accepted");
  }
  // Also if it is leaving or gone.
  [[nodiscard]] bool IsDrained(Place node) const {
    return At(node) == nullptr || At(node)->draining();
  }
  void Pause(Place node) { Nodes::Pause(node, kUntilResumed); }
  void Resume(Place node) { Nodes::Resume(node); }
  // See Node::LoseQueueOf().
  void LoseQueue(Place node, const Actor& client) { At(node)->LoseQueueOf(client.name()); }
  // It has found that its state is not that of the others, and has theirs.
  [[nodiscard]] bool Mended(Place node) const {
    return HasDiverged(node) && !At(node)->HasCounted(&snapshot::ComparisonCounters::mending);
  }
  [[nodiscard]] bool HasDiverged(Place node) const {
    return At(node)->HasCounted(&snapshot::ComparisonCounters::wrong);
  }
  // Between a look at its clock and what it then does; `meanwhile` throws nothing.
  void PauseInTurn(Place node, const std::function<void()>& meanwhile);

  // The bridge of Options::bridge. No node runs it before StartBridgeOn().
  using Nodes::bridge;
  // All nodes compete for it as soon as this one has connected.
  void StartBridgeOn(Place node);
  // The node that connected to the remote broker last.
  [[nodiscard]] Place runner() const;

  // The net. Cuts last until the end.
  void Cut(Place one, Place other) { Nodes::Cut(one, other, true, kUntilResumed - now_); }
  void CutFor(Place one, Place other, Micros length) { Nodes::Cut(one, other, true, length); }
  void Hold(Place from, Place to, peer::LaneClass kind);
  void Release();
  void Release(Place from, Place to, peer::LaneClass kind) {
    net().Release(NameOf(from), NameOf(to), kind);
  }
  // From now on the Raft messages that `is_lost` picks are unreadable. This replaces a fault that
  // changes frames, and net().SetTamper(nullptr) ends it.
  void LoseRaftMessages(std::function<bool(Place from, const raft::Message&)> is_lost);
  using Nodes::net;

  // Mends everything, has everybody finish, and judges what the clients saw.
  [[nodiscard]] std::vector<mqtt::Verdict> Finish();

 private:
  int Open(const std::string& client) override;
  void AwaitSubjectLeader();
  // The subject's replicas, in the order in which they should lead it.
  std::vector<Place> ChooseSubject(bool has_bridge);

  Rng chance_;
  const std::uint64_t seed_;
  const std::uint16_t shards_;
  std::uint32_t subject_ = 0;
  Place leader_ = 0;
  std::vector<Place> others_;
  std::map<std::string, Place> next_;
  struct Held {
    std::string from, to;
    peer::LaneClass kind;
  };
  std::vector<Held> held_;
  std::vector<mqtt::Verdict> broken_;
};

}  // namespace tern::sim::cluster
