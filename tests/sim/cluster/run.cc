#include "tests/sim/cluster/run.h"

#include <algorithm>

#include "storage/base/log.h"
#include "tests/sim/cluster/bridge_traffic.h"
#include "tests/sim/cluster/retention_run.h"
#include "tests/sim/cluster/stream_checker.h"
#include "tests/sim/cluster/stream_faults.h"
#include "tests/sim/cluster/stream_plan.h"
#include "tests/sim/cluster/tenant_rig.h"
#include "tests/sim/mqtt/loop_pause.h"

namespace tern::sim::cluster {
namespace {

// Longer than a lease, an election and a will's delay together.
constexpr Micros kQuiet = 8 * kSecond;
// Between two changes of who belongs to the cluster.
constexpr Micros kChangeMax = 6 * kSecond;
// How long a link that has flapped must work before it is used again (cluster.md, "Bad links").
constexpr Micros kProbationMax = 30 * kSecond;
// Without faults, for all splits of a run.
constexpr Micros kSplitsMax = 90 * kSecond;

Nodes::Options OptionsOf(const Plan& plan) {
  Nodes::Options options;
  options.count = plan.nodes;
  options.later = plan.joiners + plan.later;
  // The network's capacity grows with the number of links.
  const std::uint64_t size = plan.nodes + plan.joiners;
  options.frames_per_step = options.frames_per_step * size * (size - 1) / 6;
  options.each.replication_factor = plan.replication_factor;
  options.shards = plan.shards;
  options.each.configured_shards = static_cast<std::uint16_t>(plan.shards << plan.doublings);
  options.sections = plan.sections;
  options.spreads_retained = plan.spreads_retained;
  options.step_max = plan.step_max;
  options.bridge = plan.bridge;
  options.each.presence = plan.presence;
  options.each.streams = CollectDefinitions(plan);
  if (!plan.limited_streams.streams.empty()) {
    options.each.auditor = std::make_shared<StreamAuditor>(plan.limited_streams);
  }
  options.each.has_jumping_clock = plan.has_jumping_clocks;
  options.each.has_tenants = plan.has_tenants;
  if (plan.has_tenants) options.frames_per_step *= kTenants.size();
  PlantStreamFault(plan.fault, options.each.streams);
  if (plan.has_workers) options.each.loops_max = 4;
  options.each.has_threads = plan.has_threads;
  options.each.reactors = plan.reactors;
  options.each.queue_memory = plan.queue_memory;
  options.each.slice_items = plan.slice_items;
  if ((plan.cast & mqtt::kCastOfDevices) != 0)
    options.each.routes_before_template = plan.seed % 3 == 2 ? 1 : 0;
  options.each.body_limits = plan.body_limits;
  options.each.stored_bodies = plan.stored_bodies;
  options.each.checkpoint_ms = plan.checkpoint_ms;
  options.each.disk_turns = plan.disk_turns;
  options.each.fault = plan.fault;
  if (plan.is_rolling) options.each.formats = directory::kOldestWrittenFormat;
  // So small that windows grow and shrink. Readers of streams would stay that slow.
  if (plan.seed % 13 >= 8 && plan.fault == Fault::kNone && plan.streams.revision == 0) {
    options.each.settings.max_inflight = 4;
  }
  // The few clients of a run count as a fleet.
  if (plan.seed % 11 >= 5) options.each.pacing = {plan.step_max * 1000, plan.seed, 1};
  if (plan.nodes + plan.later > 3) {
    // So short that most kills and pauses start a repair.
    if (plan.seed % 3 != 0) options.each.placement.replace_after_ms = 100 + plan.seed % 1000;
    if (plan.seed % 5 < 2) options.zones = {"a", "a", "b", "c"};
    if (plan.seed % 7 == 0) options.arbiter = plan.seed / 7 % plan.nodes;
  }
  if (plan.has_lasting_faults && plan.seed % 7 < 2) options.arbiter = plan.seed / 7 % plan.nodes;
  if (plan.pattern) options.arbiter = plan.pattern->arbiter;
  return options;
}

class World final : public RetentionRun {
 public:
  World(const Plan& plan, Rng chance, bool trace)
      : RetentionRun(OptionsOf(plan), chance.Fork(), trace), plan_(plan), chance_(chance.Fork()) {
    Rng cast = chance_.Fork();
    if (plan.has_tenants) {
      for (const std::string_view tenant : kTenants) {
        AddTenantCast(*this, cast, tenant, plan.cast, plan.pace, clients_);
      }
    } else {
      clients_ = MakeCast(*this, cast, plan.cast, plan.pace);
    }
    AddFanOut(*this, cast, plan.fan_out, plan.pace, clients_);
    AddConsumers(*this, cast, plan, stream_history_, clients_);
    AddRetentionClients(plan.pace);
    for (std::size_t joiner = 0; joiner < plan.joiners; ++joiner) Join(plan.nodes + joiner);
    next_trouble_ = plan.first_trouble + chance_.Below(plan.calm_max);
    if (plan.later != 0) next_change_ = plan.first_trouble + chance_.Below(kChangeMax);
    if (plan.bridge) bridge_traffic_.emplace(*this, bridge().remote, chance_.Fork(), clients_);
  }

