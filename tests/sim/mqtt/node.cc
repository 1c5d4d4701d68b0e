#include "tests/sim/mqtt/node.h"

#include <utility>

#include "tests/sim/mqtt/sockets.h"
#include "tests/sim/mqtt/virtual_time.h"

namespace tern::sim::mqtt {
namespace {

replica::StoreOptions MakeStoreOptions(const NodeOptions& options, std::uint64_t seed) {
  replica::StoreOptions store{.leader = {.seed = seed, .bodies = options.bodies},
                              .queue_memory = options.queue_memory,
                              .workers = {options.workers, 0, false}};
  // Planted faults change single entries.
  if (options.log.fault != Fault::kNone) store.leader.batch_bytes = 0;
  return store;
}

}  // namespace

Node::Worker::Worker(routing::EpochDomain& epochs, routing::Index& index,
                     const NodeOptions& options, ShardLogHost& host, std::uint64_t seed, Rng rng)
    : host_(host),
      rng_(rng),
      loop_(0, "store", OnVirtualTime()),
      tampering_(events_, options.log.fault),
      store_({index, options.settings, outbox_, counters_, clients_, host_, membership_},
             MakeStoreOptions(options, seed)),
      reader_(epochs.Register()) {
  loop_.AddTurnHook(*this);
}

void Node::Worker::BeforeInbox() {
  if (rng_.Chance(0.7)) store_.AllowFork();
}

void Node::Worker::Guard(const auth::Gate::Environment& access) {
  gate_ = std::make_unique<auth::Gate>(access);
  store_.SetAccess(*gate_);
}

void Node::Worker::AddReactor(session::Sessions& sessions) {
  events_.AddReactor(sessions.reactor(), sessions);
  outbox_.AddReactor(sessions.reactor(), sessions.fanout());
}

bool Node::Worker::OnTurn(std::uint64_t now_ms) {
  store_.Tick(now_ms);
  store_.executor().RunTurn(now_ms);
  host_.Receive(now_ms);
  store_.Run(now_ms);
  host_.Submit();
  outbox_.Flush();
  events_.Flush();
  reader_.Quiet();
  return false;
}

void Node::Worker::AfterSleep() {
  reader_.Online();
  store_.Tick(loop_.now_ms());
}

Node::Node(ShardDisk& disk, const NodeOptions& options, std::uint64_t incarnation, Rng rng)
    : options_(options),
      rng_(rng),
      index_(epochs_),
      authority_(config::Auth{}, std::make_shared<const auth::AccessSet>(), &at_once_),
      host_(disk, options.log, incarnation, rng_.Fork()) {
  worker_ = std::make_unique<Worker>(epochs_, index_, options_, host_, rng_.Next(), rng_.Fork());
  worker_->Guard(authority_.GateOn(worker_->loop()));
  std::vector<session::Sessions*> all;
  for (std::uint32_t id = 0; id < options_.reactors; ++id) {
    net::ReactorOptions reactor;
    reactor.loop = OnVirtualTime();
    reactor.limits.output_high_water = options_.settings.output_high_water;
    reactor.limits.output_low_water = options_.settings.output_high_water / 4;
    reactor.limits.output_bytes_max = options_.settings.max_output_bytes;
    reactors_.push_back(std::make_unique<net::Reactor>(id, reactor));
    links_.push_back(std::make_unique<replica::StoreLink>(*reactors_.back(), worker_->loop(),
                                                          worker_->store().requests()));
    sessions_.push_back(std::make_unique<session::Sessions>(session::Sessions::Environment{
        *reactors_.back(), options_.settings, epochs_, index_, authority_.GateOn(*reactors_.back()),
        rng_.Next(), auth::ListenerPolicy{true}}));
    all.push_back(sessions_.back().get());
  }
  for (std::uint32_t id = 0; id < options_.reactors; ++id) {
    sessions_[id]->Wire(*links_[id], all);
    worker_->AddReactor(*sessions_[id]);
  }
  worker_->store().AddGroups();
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
