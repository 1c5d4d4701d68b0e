// One run of a simulated cluster: a plan drawn from a seed, clients that hop between the nodes,
// nodes that are killed, stand still or are cut off at any step, join and leave, then peace, then
// the judge.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/bridge_settings.h"
#include "broker/config/hook_settings.h"
#include "broker/store/body/bodies.h"
#include "broker/store/leader/leader_bodies.h"
#include "broker/store/protocol/slice.h"
#include "broker/streams/catalog.h"
#include "tests/sim/cluster/fault.h"
#include "tests/sim/cluster/lasting_faults.h"
#include "tests/sim/mqtt/cast.h"
#include "tests/sim/mqtt/judge.h"
#include "tests/sim/mqtt/tallies.h"
#include "tests/sim/plan.h"

namespace tern::sim::cluster {

enum class Trouble : std::uint8_t {
  kKill,      // one node, which starts again
  kPause,     // one node stands still for 0.1 to 10 s
  kCut,       // of two nodes, one or both ways
  kIsolate,   // one node, from all others
  kKillAll,   // at once
  kPauseAll,  // likewise
  kStop,      // one node, between a look at its clock and what it then does
  kEnd,       // one node ends in order, and starts again
};
inline constexpr int kTroubles = 8;
[[nodiscard]] std::string_view Name(Trouble trouble);

struct Plan {
  std::uint64_t seed = 0;
  std::uint32_t cast = 0;     // bit by kind of client
  std::uint32_t trouble = 0;  // bit by kind
  Micros length = 20 * kSecond;
  Micros calm_max = 4 * kSecond;  // between two troubles
  Micros first_trouble = 0;       // at the earliest
  Micros step_max = 1000;
  double disk_turns = 0.5;
  bool slow_disks = false;
  std::uint32_t nodes = 3;
  std::uint32_t joiners = 0;            // more that join at the start
  std::uint8_t replication_factor = 0;  // see NodeOptions
  std::uint32_t later = 0;              // more that join, and leave as the others do
  std::uint32_t reactors = 1;
  std::uint16_t shards = 4;
  std::uint16_t doublings = 0;  // of the shards, which an operator orders during the run
  std::uint16_t sections = 1;
  std::optional<Micros> upgrade_at;  // see Nodes::RestartWithOldData()
  bool is_rolling = false;           // see AddRollingUpgrade()
  bool spreads_retained = true;      // see Nodes::Options
  std::uint64_t queue_memory = 0;
  std::size_t slice_items = replica::kSliceItems;
  replica::BodyLimits body_limits;
  replica::BodyOptions stored_bodies;
  bool has_workers = false;  // see AddWorkers()
  bool has_threads = false;
  int fan_out = 0;  // further durable subscribers
  std::uint64_t checkpoint_ms = 10'000;
  mqtt::Pace pace;
  std::optional<config::BridgeVersion> bridge;
  config::Presence presence;
  streams::Definitions streams;          // see AddStreams()
  streams::Definitions limited_streams;  // see AddRetention()
  bool has_jumping_clocks = false;
  bool has_tenants = false;  // see AddTenants()
  bool has_lasting_faults = false;
  std::optional<LinkPattern> pattern;  // of those; nothing: they are random
  Fault fault = Fault::kNone;

  static Plan Draw(std::uint64_t seed);
  // The same with up to five nodes, of which some join and some leave; in three sections, which
  // move between them, or in one.
  static Plan DrawMoving(std::uint64_t seed);
  // Either of them in a twentieth of the steps, for searches: all is slow, so that leases and
  // elections take few steps, and trouble comes thick.
  static Plan DrawBrief(std::uint64_t seed);
  // A brief run with a wide fan-out, in which chunks are so small that most messages are large.
  static Plan DrawChunked(std::uint64_t seed);
  // A brief run, three times as long, in which disks are slow or hang for a while.
  static Plan DrawWithSlowDisks(std::uint64_t seed);
  // A brief run, twice as long, with a bridge to a remote broker that has faults of its own.
  static Plan DrawBridged(std::uint64_t seed);
  // A brief run in which every client has presence.
  static Plan DrawWithPresence(std::uint64_t seed);
  // A short run on 3, 5 or 9 nodes, after which only a core is healed (LivenessChecker).
  static Plan DrawLasting(std::uint64_t seed);
  // Three healthy nodes that get the LinkPattern of that number.
  static Plan DrawLinkPattern(std::uint64_t seed);
};

// The same run, mostly with one shard. It begins at the oldest format that is written, and amid its
// faults one node after the other restarts with the newest.
[[nodiscard]] Plan AddRollingUpgrade(Plan plan);
// An operator doubles the shards, twice if they are few.
[[nodiscard]] Plan AddSplits(Plan plan);

// The same run, in whose first half all nodes are killed, and start with an older release's data.
// No node joins, because that needs a checkpoint.
[[nodiscard]] Plan AddUpgrade(Plan plan);

// The same run with 1 to 4 shard loops per process, each of which is often paused and sometimes
// stalls. With `has_threads` it does not repeat exactly, but a thread sanitizer sees them.
[[nodiscard]] Plan AddWorkers(Plan plan, bool has_threads = false);

// The same run with its cast three times: global, and in two tenants.
[[nodiscard]] Plan AddTenants(Plan plan);

[[nodiscard]] std::string Describe(const Plan& plan);

// Prints events as they happen if `trace`.
[[nodiscard]] std::vector<mqtt::Verdict> RunPlan(const Plan& plan, mqtt::Tallies* tallies = nullptr,
                                                 bool trace = false);

}  // namespace tern::sim::cluster
