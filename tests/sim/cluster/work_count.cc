#include "tests/sim/cluster/work_count.h"

#include <algorithm>
#include <cstdio>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "broker/store/protocol/shard_map.h"
#include "cluster/stream/frame.h"
#include "cluster/wire/stream_port.h"
#include "tests/sim/cluster/actor.h"
#include "tests/sim/cluster/nodes.h"
#include "tests/sim/unreached.h"

namespace tern::sim::cluster {
namespace {

constexpr std::uint32_t kShardsPerNode = 2;
constexpr std::size_t kPairsPerNode = 8;
constexpr std::size_t kLoadRounds = 40;
constexpr Micros kLoadRoundTime = 50 * kMillisecond;
constexpr Micros kLoadTail = 500 * kMillisecond;  // for the last responses
constexpr std::uint32_t kRoutesBeforeTemplate = 2;
constexpr double kWorkRatioMax = 1.5;

// No workload has live messages between nodes, so this stream carries only routes.
bool IsRouteFrame(const peer::Frame& frame) {
  if (frame.kind != wire::kStreamFrame) return false;
  const auto decoded = stream::Decode(frame.bytes);
  const auto get_stream = [](const auto& each) { return each.stream; };
  return decoded && std::visit(get_stream, *decoded) == stream::StreamId(1);
}

Nodes::Options MakeLoadOptions(std::uint32_t nodes) {
  Nodes::Options options;
  options.count = std::min<std::uint32_t>(nodes, 3);
  options.later = nodes - options.count;
  options.shards = static_cast<std::uint16_t>(nodes * kShardsPerNode);
  options.step_max = 10 * kMillisecond;
  options.frames_per_step = 100ULL * nodes * nodes;  // so that the network is no bottleneck
  options.each.replication_factor = 3;
  options.each.disk_turns = 1;
  options.each.routes_before_template = kRoutesBeforeTemplate;
  options.each.queue_memory = 1U << 20U;
  return options;
}

class LoadedCluster final : private Nodes {
 public:
  LoadedCluster(std::uint32_t nodes) : Nodes(MakeLoadOptions(nodes), Rng(1), false) {
    for (std::size_t node = 0; node < count(); ++node) {
      traffic_[NameOf(node)] = {};
      if (IsOutside(node)) Join(node);
    }
    AwaitBalance();
    ConnectPairs();
    net().SetObserver([this](const std::string& from, const std::string& to,
                             const peer::Frame& frame) { CountFrame(from, to, frame); });
  }
  ~LoadedCluster() override { net().SetObserver(nullptr); }
  LoadedCluster(const LoadedCluster&) = delete;
  LoadedCluster& operator=(const LoadedCluster&) = delete;

  WorkloadResult RunIdle() {
    return Measure("idle", 0, [](std::size_t, std::size_t) {});
  }

  WorkloadResult RunDurablePublishes() {
    WorkloadResult result =
        Measure("durable QoS 1", publishers_.size(), [this](std::size_t, std::size_t pair) {
          publishers_[pair]->Says("pair/" + std::to_string(pair), 1);
        });
    const auto has_all = [](const Actor* each) { return std::cmp_equal(each->got(), kLoadRounds); };
    if (!std::ranges::all_of(subscribers_, has_all)) throw Unreached("all messages are delivered");
    return result;
  }

  WorkloadResult RunRetainedWrites() {
    return Measure(
        "retained write", publishers_.size(), [this](std::size_t round, std::size_t pair) {
          const std::string topic = "state/" + std::to_string(pair) + "/" + std::to_string(round);
          publishers_[pair]->Says(topic, 1, true);
        });
  }

  WorkloadResult RunConnects() {
    return Measure("CONNECT + SUBSCRIBE", count(), [this](std::size_t round, std::size_t node) {
      const std::size_t number = round * count() + node;
      Actor& client = AddClient("device", number, node, false);
      client.Wants("command/" + client.name(), 1);
    });
  }

  FleetWork RunFleet() {
    constexpr std::size_t kRounds = 8;
    std::size_t number = 0;
    const auto add_devices = [&](std::size_t rounds, bool is_durable) {
      for (std::size_t round = 0; round < rounds; ++round) {
        for (std::size_t each = 0; each < count() * kShardsPerNode; ++each, ++number) {
          // No device is on the last node, which crashes.
          Actor& device = AddClient("device", number, number % (count() - 1), is_durable);
          device.Wants("command/" + device.name(), 1);
        }
        RunFor(kLoadRoundTime);
      }
      RunFor(kLoadTail);
      RequireIdleClients("subscribing");
    };
    add_devices(kRoutesBeforeTemplate + 1, true);
    return {kRounds * count() * kShardsPerNode, CountRouteWork([&] { add_devices(kRounds, true); }),
            CountRouteWork([&] { add_devices(kRounds, false); }), CountRouteWork([&] {
              Kill(count() - 1, 1000 * kSecond);
              RunFor(8 * kSecond);
            })};
  }