  void Run() {
    if (plan_.has_lasting_faults) PrepareCanaries();
    for (const Micros end = now_ + plan_.length; now_ < end || IsUpgradeDue();) {
      Step();
      if (bridge_traffic_) bridge_traffic_->Turn();
      if (now_ >= upgrade_at_) {
        upgrade_at_ = UINT64_MAX;
        RestartWithOldData(1 + static_cast<std::uint32_t>(plan_.seed % plan_.sections));
      }
      while (IsUpgradeDue()) UpgradeNode();
      if (now_ >= next_trouble_) MakeTrouble();
      MaybeOperate();
      MaybeOrderSplit();
      if (plan_.has_workers) PauseLoops();
      if (now_ >= next_change_) ChangeMembers();
      if (plan_.slow_disks && now_ >= next_slow_disk_) SlowDownDisks();
    }
    if (plan_.has_lasting_faults) CheckLiveness(plan_.pattern);
    Heal();
    for (const Micros end = now_ + kSplitsMax; now_ < end && !HasSplitAll(); Step())
      MaybeOrderSplit();
    SettleBridge();
    const bool had_probation = HasLinkOnProbation();
    Drain(kQuiet);
    // A probation that has only just ended has left its node no time to rejoin.
    if (HasLinkOnProbation() || (had_probation && HasNodeOutOfService())) {
      for (const Micros end = now_ + kProbationMax; now_ < end && HasLinkOnProbation();) Step();
      Drain(kQuiet);
    }
    SettleRetention(kQuiet);
    SettlePresence();
    if (plan_.streams.revision != 0) DescribeStreams();
    for (const Micros end = now_ + kQuiet; now_ < end && !CheckUsage().empty();) Step();
  }

  // What the clients saw, and what the nodes found out about each other.
  [[nodiscard]] std::vector<mqtt::Verdict> Verdicts() const {
    std::vector<mqtt::Verdict> verdicts = JudgeRun();
    verdicts.insert(verdicts.end(), liveness_verdicts().begin(), liveness_verdicts().end());
    for (mqtt::Verdict& verdict : CheckUsage()) verdicts.push_back(std::move(verdict));
    for (std::size_t place = 0; place < count(); ++place) {
      if ((plan_.joiners != 0 || plan_.has_lasting_faults) && plan_.later == 0 &&
          (At(place) == nullptr || !At(place)->serves())) {
        verdicts.push_back({"G8", "node does not serve", NameOf(place) + ", after the last fault"});
      }
      if (At(place) == nullptr) continue;
      if (plan_.is_rolling &&
          At(place)->store().first().store().node().format != life::kUnderstood) {
        verdicts.push_back({"upgrade", "unfinished", NameOf(place) + " writes the old format"});
      }
      if (!At(place)->HasCounted(&snapshot::ComparisonCounters::wrong) &&
          !At(place)->HasCounted(&snapshot::ComparisonCounters::undecided))
        continue;
      verdicts.push_back({"G1", "replicas differ", NameOf(place) + " has found out"});
    }
    if (!HasSplitAll()) verdicts.push_back({"G14", "split unfinished", "after the last fault"});
    if (plan_.streams.revision == 0) return verdicts;
    for (mqtt::Verdict& verdict : JudgeRetention()) verdicts.push_back(std::move(verdict));
    for (mqtt::Verdict& verdict :
         CheckStreams(plan_.streams, story, stream_history_, statuses_, plan_.has_jumping_clocks)) {
      verdicts.push_back(std::move(verdict));
    }
    return verdicts;
  }

