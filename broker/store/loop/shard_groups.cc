#include "broker/store/loop/shard_groups.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "broker/store/membership/cluster_membership.h"
#include "cluster/directory/placement.h"
#include "storage/disk/data_dir_lock.h"

namespace tern::replica {
namespace {

// Where the I/O pool has no place for a page, it is asked again after this.
constexpr std::uint64_t kPageAgainMs = 20;
// An idle shard stops ticking. In a cluster, life::LeaderBalancer must allow it.
constexpr std::uint32_t kQuietTicks = 10;
// The loop still turns this often, for what its other users poll.
constexpr std::uint64_t kIdleTurnMs = 1000;
constexpr std::uint64_t kClusterIdleTurnMs = life::StallDetector::kStalledMs / 5;
// Lease renewals cause further heartbeats.
constexpr std::uint32_t kDirectoryHeartbeatTicks = 2;

}  // namespace

ShardGroups::ShardGroups(net::Loop& loop, const Backing& backing,
                         const std::optional<GroupPeers>& peers)
    : loop_(loop),
      backing_(backing),
      peers_(peers),
      host_(backing.data.journal(), backing.data.tables(), peers ? peers->transport : no_peers_,
            OptionsFor()),
      pages_(loop, backing.data.tables(), backing.io),
      timer_(*this) {}

group::HostOptions ShardGroups::OptionsFor() {
  group::HostOptions options;
  options.checkpoints = backing_.checkpoints;
  options.is_standalone = !peers_;
  // Its log takes little memory, so an early checkpoint mainly frees segments for reuse.
  if (options.is_standalone) options.checkpoints.early_log_bytes *= 4;
  options.logs_slow_writes = backing_.logs_slow_writes && loop_.id() == 0;
  options.wake = [this] { loop_.PostCall([] {}); };
  options.run_io = [this](disk::IoPool::Task task) { return backing_.io.TryRun(task); };
  return options;
}

void ShardGroups::Add(std::uint32_t shard, std::unique_ptr<group::Machine> machine) {
  AddGroup(GroupOf(shard), std::move(machine));
}

void ShardGroups::AddDirectory(std::unique_ptr<group::Machine> machine) {
  AddGroup(directory::kGroup, std::move(machine));
}

std::unique_ptr<ShardHosting> ShardGroups::MakeDirectoryHosting(net::Loop& loop,
                                                                group::Transport& transport) const {
  Backing backing = backing_;
  backing.logs_slow_writes = false;
  // As much as one shard keeps for members that lag.
  group::CheckpointOptions& limits = backing.checkpoints;
  limits.keep_bytes_max = std::min(limits.keep_bytes_max, limits.log_bytes_max / 4) / shards();
  return std::make_unique<ShardGroups>(loop, backing,
                                       GroupPeers{transport, peers_->record, peers_->self});
}

void ShardGroups::AddGroup(raft::GroupId group, std::unique_ptr<group::Machine> machine) {
  const journal::Boot& boot = backing_.data.journal().boot();
  group::GroupSetup setup;
  setup.config.group = group;
  setup.config.self = peers_ ? ReplicaOf(peers_->self, group, peers_->record) : raft::ReplicaId(1);
  setup.config.boot = {raft::BootNumber(boot.number), boot.nonce};
  setup.config.jitter_seed = group.raw() * directory::kNodesMax + setup.config.self.raw();
  setup.config.limits = backing_.limits;
  // Records between nodes wait for the directory's entries, so those must not be delayed.
  setup.config.piggybacks_commit = peers_ && group != directory::kGroup;
  if (peers_ && group == directory::kGroup) {
    setup.config.heartbeat_ticks = kDirectoryHeartbeatTicks;
  } else {
    setup.config.quiet_ticks = kQuietTicks;
  }
  // Later shards begin with a seed.
  if ((!peers_ || peers_->record.OfFounders()) && group.raw() <= shards()) {
    std::vector<raft::ReplicaId> founders;
    const std::size_t count = peers_ ? peers_->record.founders.size() : 1;
    for (std::size_t i = 1; i <= count; ++i) founders.emplace_back(i);
    setup.founding = raft::FoundingMembership(founders);
  }
  const auto& known = backing_.data.recovery().groups;
  const auto found = known.find(journal::GroupId(static_cast<std::uint32_t>(group.raw())));
  if (found != known.end()) setup.recovered = &found->second;
  setup.machine = std::move(machine);
  setup.may_stall = group != directory::kGroup;  // Leases depend on the directory.
  const Status status = host_.Add(std::move(setup));
  if (!status.ok()) throw disk::DataDirError(status);
}

void ShardGroups::Submit() {
  host_.Submit();
  const std::uint64_t idle_ms = peers_ ? kClusterIdleTurnMs : kIdleTurnMs;
  const std::uint64_t wait_ms = pages_.Begin() ? idle_ms : kPageAgainMs;
  loop_.timers().Arm(timer_,
                     std::min(host_.NextTurn().value_or(UINT64_MAX), loop_.now_ms() + wait_ms));
}

void ShardGroups::ReadPage(std::uint32_t shard, const PageWanted& wanted, PageTaker& taker) {
  const auto group = static_cast<std::uint32_t>(GroupOf(shard).raw());
  pages_.Read(table::ShardId(group), wanted, taker);
}

void ShardGroups::BeginStop() {
  pages_.Stop();
  host_.BeginStop();
}

void ShardGroups::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  (void)timer;
  (void)now_ms;  // The turn that the timer woke does the work.
}

const group::GroupGauges& ShardGroups::gauges(std::uint32_t shard) {
  return host_.Find(GroupOf(shard))->gauges();
}

}  // namespace tern::replica
