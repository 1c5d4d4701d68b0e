// The store as clients of another node have it: every request and every answer goes over as bytes,
// and the node whose store leads may die at any step, whereupon another one goes on.
//
//   clients, leaders -> Router -> ShardProxy -> request codec -> ShardLeader -> a log in memory
//                    <- Router <- ShardProxy <- event codec   <-
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/session/route/outbox.h"
#include "broker/store/leader/shard_leader.h"
#include "cluster/directory/entry.h"
#include "tests/store/contract/tested_store.h"
#include "tests/store/leader/store_adapters.h"

namespace tern::replica {

class ProxiedStore final : public TestedStore {
 public:
  static constexpr std::uint32_t kShards = 4;
  static constexpr NodeNumber kClientNode{0};
  static constexpr NodeNumber kLeaderNode{2};

  ProxiedStore(const Environment& environment, std::uint32_t shards);
  ~ProxiedStore() override;

  // Answers come with Settle(), except that a retained scan is answered at once.
  session::Store& store() override { return requests_; }
  session::Subscribers& subscribers() override { return requests_; }
  // The sum of all shards.
  const StoreCounters& store_counters() const override;
  void Advance(std::int64_t now_ms) override;
  std::optional<std::int64_t> NextDeadline() const override;
  void Settle() override;

  // One turn of each leader. Applies nothing, and sends no answer to a client.
  void Flush();
  // Applies so many entries of what is under way and of what comes of it, and no more.
  void ApplyOnly(std::size_t entries);
  // Applies all of it, and sends no answer yet.
  void ApplyUnheard();
  // The leader dies; answers that it had not sent are lost. The next one has what is committed and
  // is told the rest. Returns the turns that this took after the first.
  int FailOver();
  // The next leader is told of no connection.
  void ForgetClients();
  // The clients' node dies instead.
  void LoseClients();

  // These concern all shards.
  void BecomeLeader();
  void StepDown();
  void SetKnowsRoutes(bool knows_routes) { knows_routes_ = knows_routes; }
  [[nodiscard]] bool leads() const;
  [[nodiscard]] bool busy() const;

  // Valid until FailOver().
  [[nodiscard]] ShardLeader& leader(std::uint32_t shard = 0);
  [[nodiscard]] Incarnation client_incarnation() const { return client_incarnation_; }

 private:
  class Link;
  class Router;
  struct Replica;
  struct Command {
    std::uint32_t shard;
    group::Tag tag;
    SharedBytes bytes;
  };
  struct LeaderTicket {
    std::uint32_t shard;
    std::uint64_t number;
  };

  int Lead();
  bool ApplyOne();
  void DrainOutput(std::uint32_t shard);
  void SubmitFromClient(Request&& request);
  void DeliverToClient(Event&& event);
  void SubmitFromLeader(std::uint32_t shard, Request&& request);
  void DeliverToLeader(Event&& event);

  const Environment environment_;
  const ShardMap map_;
  session::Outbox outbox_;
  std::vector<Command> committed_;
  std::uint64_t term_ = 0;
  Incarnation client_incarnation_{1000};
  std::int64_t now_ms_ = 0;
  RequestAdapter requests_{[this](Request&& request) { SubmitFromClient(std::move(request)); }};
  std::unique_ptr<Router> client_router_;
  // By ticket: the shards that have not answered its publish yet.
  std::map<std::pair<net::ConnectionHandle, std::uint64_t>, int> awaited_shards_;
  mutable std::optional<StoreCounters> counter_sums_;

  // These die with the leaders' node.
  std::optional<SharedByLeaders> shared_;
  std::unique_ptr<NodeContext> node_;
  std::vector<std::unique_ptr<Replica>> replicas_;
  std::unique_ptr<Router> leader_router_;
  std::vector<LeaderTicket> leader_tickets_;  // by the number in the request, less 1
  std::deque<Command> proposed_;
  bool knows_routes_ = false;
  bool needs_flush_ = false;
};

std::unique_ptr<TestedStore> MakeProxiedStore(const TestedStore::Environment& environment);
// For tests that count the slices of one leader.
std::unique_ptr<TestedStore> MakeOneShardProxiedStore(const TestedStore::Environment& environment);

}  // namespace tern::replica