  // Through a balancer, to any node that has its port open.
  int Open(const std::string& client) override { return OpenAt(chance_.Below(count()), client); }
  [[nodiscard]] Micros patience() const override { return 5 * kSecond; }
  // A node that is cut off pauses its clients for as long as the faults last.
  [[nodiscard]] Micros stall_max() const override {
    return Nodes::stall_max() + (plan_.has_lasting_faults ? 45 * kSecond : 0);
  }

 private:
  // Once all is quiet, every node knows exactly what each tenant uses.
  [[nodiscard]] std::vector<mqtt::Verdict> CheckUsage() const {
    std::vector<mqtt::Verdict> verdicts;
    for (const std::string_view tenant : kTenants) {
      if (!plan_.has_tenants || tenant.empty()) continue;
      const std::string expected = DescribeUsage(RecountUsage(tenant));
      for (std::size_t place = 0; place < count(); ++place) {
        if (At(place) == nullptr || !At(place)->serves()) continue;
        std::string text = DescribeUsage(At(place)->ReadUsage(tenant));
        if (text == expected) continue;
        text.append(" of ").append(tenant).append(", instead of ").append(expected);
        verdicts.push_back({"quotas", "wrong usage", NameOf(place) + " counts " + text});
      }
    }
    return verdicts;
  }

  [[nodiscard]] tenancy::Usage RecountUsage(std::string_view tenant) const {
    tenancy::Usage usage;
    if (!plan_.presence.clients.empty()) ++usage.connections;  // its watcher
    for (const auto& client : clients_) {
      if (!client->is_connected() || mqtt::GetTenant(client->name()) != tenant) continue;
      ++usage.connections;
      usage.subscriptions += client->CountEphemeralFilters();
    }
    for (std::size_t place = 0; place < count(); ++place) {
      if (At(place) == nullptr) continue;
      for (const auto& loop : At(place)->store().all()) RecountStored(loop->view(), tenant, usage);
    }
    return usage;
  }

  // A shard may be between two leaders even now.
  void DescribeStreams() {
    for (const Micros end = now_ + kQuiet; now_ < end; Step()) {
      for (std::size_t place = 0; place < count(); ++place) {
        const auto shard = static_cast<std::uint32_t>(statuses_.size());
        if (shard == plan_.shards) return;
        if (At(place) == nullptr || !At(place)->LeadsShard(shard)) continue;
        statuses_.push_back(At(place)->DescribeStreams(shard));
      }
    }
  }

  // As `ternctl cluster split` does, until the plan's last doubling has begun.
  void MaybeOrderSplit() {
    // No older release has split a shard.
    if (plan_.doublings == 0 || now_ < next_split_order_ || upgrade_at_ != UINT64_MAX) return;
    next_split_order_ = now_ + chance_.Below(kSecond);
    Node* const node = At(chance_.Below(count()));
    if (node == nullptr) return;
    const std::uint32_t shards = node->placement().GetTargetShards();
    if (shards != 0 && shards < options().each.configured_shards)
      node->store().first().cluster()->ReportSplit(shards, /*finishes=*/false);
  }

  [[nodiscard]] bool HasLinkOnProbation() const {
    for (std::size_t place = 0; place < count(); ++place) {
      if (At(place) != nullptr && At(place)->member().view().connectivity.bad_links.any())
        return true;
    }
    return false;
  }

  [[nodiscard]] bool HasNodeOutOfService() const {
    for (std::size_t place = 0; place < count(); ++place) {
      if (At(place) != nullptr && !At(place)->serves()) return true;
    }
    return false;
  }

  [[nodiscard]] bool HasSplitAll() const {
    for (std::size_t place = 0; place < count() && plan_.doublings != 0; ++place) {
      if (IsOutside(place)) continue;
      if (At(place) == nullptr || At(place)->store().shards() != options().each.configured_shards)
        return false;
    }
    return true;
  }

