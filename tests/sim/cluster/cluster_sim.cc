// cluster_sim: any number of runs of a simulated cluster with random MQTT clients and faults.
//
//   cluster_sim --seeds FIRST COUNT       runs that many; stops at the first that fails
//   cluster_sim --seed N [--trace] [--log]  one seed; every event in words; what the nodes log
//   cluster_sim --planted [FIRST [RUNS]]  how many runs it takes to catch each planted fault
//   cluster_sim --scenarios               the named schedules
//   cluster_sim --scenario NAME [SEED]    plays one, or "all"
//   cluster_sim --unrepaired [SEED]       plays all without each of their repairs
//   cluster_sim --work [NODES...]         counts the work of the store threads (3, 9, 27 nodes)
//   before any of these: --fault NAME plants a fault, --trace and --log as above; --moving
//   has nodes join and leave, and
//   parts of the store move between them; --brief makes runs of few, long steps; --bridge adds
//   a bridge to such runs, and --presence the events of all clients
//   --chunked: brief runs with chunked bodies and a wide fan-out
//   --wide: any of these with 3 to 9 nodes and up to 16 shards
//   --streams: any of these with a stream, queues and their consumers; not with --upgrading
//   --retention: what --streams adds to every third seed: low limits, an operator, jumping clocks
//   --tenants: the same clients in two tenants and globally; not with --streams or --upgrading
//   --templates: any of these with devices whose filters become route templates
//   --few-shards: at most 4 shards, which makes a wide run faster
//   --splits: an operator doubles the shards once or twice
//   --upgrading: in mid-run all nodes are killed, and convert the data of an older release
//   --rolling: one node after the other restarts with the newest format
//   --workers: 1 to 4 shard loops, which runs pause separately; --threads: in runs, on real threads
//   --slow-disks: longer brief runs with disks that are slow or hang for a while
//   --lasting: brief runs that end with faults that last, and require progress meanwhile
//   --link-patterns: likewise; seeds 0 to 1295 are all patterns of bad links among three nodes
//   --skip-unreached: with "all", a scenario that does not reach its setup is no failure
//
// Exit codes: 0 all promises held (or all faults caught), 1 not so, 2 usage.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string_view>
#include <vector>

#include "storage/base/log.h"
#include "tests/sim/cluster/run.h"
#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/stream_plan.h"
#include "tests/sim/cluster/wide_plan.h"
#include "tests/sim/cluster/work_count.h"
#include "tests/sim/mqtt/search.h"

