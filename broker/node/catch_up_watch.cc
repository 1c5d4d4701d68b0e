#include "broker/node/catch_up_watch.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/cluster_drain.h"
#include "storage/base/log.h"

namespace tern::node {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr auto kCatchUpCallTimeout = std::chrono::seconds(2);
constexpr auto kCatchUpPauseStep = std::chrono::milliseconds(20);
constexpr auto kCatchUpPauseMax = std::chrono::milliseconds(500);
constexpr auto kCatchUpLogInterval = std::chrono::seconds(10);
// Longer than an election, or than nodes that start together usually need.
constexpr auto kLastResortAfter = std::chrono::seconds(5);

}  // namespace

CatchUpWatch::CatchUpWatch(replica::ShardLoops& store, const admin::Cluster& cluster,
                           const net::Licence& lease)
    : store_(store),
      member_(store.first().cluster()->member()),
      cluster_(cluster),
      lease_(lease),
      state_{0, store.shards()} {}

void CatchUpWatch::Poll() {
  if (thread_.valid() && thread_.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
    return;
  const State state = GetState();
  if (state.pending == 0) return;
  try {
    thread_ = std::async(std::launch::async, &CatchUpWatch::Run, this, state);
  } catch (const std::system_error& error) {
    log::Warn("cannot start a thread to check the replicas; retrying", {{"error", error.what()}});
  }
}

void CatchUpWatch::Stop() {
  is_stopping_ = true;
  if (thread_.valid()) thread_.wait();
}

admin::Health CatchUpWatch::Check() const {
  const State state = GetState();
  if (state.pending == 0) return {};
  return {state.is_last_resort,
          "catching up: " + std::to_string(store_.shards() - state.pending) + " of " +
              std::to_string(store_.shards()) +
              " shards are done; do not stop another node, and see ternctl cluster shards"};
}

CatchUpWatch::State CatchUpWatch::GetState() const {
  const std::uint64_t generation = member_.gauges().lives_ended.Value();
  const std::scoped_lock lock(mutex_);
  return state_.generation == generation ? state_ : State{generation, store_.shards()};
}

void CatchUpWatch::Run(State state) {
  using Clock = std::chrono::steady_clock;
  life::CatchUp catch_up(member_.self());
  Clock::time_point logged = Clock::now();
  Clock::time_point alone_since = logged;
  std::chrono::milliseconds pause(0);
  while (state.pending > 0) {
    std::this_thread::sleep_for(
        std::exchange(pause, std::min(pause + kCatchUpPauseStep, kCatchUpPauseMax)));
    if (is_stopping_ || GetState().generation != state.generation) return;
    // Only a lease shows that this node's directory is current.
    if (!lease_.Good()) {
      alone_since = Clock::now();
      continue;
    }
    const auto view =
        admin::Ask(store_.first().loop(), [&member = member_] { return member.view(); });
    if (!view) continue;
    const directory::Nodes& members = view->directory->nodes();
    if (const auto replicas = ReadProgress(members))
      state.pending = catch_up.CountPending(*view, *replicas);
    if (state.pending == 0 || is_stopping_ || admin::IsAnotherNodeReady(cluster_)) {
      alone_since = Clock::now();
    }
    const Clock::time_point now = Clock::now();
    state.is_last_resort = now - alone_since >= kLastResortAfter;
    if (now - logged >= kCatchUpLogInterval) {
      logged = now;
      log::Info("this node is catching up", {{"pending_shards", state.pending}});
    }
    const std::scoped_lock lock(mutex_);
    state_ = state;
  }
  log::Info("this node has caught up");
}

std::optional<std::vector<life::ReplicaProgress>> CatchUpWatch::ReadProgress(
    const directory::Nodes& members) {
  std::vector<std::string> up;
  for (const directory::NodeId id : members.Up()) up.push_back(members.Find(id)->name);
  const auto calls = cluster_.CallNodes(up, admin::rpc::ListShards, {}, kCatchUpCallTimeout);
  auto replicas = admin::AskPerShard(store_, [](replica::ShardLoop& loop, std::uint32_t shard) {
    const raft::Status status =
        loop.hosting().host()->Find(raft::GroupId(shard + 1ULL))->core().GetStatus();
    return life::ReplicaProgress{status.last.raw(), status.applied.raw(), std::nullopt};
  });
  if (!replicas) return std::nullopt;
  const std::string& self = members.Find(member_.self())->name;
  for (const auto& call : calls) {
    for (const v1::Shard& shard : call.response.shards()) {
      if (shard.leader() != call.node || shard.shard() >= replicas->size()) continue;
      // A predecessor of the same name comes first.
      for (const v1::ShardCopy& copy : shard.copies()) {
        if (copy.node() == self) (*replicas)[shard.shard()].behind = copy.behind();
      }
    }
  }
  return replicas;
}

}  // namespace tern::node
