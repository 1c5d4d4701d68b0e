// The nodes of a run, each with its disk, on one simulated net, and what may happen to them.
//
//   outside -> Join() -> asks the others for a place -> lives, may be killed, starts again, ...
//           <- has left, by Dismiss()                <-
//
// Time goes on in steps: in each, all that live and are not paused do a little, some frames arrive,
// and the clients have their turn. A node that is paused in the middle of a turn has the steps of
// all others within its own.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/life/admission.h"
#include "cluster/life/record.h"
#include "tests/peer/simulated_net.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/presence_watcher.h"
#include "tests/sim/mqtt/judge.h"
#include "tests/sim/mqtt/play.h"

namespace tern::sim::cluster {

class Nodes : public mqtt::Play {
 public:
  struct Options {
    std::uint32_t count = 3;  // founders
    std::uint32_t later = 0;  // nodes that may join them; outside at first
    std::uint16_t shards = 4;
    std::uint16_t sections = 1;    // see life::Record
    bool spreads_retained = true;  // false: as bootstrapped before cluster format 10
    Micros step_max = 1000;
    std::uint64_t frames_per_step = 40;           // network events, at most
    std::optional<config::BridgeVersion> bridge;  // of the one bridge that all nodes have
    NodeOptions each;
    std::vector<std::string> zones;      // given to the nodes in turn
    std::optional<std::size_t> arbiter;  // its place
  };

  ~Nodes() override;
  Nodes(const Nodes&) = delete;
  Nodes& operator=(const Nodes&) = delete;

  // How long a pause may be, so that who waits for less has not waited in vain.
  [[nodiscard]] Micros stall_max() const override { return 20 * kSecond; }

 protected:
  static constexpr Micros kUntilResumed = UINT64_MAX;

  // All are started; nobody leads yet.
  Nodes(const Options& options, Rng rng, bool trace);

  void Step() override;
  // The client's end of a new connection to that node; -1 if it does not listen.
  int OpenAt(std::size_t place, const std::string& client);

  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] std::size_t count() const { return hosts_.size(); }
  [[nodiscard]] const std::string& NameOf(std::size_t place) const {
    return hosts_[place]->self.name;
  }
  // Null: it does not live at this moment.
  [[nodiscard]] Node* At(std::size_t place) const { return hosts_[place]->node.get(); }
  // It does not belong to the cluster, or has not come yet.
  [[nodiscard]] bool IsOutside(std::size_t place) const { return hosts_[place]->outside; }
  [[nodiscard]] bool IsPaused(std::size_t place) const { return hosts_[place]->still_until != 0; }

  // It starts again after so long.
  void Kill(std::size_t place, Micros away);
  // Cuts short the time that it is away.
  void Restart(std::size_t place) { hosts_[place]->start_at = 0; }
  // It ends in order, and starts again after so long.
  void Stop(std::size_t place, Micros away);
  // Takes effect at the node's next start.
  void Configure(std::size_t place, const config::Mqtt& settings) {
    hosts_[place]->settings = settings;
  }
  // From its next start on, the node supports the newest format.
  void Upgrade(std::size_t place) { hosts_[place]->is_upgraded = true; }
  // On all nodes at once, and at their later starts.
  void DefineStreams(const streams::Definitions& definitions);
  void Pause(std::size_t place, Micros length);
  void Resume(std::size_t place);
  // Pauses only that shard loop, or all of them.
  void StallStore(std::size_t place, Micros length, std::optional<std::uint32_t> loop = {});
  // Each journal write of that node takes `sync_time`, also after a restart; 0 ends that.
  void SetSyncTime(std::size_t place, Micros sync_time, Micros length = 3600 * kSecond);
  // Kills all nodes. They start again as if a release with so many shard sets had run so far.
  void RestartWithOldData(std::uint32_t sets);
  // A node that is outside comes, with an empty disk.
  void Join(std::size_t place);
  // It is told to leave for good, through another node or itself.
  void Dismiss(std::size_t place, std::size_t through);
  // Behind its next look at the clock, for as long as it takes.
  void PauseInTurn(std::size_t place, std::function<void()> meanwhile);
  // Nothing from one comes to the other, and no connection is made; or both ways.
  void Cut(std::size_t from, std::size_t to, bool both, Micros length);
  // All cuts, pauses and slow disks are over, who is away starts.
  void Heal();

  peer::SimulatedNet& net() { return net_; }

  // Needs Options::bridge.
  [[nodiscard]] BridgeRig& bridge() const { return *bridge_; }
  // After Heal(): gives a bridge the time to connect and finish its exchanges.
  void SettleBridge();
  // After Drain(): lets the presence watcher read the retained events.
  void SettlePresence();
  // The verdicts of mqtt::Judge(), CheckIsolation(), CheckBridge() and the presence watcher.
  [[nodiscard]] std::vector<mqtt::Verdict> JudgeRun() const;

 private:
  struct Host {
    explicit Host(life::Founder who)
        : self(std::move(who)), disk(std::make_unique<Disk>(self.name)) {}
    life::Founder self;
    std::unique_ptr<Disk> disk;
    std::optional<life::Record> record;    // of those who were there when it came; nothing: it asks
    std::optional<config::Mqtt> settings;  // nothing: those of Options::each
    bool is_upgraded = false;
    bool outside = false;
    std::unique_ptr<Node> node;
    Micros start_at = 0;         // while there is no node
    Micros look_at = 0;          // it looks whether it has a place still, if it does not come up
    Micros away = 0;             // after a stop that is under way
    Micros end_by = UINT64_MAX;  // that stop, whatever is left to say
    Micros still_since = 0;      // while it is paused and the others have not heard of it
    Micros still_until = 0;      // 0: it is not paused
    std::uint64_t lives_ended = 0;
    std::uint64_t led_sets = 0;
  };
  struct CutLink {
    std::string from, to;
    Micros until = 0;
  };

  [[nodiscard]] std::vector<mqtt::Verdict> JudgeTenant(const mqtt::Story& own,
                                                       std::string_view tenant) const;
  void Turn(std::size_t place);
  void Silent(std::size_t place);
  void Start(std::size_t place);
  void End(std::size_t place);
  void RecordUnconfirmed(std::size_t place, const RetainedWrite& write, bool stopping);
  // What a node that lives says to this host.
  [[nodiscard]] life::Admission Ask(std::size_t place);
  [[nodiscard]] life::Admission Ask(std::size_t place, std::size_t asked);
  // Asks every node. False if the host is no longer a member.
  [[nodiscard]] bool PollSeeds(std::size_t place);
  // Its disk has lost its place: it is emptied.
  void Empty(std::size_t place);

  Options options_;
  Rng rng_;
  peer::SimulatedNet net_;
  directory::ClusterId cluster_{1};
  std::uint8_t disks_ = 0;  // so far
  OldRelease old_release_;
  std::vector<raft::Term> last_terms_;  // by group, of the processes that have ended
  std::unique_ptr<BridgeRig> bridge_;
  std::vector<std::unique_ptr<Host>> hosts_;
  std::map<std::uint32_t, std::size_t> homes_;  // connection -> node
  std::vector<CutLink> cuts_;
  std::map<std::string_view, PresenceWatcher> presence_;  // by tenant; empty: presence is off
  std::uint64_t misrouted_ = 0;                           // by the processes that have ended
};

}  // namespace tern::sim::cluster
