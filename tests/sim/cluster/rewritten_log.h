// Raft groups that apply other entries than their logs have. This stands in for the logs of an
// older release, and for faults that the program has no switch for.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "broker/store/loop/shard_groups.h"
#include "broker/store/state/shard.h"
#include "tests/sim/cluster/fault.h"

namespace tern::sim::cluster {

// Entries up to these terms are applied as if a release with shard sets had written them: there is
// no layout and no seal, and a pick names the member's set, and only if that is another set.
// No replica may have checkpointed any of them.
struct OldRelease {
  std::vector<raft::Term> last_terms;  // by group; empty: all entries are of this release
  std::uint32_t sets = 1;
};

// For the processes before Nodes::RestartWithOldData(). They make no checkpoint at their end
// either.
inline constexpr std::uint64_t kNeverCheckpointMs = 3'600'000;

class RewritingGroups : public replica::ShardGroups {
 public:
  RewritingGroups(net::Loop& loop, const replica::Backing& backing,
                  const replica::GroupPeers& seats, const OldRelease& old, Fault fault)
      : ShardGroups(loop, backing, seats),
        backing_(backing),
        seats_(seats),
        old_(old),
        fault_(fault) {}

  using Observer = std::function<void(std::uint32_t shard, const raft::Entry& command,
                                      const replica::Shard& state)>;
  // Before Add(). It is called after each command that a shard has applied.
  void Observe(Observer observer) { observer_ = std::move(observer); }

  void Add(std::uint32_t shard, std::unique_ptr<group::Machine> machine) override;
  void AddDirectory(std::unique_ptr<group::Machine> machine) override;
  [[nodiscard]] std::unique_ptr<ShardHosting> MakeDirectoryHosting(
      net::Loop& loop, group::Transport& transport) const override;
  void BeginStop() override {
    if (!keeps_log()) ShardGroups::BeginStop();
  }
  [[nodiscard]] bool Stopped() const override { return keeps_log() || ShardGroups::Stopped(); }

 private:
  [[nodiscard]] bool keeps_log() const {
    return backing_.checkpoints.interval_ms == kNeverCheckpointMs;
  }

  const replica::Backing backing_;
  const replica::GroupPeers seats_;
  const OldRelease old_;
  const Fault fault_;
  Observer observer_;
};

}  // namespace tern::sim::cluster