 private:
  // Leaves out the last node.
  RouteWork CountRouteWork(const std::function<void()>& run) const {
    const auto read = [this] {
      RouteWork sum;
      for (std::size_t node = 0; node + 1 < count(); ++node) {
        const Work& traffic = traffic_.at(NameOf(node));
        const replica::RouteExchange& routes = At(node)->routes();
        sum.frames += traffic[kFrames] + traffic[kRouteFrames];
        sum.route_frames += traffic[kRouteFrames];
        sum.routes += routes.routes_sent().Value();
        sum.scanned += routes.CountScanned();
      }
      return sum;
    };
    const RouteWork before = read();
    run();
    const RouteWork after = read();
    return {after.frames - before.frames, after.route_frames - before.route_frames,
            after.routes - before.routes, after.scanned - before.scanned};
  }

  int Open(const std::string& client) override {
    return OpenAt(node_of_client_.at(client), client);
  }

  void RunFor(Micros duration) {
    for (const Micros end = now_ + duration; now_ < end;) Step();
  }

  // False while a replica is being added or removed.
  bool AppendVoters(std::vector<std::uint64_t>& state) const {
    for (const directory::ShardPlace& shard : At(0)->placement().shards()) {
      for (const directory::Seat& seat : shard.seats) {
        if (!seat.voter || seat.leaving) return false;
        state.push_back(seat.node.raw());
      }
    }
    return true;
  }

  // Until all nodes serve, and neither a replica nor a leadership has moved for a while.
  void AwaitBalance() {
    constexpr Micros kStableTime = 6 * kSecond;
    const Micros deadline = now_ + 300 * kSecond;
    std::vector<std::uint64_t> last;
    for (Micros changed = now_; now_ < changed + kStableTime; RunFor(200 * kMillisecond)) {
      if (now_ > deadline) throw Unreached("the cluster is balanced");
      std::vector<std::uint64_t> state;
      for (std::size_t node = 0; node < count(); ++node) {
        if (At(node) == nullptr || !At(node)->serves()) continue;
        state.push_back(At(node)->CountLedShards());
      }
      if (state.size() != count() || !AppendVoters(state) || state != last) changed = now_;
      last = std::move(state);
    }
  }

  // Clients with consecutive numbers get consecutive shards: these few stand for a fleet, which
  // the hash would spread evenly.
  Actor& AddClient(const std::string& role, std::size_t number, std::size_t node, bool durable) {
    const auto shards = static_cast<std::uint32_t>(count() * kShardsPerNode);
    std::string name;
    for (int suffix = 0; name.empty() || replica::ShardOf(name, shards) != number % shards;) {
      name = role + "-" + std::to_string(number) + "-" + std::to_string(suffix++);
    }
    node_of_client_[name] = node;
    mqtt::Stage& stage = *this;
    auto client = std::make_unique<Actor>(stage, Rng(number), name, durable);
    Actor& added = *client;
    clients_.push_back(std::move(client));
    return added;
  }

  void ConnectPairs() {
    for (std::size_t pair = 0; pair < count() * kPairsPerNode; ++pair) {
      const std::size_t node = pair / kPairsPerNode;
      publishers_.push_back(&AddClient("publisher", pair, node, false));
      subscribers_.push_back(&AddClient("subscriber", pair, (node + 1) % count(), true));
      subscribers_.back()->Wants("pair/" + std::to_string(pair), 1);
    }
    RunFor(2 * kSecond);
    RequireIdleClients("connecting");
  }

  void RequireIdleClients(std::string_view workload) const {
    for (const auto& client : clients_) {
      if (client->Idle()) continue;
      throw Unreached(std::string(workload) + " finishes in time: " + client->Waiting());
    }
  }

  void CountFrame(const std::string& from, const std::string& to, const peer::Frame& frame) {
    const bool route = IsRouteFrame(frame);
    for (Work* const work : {&traffic_.at(from), &traffic_.at(to)}) {
      ++(*work)[route ? kRouteFrames : kFrames];
      (*work)[route ? kRouteBytes : kBytes] += frame.bytes.bytes().size();
    }
  }