  [[nodiscard]] bool IsUpgradeDue() const {
    return plan_.is_rolling && upgraded_ < count() &&
           now_ >= plan_.length * (upgraded_ + 1) / (count() + 2);
  }

  void UpgradeNode() {
    const std::size_t place = (plan_.seed + upgraded_++) % count();
    Upgrade(place);
    if (IsPaused(place) || chance_.Chance(0.3)) return Kill(place, chance_.Below(kSecond));
    Stop(place, chance_.Below(kSecond));
  }

  // One joins, or one of all that are there leaves if more are than at the start.
  void ChangeMembers() {
    next_change_ = now_ + chance_.Below(kChangeMax);
    std::vector<std::size_t> outside;
    std::vector<std::size_t> members;
    for (std::size_t place = 0; place < count(); ++place) {
      (IsOutside(place) ? outside : members).push_back(place);
    }
    const bool may_leave = members.size() > plan_.nodes + plan_.joiners;
    if (!outside.empty() && (!may_leave || chance_.Chance(0.5))) {
      Join(outside[chance_.Below(outside.size())]);
    } else if (may_leave) {
      Dismiss(members[chance_.Below(members.size())], members[chance_.Below(members.size())]);
    }
  }

  void MakeTrouble() {
    next_trouble_ = now_ + chance_.Below(plan_.calm_max);
    const auto trouble = static_cast<Trouble>(chance_.Below(kTroubles));
    if ((plan_.trouble >> static_cast<unsigned>(trouble) & 1U) == 0) return;
    const std::size_t place = chance_.Below(count());
    switch (trouble) {
      case Trouble::kKill:
        return Kill(place, chance_.Below(4 * kSecond));
      case Trouble::kEnd:
        return Stop(place, chance_.Below(2 * kSecond));
      case Trouble::kPause:
        return chance_.Chance(0.4) ? StallStore(place, PauseLength()) : Pause(place, PauseLength());
      case Trouble::kCut:
        return Cut(place, (place + 1 + chance_.Below(count() - 1)) % count(), chance_.Chance(0.5),
                   PauseLength());
      case Trouble::kIsolate: {
        const Micros length = PauseLength();
        for (std::size_t other = 0; other < count(); ++other) {
          if (other != place) Cut(place, other, true, length);
        }
        return;
      }
      case Trouble::kKillAll:
        for (std::size_t each = 0; each < count(); ++each) Kill(each, chance_.Below(kSecond));
        return;
      case Trouble::kPauseAll: {
        const Micros length = PauseLength();
        for (std::size_t each = 0; each < count(); ++each) {
          Pause(each, length + chance_.Below(20 * kMillisecond));
        }
        return;
      }
      case Trouble::kStop:
        if (At(place) == nullptr) return;
        return PauseInTurn(place, [this, length = PauseLength()] {
          for (const Micros until = now_ + length; now_ < until;) Step();
        });
    }
  }

  // The story does not tell of a short pause, so that excuses nothing.
  void PauseLoops() {
    for (std::size_t place = 0; place < count(); ++place) {
      Node* const node = At(place);
      if (node == nullptr || now_ < next_loop_pause_[place]) continue;
      const auto loop = static_cast<std::uint32_t>(chance_.Below(node->loops()));
      const Micros length = mqtt::DrawLoopPause(chance_);
      next_loop_pause_[place] = now_ + length + chance_.Between(100, 600) * kMillisecond;
      if (node->IsStalled(loop)) continue;
      if (plan_.seed % 3 != 0 && now_ >= plan_.first_trouble && chance_.Below(10 * count()) == 0) {
        StallStore(place, PauseLength(), loop);
      } else {
        log::Info("shard loop paused", {{"node", NameOf(place)},
                                        {"loop", loop},
                                        {"of", node->loops()},
                                        {"until_us", now_ + length}});
        node->StallStore(now_ + length, loop);
      }
    }
  }

