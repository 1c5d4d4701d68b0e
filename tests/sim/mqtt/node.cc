#include "tests/sim/mqtt/node.h"

#include <utility>

#include "tests/sim/mqtt/sockets.h"
#include "tests/sim/mqtt/virtual_time.h"

namespace tern::sim::mqtt {
namespace {

constexpr std::uint64_t kEnough = 1000;

}  // namespace

Node::Worker::Worker(routing::EpochDomain& epochs, routing::Index& index,
                     const NodeOptions& options, ShardLogHost& host, std::uint64_t incarnation,
                     std::uint64_t seed, Rng rng)
    : host_(host),
      rng_(rng),
      loop_(0, "store", OnVirtualTime()),
      tampering_(events_, options.log.fault),
      store_({index,
              counters_,
              clients_,
              options.shards,
              {options.workers, 0, false},
              [] { return true; }}),
      leaders_(MakeLeaders(index, options, incarnation, seed), options.shards),
      reader_(epochs.Register()) {
  store_.Attach(leaders_, nullptr);
  loop_.AddTurnHook(*this);
}

replica::StoreLeaders::Sections Node::Worker::MakeLeaders(routing::Index& index,
                                                          const NodeOptions& options,
                                                          std::uint64_t incarnation,
                                                          std::uint64_t seed) {
  replica::StoreLeaders::Sections leaders;
  const std::uint32_t sets = store_.layout().sets;
  for (std::uint32_t set = 0; set < sets; ++set) {
    session::Publisher& publisher = publishers_.emplace_back(
        replica::StoreLeader::Self(set), index,
        static_cast<routing::SharedStrategy>(options.settings.shared_subscriptions.strategy),
        seed + set, outbox_, counters_);
    replica::LeaderEnvironment environment{store_.answers(set),
                                           index,
                                           options.settings,
                                           publisher,
                                           frames_,
                                           counters_,
                                           host_,
                                           options.shards,
                                           replica::Incarnation(incarnation),
                                           options.queue_memory / sets,
                                           set,
                                           sets};
    // Planted faults change single entries.
    if (options.log.fault != Fault::kNone) environment.batch_bytes = 0;
    const auto& leader = leaders.emplace_back(std::make_unique<replica::StoreLeader>(environment));
    publisher.Wire(*leader, store_.router());
    leader->SetBodyOptions(options.bodies);
  }
  return leaders;
}

void Node::Worker::Advance(std::uint64_t now_ms) {
  for (const auto& leader : leaders_.sections()) leader->Advance(static_cast<std::int64_t>(now_ms));
}

void Node::Worker::BeforeInbox() {
  if (store_.layout().sets > 1 && store_.MayFork() && rng_.Chance(0.7))
    store_.executor().BeginTurn();
}

void Node::Worker::Guard(const auth::Gate::Environment& access) {
  gate_ = std::make_unique<auth::Gate>(access);
  for (const auto& leader : leaders_.sections()) leader->Guard(*gate_);
}

void Node::Worker::AddReactor(session::Sessions& sessions) {
  events_.AddReactor(sessions.reactor(), sessions);
  outbox_.AddReactor(sessions.reactor(), sessions.fanout());
}

bool Node::Worker::OnTurn(std::uint64_t now_ms) {
  const Micros now = VirtualTime();
  Advance(now_ms);
  store_.executor().RunTurn(now_ms);
  // Clients may come before the shards are there.
  if (!started_ && rng_.Chance(0.3)) {
    started_ = true;
    host_.Start();
  }
  // A turn may come when any number of entries is applied: a crash finds every state in between.
  host_.Apply(now, rng_.Chance(0.5) ? rng_.Below(4) : kEnough);
  host_.GivePages(now);
  store_.Receive();
  store_.RunSets();
  for (const auto& leader : leaders_.sections()) leader->Flush();
  for (const auto& leader : leaders_.sections()) leader->LetGo();
  host_.Submit(now);
  host_.Checkpoint(now);
  outbox_.Flush();
  events_.Flush();
  reader_.Quiet();
  return false;
}

void Node::Worker::AfterSleep() {
  reader_.Online();
  Advance(loop_.now_ms());
}

Node::Node(ShardDisk& disk, const NodeOptions& options, std::uint64_t incarnation, Rng rng)
    : options_(options),
      rng_(rng),
      index_(epochs_),
      authority_(config::Auth{}, std::make_shared<const auth::AccessSet>(), &at_once_),
      host_(disk, options.log, rng_.Fork()) {
  worker_ = std::make_unique<Worker>(epochs_, index_, options_, host_, incarnation, rng_.Next(),
                                     rng_.Fork());
  worker_->Guard(authority_.GateOn(worker_->loop()));
  std::vector<session::Sessions*> all;
  for (std::uint32_t id = 0; id < options_.reactors; ++id) {
    net::ReactorOptions reactor;
    reactor.loop = OnVirtualTime();
    reactor.limits.output_high_water = options_.settings.output_high_water;
    reactor.limits.output_low_water = options_.settings.output_high_water / 4;
    reactor.limits.output_bytes_max = options_.settings.max_output_bytes;
    reactors_.push_back(std::make_unique<net::Reactor>(id, reactor));
    links_.push_back(
        std::make_unique<replica::StoreLink>(*reactors_.back(), worker_->loop(), worker_->store()));
    sessions_.push_back(std::make_unique<session::Sessions>(session::Sessions::Environment{
        *reactors_.back(), options_.settings, epochs_, index_, authority_.GateOn(*reactors_.back()),
        rng_.Next(), auth::ListenerPolicy{true}}));
    all.push_back(sessions_.back().get());
  }
  for (std::uint32_t id = 0; id < options_.reactors; ++id) {
    sessions_[id]->Wire(*links_[id], all);
    worker_->AddReactor(*sessions_[id]);
  }
  for (std::uint32_t shard = 0; shard < options_.shards; ++shard) {
    replica::StoreLeaders& leaders = worker_->leaders();
    const auto sets = static_cast<std::uint32_t>(leaders.sections().size());
    host_.Add(leaders.OfShard(shard).MakeMachine(shard, sets));
  }
}

Node::~Node() {
  // Clients have closed their ends. What the reactors still do on their way out reaches nobody.
  for (const auto& reactor : reactors_) reactor->RequestStop();
  // In steps that are no stall, during which deadlines would wait.
  for (int step = 0; step < 24; ++step) {
    SetVirtualTime(VirtualTime() + kSecond / 2);
    for (int i = 0; i < 6; ++i) {
      for (const auto& reactor : reactors_) reactor->RunTurn(0);
      worker_->loop().RunTurn(0);
    }
  }
}

int Node::Open() {
  const std::size_t at = rng_.Below(reactors_.size());
  return sockets::Connect(*reactors_[at], *sessions_[at]);
}

void Node::Turn(Micros now) {
  SetVirtualTime(now);
  const std::uint64_t which = rng_.Below(reactors_.size() + 1);
  if (which < reactors_.size()) {
    reactors_[which]->RunTurn(0);
  } else {
    worker_->loop().RunTurn(0);
  }
}

}  // namespace tern::sim::mqtt