  [[nodiscard]] std::vector<Work> ReadTotals() const {
    std::vector<Work> totals;
    for (std::size_t node = 0; node < count(); ++node) {
      Work& work = totals.emplace_back(traffic_.at(NameOf(node)));
      work[kRequests] = At(node)->requests_executed();
      work[kEntries] = At(node)->CountEntries();
    }
    return totals;
  }

  WorkloadResult Measure(std::string_view name, std::size_t operations_per_round,
                         const std::function<void(std::size_t, std::size_t)>& start_operation) {
    const std::vector<Work> before = ReadTotals();
    for (std::size_t round = 0; round < kLoadRounds; ++round) {
      for (std::size_t each = 0; each < operations_per_round; ++each) start_operation(round, each);
      RunFor(kLoadRoundTime);
    }
    RunFor(kLoadTail);
    RequireIdleClients(name);
    WorkloadResult result{name, ReadTotals(), kLoadRounds * operations_per_round};
    for (std::size_t node = 0; node < count(); ++node) {
      Work& work = result.threads[node];
      std::ranges::transform(work, before[node], work.begin(), std::minus<>());
    }
    return result;
  }

  std::map<std::string, Work> traffic_;  // by node name
  std::map<std::string, std::size_t> node_of_client_;
  std::vector<Actor*> publishers_;
  std::vector<Actor*> subscribers_;
};

// Prints one row, and returns whether it meets the target.
bool PrintWorkRow(const WorkloadResult& result, const WorkloadResult& smallest) {
  std::printf("| %.*s | %zu |", static_cast<int>(result.name.size()), result.name.data(),
              result.threads.size());
  bool met = true;
  for (const WorkKind kind : {kRequests, kEntries, kFrames, kBytes, kRouteFrames, kRouteBytes}) {
    const std::uint64_t most = result.GetMax(kind);
    std::printf(" %llu (%.2f) |", static_cast<unsigned long long>(most), result.GetMaxToMean(kind));
    if (kind != kRequests && kind != kEntries) continue;
    if (most < kLoadRounds / 4) continue;  // background work, such as a replica comparison
    met = met && result.GetMaxToMean(kind) <= kWorkRatioMax &&
          static_cast<double>(most) <= kWorkRatioMax * static_cast<double>(smallest.GetMax(kind));
  }
  const bool has_target = result.operations != 0;
  std::printf(" %s |\n", !has_target ? "" : met ? "ok" : "MISSED");
  std::fflush(stdout);
  return met || !has_target;
}

}  // namespace

std::uint64_t WorkloadResult::GetMax(WorkKind kind) const {
  std::uint64_t most = 0;
  for (const Work& work : threads) most = std::max(most, work[kind]);
  return most;
}

double WorkloadResult::GetMaxToMean(WorkKind kind) const {
  std::uint64_t total = 0;
  for (const Work& work : threads) total += work[kind];
  if (total == 0) return 1;
  return static_cast<double>(GetMax(kind) * threads.size()) / static_cast<double>(total);
}

std::vector<WorkloadResult> CountWork(std::uint32_t nodes) {
  LoadedCluster loaded(nodes);
  return {loaded.RunIdle(), loaded.RunDurablePublishes(), loaded.RunRetainedWrites(),
          loaded.RunConnects()};
}

FleetWork CountFleetWork(std::uint32_t nodes) {
  return LoadedCluster(nodes).RunFleet();
}

bool ReportWork(std::span<const std::uint32_t> sizes) {
  std::printf(
      "Work of the busiest store thread, and its ratio to the mean. Each node has %zu durable\n"
      "messages, %zu retained writes or %zu connections.\n\n"
      "| workload | nodes | requests | log entries | frames | bytes | route frames | route bytes "
      "| |\n|---|---:|---:|---:|---:|---:|---:|---:|---|\n",
      kLoadRounds * kPairsPerNode, kLoadRounds * kPairsPerNode, kLoadRounds);
  bool met = true;
  std::vector<WorkloadResult> smallest;
  for (const std::uint32_t nodes : sizes) {
    try {
      const std::vector<WorkloadResult> results = CountWork(nodes);
      if (smallest.empty()) smallest = results;
      for (std::size_t i = 0; i < results.size(); ++i) {
        met = PrintWorkRow(results[i], smallest[i]) && met;
      }
    } catch (const Unreached& error) {
      std::printf("| %s | %u | | | | | | | MISSED |\n", error.what(), nodes);
      met = false;
    }
  }
  return met;
}

}  // namespace tern::sim::cluster
