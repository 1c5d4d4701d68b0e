#include "tests/sim/mqtt/run.h"

#include <memory>
#include <utility>

#include "tests/sim/mqtt/node.h"
#include "tests/sim/mqtt/play.h"
#include "tests/sim/mqtt/search.h"
#include "tests/sim/mqtt/virtual_time.h"

namespace tern::sim::mqtt {
namespace {

constexpr Micros kQuiet = 3 * kSecond;  // of the drained broker

class World final : public Play {
 public:
  World(const Plan& plan, Fault fault, bool trace)
      : Play(trace), plan_(plan), rng_(plan.seed ^ 0x6d71747473696dULL), disk_(plan.shards) {
    options_.reactors = plan.reactors;
    options_.log.sync_max = plan.sync_max;
    options_.log.refuse = plan.refuse;
    options_.log.checkpoint = plan.checkpoint;
    options_.log.fault = fault;
    options_.queue_memory = plan.queue_memory;
    // Planted faults tamper with entries and rows that hold their payloads.
    if (fault == Fault::kNone) options_.bodies = plan.bodies;
    Rng cast = rng_.Fork();
    clients_ = MakeCast(*this, cast, plan.cast, plan.pace);
    SetVirtualTime(now_);  // The run before has left it later, and no timer would fire until then.
    Start();
  }
  ~World() override { End(); }

  void Run() {
    for (std::uint64_t step = 0; step < plan_.steps; ++step) {
      Step();
      if (rng_.Chance(plan_.crash)) Crash();
    }
    Drain(kQuiet);
  }

  int Open(const std::string&) override { return node_ ? node_->Open() : -1; }
  [[nodiscard]] std::uint64_t pages() const { return disk_.pages; }
  // A reader cannot conclude from a short wait that a paused loop has no retained message.
  [[nodiscard]] Micros stall_max() const override { return HasSeveralLoops() ? kSecond : 0; }

 private:
  [[nodiscard]] bool HasSeveralLoops() const {
    return options_.log.fault == Fault::kNone && plan_.shards > 1;
  }

  void Step() override {
    ++steps_;
    now_ += 1 + rng_.Below(plan_.step_max);
    if (rng_.Chance(plan_.idle_jump)) {
      const Micros leap = rng_.Below(3 * kSecond);
      now_ += leap;
      last_news += leap;  // The broker has had no turn, so this is no quiet time.
    }
    SetVirtualTime(now_);
    if (!node_ && now_ >= restart_at_) Start();
    if (node_) node_->Turn(now_);
    if (rng_.Chance(0.5)) clients_[rng_.Below(clients_.size())]->Turn();
    Show();
  }

  void Start() {
    // The number of shard loops changes with each restart.
    if (HasSeveralLoops())
      options_.loops = static_cast<std::uint32_t>(1 + (plan_.seed + incarnation_) % 4);
    node_ = std::make_unique<Node>(disk_, options_, ++incarnation_, rng_.Fork());
  }

  void Crash() {
    if (!node_) return;
    ++crashes_;
    Tell(Kind::kCrash, "node");
    End();
    restart_at_ = now_ + rng_.Below(200 * kMillisecond);
  }

  void End() {
    if (!node_) return;
    node_->Crash();
    for (const auto& client : clients_) client->Cut([](const Wire&) { return true; });
    node_.reset();
    SetVirtualTime(now_);
  }

  const Plan plan_;
  Rng rng_;
  ShardDisk disk_;
  NodeOptions options_;
  std::unique_ptr<Node> node_;
  Micros restart_at_ = 0;
  std::uint64_t incarnation_ = 0;
};

}  // namespace

Plan Plan::Draw(std::uint64_t seed) {
  Rng rng(seed ^ 0x7465726e6d717474ULL);
  Plan plan;
  plan.seed = seed;
  plan.cast = static_cast<std::uint32_t>(rng.Below(1U << kFirstImpatientKind));
  plan.steps = rng.Between(2000, 8000);
  plan.crash = rng.Chance(0.85) ? 0.0001 * static_cast<double>(rng.Between(1, 30)) : 0;
  plan.idle_jump = rng.Chance(0.5) ? 0.002 : 0;
  plan.refuse = rng.Chance(0.25) ? 0.05 : 0;
  plan.checkpoint = rng.Chance(0.7) ? 0.001 * static_cast<double>(rng.Between(1, 30)) : 0;
  plan.step_max = rng.Between(50, 2000);
  plan.sync_max = rng.Between(300, 20'000);
  plan.reactors = static_cast<std::uint32_t>(rng.Between(1, 3));
  constexpr std::uint32_t kShards[] = {1, 2, 4, 16};
  plan.shards = kShards[rng.Below(4)];
  plan.pace.publish = 0.05 * static_cast<double>(rng.Between(2, 12));
  plan.pace.leave = 0.001 * static_cast<double>(rng.Between(2, 30));
  plan.pace.back = 0.01 * static_cast<double>(rng.Between(1, 10));
  plan.pace.ack_delay = rng.Chance(0.5) ? rng.Below(40 * kMillisecond) : 0;
  plan.queue_memory = rng.Chance(0.7) ? rng.Below(2000) : 1U << 20U;
  // Many checkpoints: messages leave the memory soon.
  if (rng.Chance(0.4)) plan.checkpoint = 0.3;
  plan.cast |= DrawImpatientKinds(rng);
  if (rng.Chance(0.5)) {
    // Payloads have 7 to 15 bytes, so some are chunked, and others shared.
    plan.bodies.chunk_bytes = rng.Between(4, 14);
    plan.bodies.large_bytes = plan.bodies.chunk_bytes;
    plan.bodies.shared_bytes_min = 1;
    plan.bodies.saved_bytes_min = rng.Between(0, 20);
    plan.bodies.chunks_in_flight_max = rng.Between(4, 60);
  }
  return plan;
}

std::string Describe(const Plan& plan) {
  std::string out = "seed " + std::to_string(plan.seed) + ", " + std::to_string(plan.steps) +
                    " steps, " + std::to_string(plan.shards) + " shards, " +
                    std::to_string(plan.reactors) + " reactors, crash " +
                    std::to_string(plan.crash) + ", cast:";
  for (int kind = 0; kind < kCastKinds; ++kind) {
    if ((plan.cast >> kind & 1U) != 0) out += " " + std::string(CastKindName(kind));
  }
  return out;
}

std::vector<Verdict> RunPlan(const Plan& plan, Fault fault, Tallies* tallies, bool trace) {
  World world(plan, fault, trace);
  world.Run();
  if (tallies != nullptr) {
    world.Count(*tallies);
    tallies->pages += world.pages();
  }
  return Judge(world.story);
}

Plan Shrink(const Plan& plan, Fault fault) {
  Plan smallest = plan;
  const auto try_it = [&](const Plan& candidate) {
    if (!JudgeApart([&] { return RunPlan(candidate, fault); })) return false;
    smallest = candidate;
    return true;
  };
  for (int kind = 0; kind < kCastKinds; ++kind) {
    Plan candidate = smallest;
    candidate.cast &= ~(1U << kind);
    if (candidate.cast != smallest.cast) try_it(candidate);
  }
  for (Plan candidate = smallest; candidate.steps > 100;) {
    candidate.steps = candidate.steps * 2 / 3;
    if (!try_it(candidate)) break;
  }
  for (const std::uint32_t count : {1U, 2U}) {
    Plan candidate = smallest;
    candidate.shards = count;
    candidate.reactors = 1;
    if (count < smallest.shards && try_it(candidate)) break;
  }
  return smallest;
}

}  // namespace tern::sim::mqtt