namespace tern::sim::cluster {
namespace {

bool upgrading = false;
bool has_templates = false;
bool workers = false;
bool threads = false;
Plan (*draw)(std::uint64_t) = &Plan::Draw;
bool wide = false;
bool has_streams = false;
bool has_retention = false;
bool has_tenants = false;
bool has_few_shards = false;
bool is_rolling = false;
bool has_splits = false;
bool skips_unreached = false;

Plan PlanOf(std::uint64_t seed, Fault fault) {
  const bool needs_bridge = fault >= kFirstBridgeFault && fault < kFirstPlacementFault;
  Plan plan = needs_bridge ? Plan::DrawBridged(seed) : draw(seed);
  if (wide) plan = Widen(plan);
  if (has_few_shards) plan = LimitShards(plan);
  if (has_splits) plan = AddSplits(plan);
  if (has_templates) plan.cast |= tern::sim::mqtt::kCastOfDevices;
  if (is_rolling) plan = AddRollingUpgrade(plan);
  plan.fault = fault;
  if (workers) plan = AddWorkers(plan, threads);
  if (!threads && (has_retention || (has_streams && seed % 3 == 0) || IsRetentionFault(fault))) {
    return AddRetention(plan);
  }
  if (has_streams || IsStreamFault(fault)) return AddStreams(plan);
  if (has_tenants || IsTenantFault(fault)) return AddTenants(plan);
  return upgrading || fault == Fault::kUpgradePicksUnread ? AddUpgrade(plan) : plan;
}

int Tell(const std::vector<mqtt::Verdict>& verdicts) {
  mqtt::Print(verdicts);
  if (verdicts.empty()) std::printf("all promises held\n");
  return verdicts.empty() ? 0 : 1;
}

int RunSeed(const Plan& plan, bool trace) {
  std::printf("%s\n", Describe(plan).c_str());
  return Tell(RunPlan(plan, nullptr, trace));
}

int RunSeeds(std::uint64_t first, std::uint64_t count, Fault fault) {
  const auto failed =
      mqtt::SearchSeeds(first, count, [fault](std::uint64_t seed, mqtt::Tallies& tallies) {
        return RunPlan(PlanOf(seed, fault), &tallies);
      });
  if (failed) std::printf("%s\n", Describe(PlanOf(*failed, fault)).c_str());
  return failed ? 1 : 0;
}

int Planted(std::uint64_t first, std::uint64_t runs) {
  const auto names = std::span(kFaultNames).first(static_cast<std::size_t>(kFirstPlacementFault));
  const bool all =
      mqtt::CatchPlanted(names, first, runs, [](std::size_t fault, std::uint64_t seed) {
        return RunPlan(PlanOf(seed, static_cast<Fault>(fault)));
      });
  return all ? 0 : 1;
}

int List() {
  for (const Scenario& scenario : Scenarios()) {
    std::printf("%-36s %s\n", scenario.name.data(), scenario.story.data());
  }
  return 0;
}

int PlayAll(std::uint64_t seed) {
  int result = 0;
  for (const Scenario& scenario : Scenarios()) {
    std::printf("%s: ", scenario.name.data());
    const auto verdicts = Play(scenario, seed, Fault::kNone, false, workers);
    const bool has_failed = Tell(verdicts) != 0;
    if (has_failed && !(skips_unreached && verdicts.front().kind == "not reached")) result = 1;
  }
  return result;
}

int Usage() {
  std::fprintf(stderr,
               "usage: cluster_sim [--fault NAME] --seeds FIRST COUNT |\n"
               "       cluster_sim [--fault NAME] [--trace] [--log] --seed N |\n"
               "       cluster_sim --planted [FIRST [RUNS]] | --unrepaired [SEED] |\n"
               "       cluster_sim [--fault NAME] [--trace] [--log] --scenario NAME [SEED] |\n"
               "       cluster_sim --scenarios |  --work [NODES (3 to 32)...]\n");
  return 2;
}

int Main(int argc, char** argv) {
  log::SetLevel(log::Level::kError);
  Fault fault = Fault::kNone;
  bool trace = false;
  const auto number = [&](int at, std::uint64_t otherwise) {
    return at < argc ? std::strtoull(argv[at], nullptr, 10) : otherwise;
  };
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    if (has_streams + has_tenants + upgrading > 1) return Usage();
    if (word == "--trace") {
      trace = true;
    } else if (word == "--moving") {
      draw = &Plan::DrawMoving;
    } else if (word == "--wide") {
      wide = true;
    } else if (word == "--streams" || word == "--retention") {
      has_streams = true;
      has_retention = has_retention || word == "--retention";
    } else if (word == "--tenants") {
      has_tenants = true;
    } else if (word == "--rolling") {
      is_rolling = true;
    } else if (word == "--splits") {
      has_splits = true;
    } else if (word == "--few-shards") {
      has_few_shards = true;
    } else if (word == "--skip-unreached") {
      skips_unreached = true;
    } else if (word == "--workers" || word == "--threads") {
      workers = true;
      threads = word == "--threads";
    } else if (word == "--templates") {
      has_templates = true;
    } else if (word == "--upgrading") {
      upgrading = true;
    } else if (word == "--brief") {
      draw = &Plan::DrawBrief;
    } else if (word == "--chunked") {
      draw = &Plan::DrawChunked;
    } else if (word == "--slow-disks") {
      draw = &Plan::DrawWithSlowDisks;
    } else if (word == "--lasting") {
      draw = &Plan::DrawLasting;
    } else if (word == "--link-patterns") {
      draw = &Plan::DrawLinkPattern;
    } else if (word == "--bridge") {
      draw = &Plan::DrawBridged;
    } else if (word == "--presence") {
      draw = &Plan::DrawWithPresence;
    } else if (word == "--log") {
      log::SetLevel(log::Level::kInfo);
    } else if (word == "--fault" && i + 1 < argc) {
      const auto named = std::ranges::find(kFaultNames, std::string_view(argv[++i]));
      if (named == kFaultNames.end()) return Usage();
      fault = static_cast<Fault>(named - kFaultNames.begin());
    } else if (word == "--seed" && i + 1 < argc) {
      return RunSeed(PlanOf(number(i + 1, 1), fault), trace);
    } else if (word == "--seeds" && i + 2 < argc) {
      return RunSeeds(number(i + 1, 1), number(i + 2, 1), fault);
    } else if (word == "--work") {
      std::vector<std::uint32_t> sizes;
      while (++i < argc) {
        if (number(i, 0) < 3 || number(i, 0) > 32) return Usage();
        sizes.push_back(static_cast<std::uint32_t>(number(i, 0)));
      }
      if (sizes.empty()) sizes = {3, 9, 27};
      return ReportWork(sizes) ? 0 : 1;
    } else if (word == "--scenarios") {
      return List();
    } else if (word == "--scenario" && i + 1 < argc) {
      if (std::string_view(argv[i + 1]) == "all") return PlayAll(number(i + 2, 1));
      const Scenario* const scenario = FindScenario(argv[i + 1]);
      if (scenario == nullptr) return Usage();
      return Tell(Play(*scenario, number(i + 2, 1), fault, trace, workers));
    } else if (word == "--unrepaired") {
      return PlayUnrepaired(number(i + 1, 1)) ? 0 : 1;
    } else if (word == "--planted") {
      return Planted(number(i + 1, 1), number(i + 2, 100));
    } else {
      return Usage();
    }
  }
  return Usage();
}

}  // namespace
}  // namespace tern::sim::cluster

int main(int argc, char** argv) {
  return tern::sim::cluster::Main(argc, argv);
}