  // Mostly one disk, sometimes all.
  void SlowDownDisks() {
    constexpr Micros kSyncTimes[] = {400 * kMillisecond, kSecond, 2 * kSecond, 60 * kSecond};
    const Micros sync_time = kSyncTimes[chance_.Below(std::size(kSyncTimes))];
    const Micros length = chance_.Between(2 * kSecond, 12 * kSecond);
    const std::size_t chosen = chance_.Below(count());
    const bool all = chance_.Chance(0.15);
    for (std::size_t place = 0; place < count(); ++place) {
      if (all || place == chosen) SetSyncTime(place, sync_time, length);
    }
    next_slow_disk_ = now_ + length + chance_.Below(plan_.calm_max);
  }

  // Short ones and such that outlast a lease.
  Micros PauseLength() {
    return chance_.Chance(0.5) ? chance_.Between(100 * kMillisecond, kSecond)
                               : chance_.Between(kSecond, 10 * kSecond);
  }

  const Plan plan_;
  Rng chance_;
  std::optional<BridgeTraffic> bridge_traffic_;
  StreamHistory stream_history_;
  std::vector<streams::Reply> statuses_;  // by shard, at the end
  Micros upgrade_at_ = plan_.upgrade_at.value_or(UINT64_MAX);
  std::size_t upgraded_ = 0;  // nodes
  Micros next_trouble_ = 0;
  Micros next_split_order_ = plan_.seed % 7 * plan_.length / 14;
  std::vector<Micros> next_loop_pause_ = std::vector<Micros>(count());  // by node
  Micros next_slow_disk_ = 2 * kSecond;
  Micros next_change_ = UINT64_MAX;  // of who belongs to the cluster
};

constexpr std::string_view kNames[kTroubles] = {"kill",     "pause",     "cut",  "isolate",
                                                "kill-all", "pause-all", "stop", "end"};

}  // namespace

std::string_view Name(Trouble trouble) {
  return kNames[static_cast<std::size_t>(trouble)];
}

Plan Plan::Draw(std::uint64_t seed) {
  Rng rng(seed ^ 0x7465726e636c7573ULL);
  Plan plan;
  plan.seed = seed;
  plan.cast = static_cast<std::uint32_t>(rng.Below(1U << mqtt::kFirstImpatientKind));
  plan.trouble = static_cast<std::uint32_t>(rng.Below(1U << kTroubles));
  plan.length = rng.Between(8, 25) * kSecond;
  plan.calm_max = rng.Between(1, 6) * kSecond;
  plan.step_max = rng.Between(300, 3000);
  plan.disk_turns = 0.1 * static_cast<double>(rng.Between(2, 10));
  plan.reactors = static_cast<std::uint32_t>(rng.Between(1, 2));
  constexpr std::uint16_t kShards[] = {1, 2, 4, 8};
  plan.shards = kShards[rng.Below(4)];
  plan.queue_memory = rng.Chance(0.5) ? rng.Below(2000) : 1U << 20U;
  plan.checkpoint_ms = rng.Between(1000, 20'000);
  plan.pace.publish = 0.05 * static_cast<double>(rng.Between(1, 6));
  plan.pace.leave = 0.001 * static_cast<double>(rng.Between(1, 10));
  plan.pace.back = 0.01 * static_cast<double>(rng.Between(1, 10));
  plan.pace.ack_delay = rng.Chance(0.5) ? rng.Below(40 * kMillisecond) : 0;
  if (rng.Chance(0.5)) plan.sections = static_cast<std::uint16_t>(rng.Between(1, 3));
  plan.sections = std::min(plan.sections, plan.shards);
  plan.spreads_retained = seed % 5 >= 2;
  // The few sessions and filters of a run are as many turns of work as a fleet's.
  if (rng.Chance(0.5)) plan.slice_items = rng.Between(2, 12);
  plan.cast |= mqtt::DrawImpatientKinds(rng);
  return plan;
}

Plan Plan::DrawMoving(std::uint64_t seed) {
  Plan plan = Draw(seed);
  plan.shards = 6;
  plan.sections = seed % 2 == 0 ? 1 : 3;
  plan.later = 2;
  plan.length = 30 * kSecond;
  plan.trouble |= 1U << static_cast<unsigned>(Trouble::kKill);
  // So often the tables have what the directory says, without which nothing is forgotten.
  plan.checkpoint_ms = std::min<std::uint64_t>(plan.checkpoint_ms, 5000);
  return plan;
}

Plan Plan::DrawBrief(std::uint64_t seed) {
  Rng rng(seed ^ 0x6272696566ULL);
  Plan plan = rng.Chance(0.05) ? DrawMoving(seed) : Draw(seed);
  plan.shards = std::min<std::uint16_t>(plan.shards, plan.sections == 2 ? 4 : 3);
  plan.length = rng.Between(7, 12) * kSecond + plan.later * 4 * kSecond;
  plan.calm_max = rng.Between(1, 4) * kSecond;
  plan.step_max = rng.Between(15, 35) * kMillisecond;
  plan.disk_turns = std::max(plan.disk_turns, 0.5);
  plan.checkpoint_ms /= 2;
  plan.pace.leave *= 3;
  plan.pace.back *= 3;
  return plan;
}

Plan Plan::DrawChunked(std::uint64_t seed) {
  Rng rng(seed ^ 0x6368756e6b73ULL);
  Plan plan = DrawBrief(seed);
  // Payloads have 7 to 15 bytes, depending on the publisher's name and the message's number.
  plan.body_limits.chunk_bytes = rng.Between(4, 11);
  plan.body_limits.window_bytes = rng.Between(8, 200);
  plan.body_limits.cache_bytes = rng.Between(0, 400);
  plan.body_limits.cache_ms = rng.Between(50, 3000);
  plan.fan_out = static_cast<int>(rng.Between(0, 12));
  plan.stored_bodies.chunk_bytes = rng.Between(4, 14);
  plan.stored_bodies.large_bytes = plan.stored_bodies.chunk_bytes;
  plan.stored_bodies.shared_bytes_min = 1;
  plan.stored_bodies.saved_bytes_min = rng.Between(0, 20);
  plan.stored_bodies.chunks_in_flight_max = rng.Between(8, 100);
  plan.stored_bodies.checkpoint_bytes = rng.Between(2000, 20'000);
  plan.step_max /= 2;  // A large message takes several round trips.
  return plan;
}

Plan Plan::DrawWithSlowDisks(std::uint64_t seed) {
  Plan plan = DrawBrief(seed);
  plan.slow_disks = true;
  // A demotion takes seconds in which the other nodes work.
  plan.length *= 3;
  plan.calm_max *= 3;
  return plan;
}

Plan Plan::DrawBridged(std::uint64_t seed) {
  Plan plan = DrawBrief(seed);
  plan.bridge = seed % 2 == 0 ? config::BridgeVersion::k5 : config::BridgeVersion::k311;
  // A bridge takes a dozen commits to connect, and needs calm for them.
  plan.length *= 2;
  plan.calm_max *= 2;
  plan.step_max /= 2;
  return plan;
}

Plan Plan::DrawWithPresence(std::uint64_t seed) {
  Plan plan = DrawBrief(seed);
  plan.presence = {{"*"}, seed % 3 != 0};
  plan.step_max /= 2;  // Events take several commits each.
  return plan;
}

Plan Plan::DrawLinkPattern(std::uint64_t seed) {
  Plan plan = DrawBrief(seed);
  plan.has_lasting_faults = true;
  plan.pattern.emplace(seed);
  plan.length = 0;
  plan.cast = plan.trouble = plan.later = 0;
  plan.shards = 3;
  plan.pace.publish /= 10;
  return plan;
}

Plan Plan::DrawLasting(std::uint64_t seed) {
  Rng rng(seed ^ 0x6c617374696e67ULL);
  Plan plan = DrawBrief(seed);
  plan.has_lasting_faults = true;
  plan.length = rng.Below(5 * kSecond);
  plan.calm_max /= 2;
  // A stop takes seconds, in which a node of the core would still go away.
  plan.trouble &= ~(1U << static_cast<unsigned>(Trouble::kEnd));
  plan.cast &= static_cast<std::uint32_t>(rng.Next());
  plan.pace.publish /= 10;
  plan.later = 0;
  if (rng.Chance(0.2)) {
    plan.nodes = 5;
    plan.joiners = rng.Chance(0.15) ? 4 : 0;
    plan.replication_factor = rng.Chance(0.5) ? 5 : 3;
  }
  return rng.Chance(0.2) ? AddWorkers(plan) : plan;
}

Plan AddUpgrade(Plan plan) {
  plan.upgrade_at = 2 * kSecond + Rng(plan.seed ^ 0x6c61796f7574ULL).Below(plan.length / 3);
  plan.first_trouble = *plan.upgrade_at;
  plan.checkpoint_ms = kNeverCheckpointMs;
  plan.joiners = plan.later = plan.replication_factor = 0;
  plan.shards = std::max<std::uint16_t>(plan.shards, 2);
  // The entries were first applied to sealed shards, whose rules are those of several sets.
  plan.sections = std::max<std::uint16_t>(plan.sections, 2);
  return plan;
}

Plan AddSplits(Plan plan) {
  plan.doublings = plan.shards <= 2 && plan.seed % 2 != 0 ? 2 : 1;
  return plan;
}

Plan AddRollingUpgrade(Plan plan) {
  plan.is_rolling = true;
  plan.length += 4 * kSecond;
  plan.joiners = plan.later = plan.replication_factor = 0;
  if (plan.seed % 4 != 0) plan.shards = plan.sections = 1;
  return plan;
}

Plan AddWorkers(Plan plan, bool has_threads) {
  plan.has_workers = true;
  plan.has_threads = has_threads;
  plan.shards = std::max<std::uint16_t>(plan.shards, plan.seed % 4 == 0 ? 4 : 3);
  return plan;
}

Plan AddTenants(Plan plan) {
  plan.has_tenants = true;
  plan.pace.publish /= 2;
  return plan;
}

std::string Describe(const Plan& plan) {
  std::string out =
      "seed " + std::to_string(plan.seed) + ": " + std::to_string(plan.length / kSecond) + " s, " +
      std::to_string(plan.nodes) + " + " + std::to_string(plan.joiners) + " nodes, " +
      std::to_string(plan.shards) + " shards in " + std::to_string(plan.sections) + " sections, " +
      std::to_string(plan.reactors) + " reactors, " + std::to_string(plan.later) +
      " later nodes, slices of " + std::to_string(plan.slice_items) + ", trouble:";
  for (int kind = 0; kind < kTroubles; ++kind) {
    if ((plan.trouble >> kind & 1U) != 0) out.append(" ").append(kNames[kind]);
  }
  if (plan.has_workers) out += " loop-pauses";
  if (plan.slow_disks) out += " slow-disks";
  if ((plan.cast & mqtt::kCastOfDevices) != 0) out += ", templates";
  if (plan.has_lasting_faults) out += ", lasting faults";
  if (plan.has_tenants) out += ", tenants";
  if (plan.is_rolling) out += ", rolling upgrade";
  if (plan.replication_factor != 0) out += ", replicas: " + std::to_string(plan.replication_factor);
  if (plan.sections > 1 && !plan.spreads_retained) out += ", retained messages in the first set";
  if (plan.upgrade_at)
    out += ", upgrade at " + std::to_string(*plan.upgrade_at / kMillisecond) + " ms";
  for (const auto& [id, queue] : plan.streams.queues) {
    out += ", queue " + queue.name + ": " + std::to_string(queue.attempts) + " attempts of " +
           std::to_string(queue.ack_timeout_ms) + (queue.orders_by_topic ? " ms in order" : " ms");
  }
  for (const auto& [id, stream] : plan.limited_streams.streams) {
    out += ", stream " + stream.name + ": " + std::to_string(stream.retention.max_bytes) +
           (stream.refuses_when_full ? " bytes, refuse" : " bytes");
  }
  if (plan.has_jumping_clocks) out += ", jumping clocks";
  out += ", cast:";
  for (int kind = 0; kind < mqtt::kCastKinds; ++kind) {
    if ((plan.cast >> kind & 1U) != 0) out += " " + std::string(mqtt::CastKindName(kind));
  }
  return out;
}

std::vector<mqtt::Verdict> RunPlan(const Plan& plan, mqtt::Tallies* tallies, bool trace) {
  World world(plan, Rng(plan.seed ^ 0x636c7573746572ULL), trace);
  world.Run();
  if (tallies != nullptr) {
    world.Count(*tallies);
    world.CountRetention(tallies->retention);
  }
  return world.Verdicts();
}

}  // namespace tern::sim::cluster
