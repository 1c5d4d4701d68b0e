#include "tests/sim/mqtt/node.h"

#include <utility>

#include "tests/sim/mqtt/loop_pause.h"
#include "tests/sim/mqtt/sockets.h"
#include "tests/sim/mqtt/virtual_time.h"

namespace tern::sim::mqtt {
namespace {

replica::StoreOptions MakeStoreOptions(const NodeOptions& options, std::uint64_t seed) {
  replica::StoreOptions store{.leader = {.seed = seed, .bodies = options.bodies},
                              .queue_memory = options.queue_memory};
  // Planted faults change single entries.
  if (options.log.fault != Fault::kNone) store.leader.batch_bytes = 0;
  return store;
}

}  // namespace

Node::Node(ShardDisk& disk, const NodeOptions& options, std::uint64_t incarnation, Rng rng)
    : options_(options),
      rng_(rng),
      index_(epochs_),
      authority_(config::Auth{}, std::make_shared<const auth::AccessSet>(), &at_once_) {
  store_ = std::make_unique<replica::ShardLoops>(
      replica::ShardLoops::Environment{epochs_, index_, options_.settings,
                                       static_cast<std::uint32_t>(disk.logs.size()), options_.loops,
                                       MakeStoreOptions(options_, rng_.Next()), OnVirtualTime()},
      [&](net::Loop& /*loop*/, group::Transport* /*transport*/) {
        return std::make_unique<ShardLogHost>(disk, options_.log, incarnation, rng_.Fork());
      });
  store_->Guard([this](net::Loop& loop) { return authority_.GateOn(loop); });
  std::vector<session::Sessions*> all;
  for (std::uint32_t id = 0; id < options_.reactors; ++id) {
    net::ReactorOptions reactor;
    reactor.loop = OnVirtualTime();
    reactor.limits.output_high_water = options_.settings.output_high_water;
    reactor.limits.output_low_water = options_.settings.output_high_water / 4;
    reactor.limits.output_bytes_max = options_.settings.max_output_bytes;
    reactors_.push_back(std::make_unique<net::Reactor>(id, reactor));
    links_.push_back(std::make_unique<replica::StoreLink>(*reactors_.back(), *store_));
    sessions_.push_back(std::make_unique<session::Sessions>(session::Sessions::Environment{
        *reactors_.back(), options_.settings, epochs_, index_, authority_.GateOn(*reactors_.back()),
        rng_.Next(), auth::ListenerPolicy{true}}));
    all.push_back(sessions_.back().get());
  }
  for (std::uint32_t id = 0; id < options_.reactors; ++id) {
    sessions_[id]->Wire(*links_[id], all);
    // As ShardLoops::AddReactor(), with the planted faults in between.
    tampering_.push_back(std::make_unique<Tampering>(sessions_[id]->events(), options_.log.fault));
    store_->AddAsker(*reactors_[id], *tampering_.back(), sessions_[id]->outbox());
    for (replica::Store* const store : store_->shared().stores) {
      store->node().outbox.AddReactor(*reactors_[id], sessions_[id]->fanout());
    }
  }
  // ShardLoops::Open() would wait for a disk whose time stands still.
  for (replica::Store* const store : store_->shared().stores) store->AddGroups();
}

void Node::Crash() {
  for (const auto& each : store_->all()) dynamic_cast<ShardLogHost&>(each->hosting()).Crash();
}

Node::~Node() {
  // Clients have closed their ends. What the reactors still do on their way out reaches nobody.
  for (const auto& reactor : reactors_) reactor->RequestStop();
  // In steps that are no stall, during which deadlines would wait.
  for (int step = 0; step < 24; ++step) {
    SetVirtualTime(VirtualTime() + kSecond / 2);
    for (int i = 0; i < 6; ++i) {
      for (const auto& reactor : reactors_) reactor->RunTurn(0);
      for (const auto& each : store_->all()) each->loop().RunTurn(0);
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
    TurnLoops(now);
  }
}

void Node::TurnLoops(Micros now) {
  const auto loops = store_->all();
  if (loops.size() > 1 && now >= paused_until_ && rng_.Chance(0.01)) {
    paused_loop_ = rng_.Below(loops.size());
    paused_until_ = now + DrawLoopPause(rng_);
  }
  for (std::size_t turn = 0; turn < loops.size(); ++turn) {
    const std::size_t loop = rng_.Below(loops.size());
    if (loop != paused_loop_ || now >= paused_until_) loops[loop]->loop().RunTurn(0);
  }
}

}  // namespace tern::sim::mqtt
