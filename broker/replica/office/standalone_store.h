// The store of a single node: a cluster's router, leaders and workers, without its transport.
//
// The node leads every shard, so it groups them into one set per worker. Nothing stored names a
// set, and their number may change at any restart.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/replica/leader/store_leaders.h"
#include "broker/replica/office/local_set.h"
#include "broker/replica/office/node_store.h"
#include "broker/replica/office/request_router.h"

namespace tern::replica {

class StandaloneStore final : public NodeStore {
 public:
  struct Environment {
    const routing::Index& index;
    session::Counters& counters;
    EventSink& clients;
    std::uint32_t shards;
    WorkerOptions workers;
    std::function<bool()> may_lead;  // polled at startup
  };

  explicit StandaloneStore(const Environment& environment);
  // Before the shards are added. `host`: see ShardExecutor::Attach().
  void Attach(StoreLeaders& leaders, group::Host* host);
  [[nodiscard]] bool leads() const { return leads_; }

  [[nodiscard]] ShardLayout layout() const override { return layout_; }
  [[nodiscard]] RequestSink& gate() override { return router_; }
  [[nodiscard]] RequestSink& router() override { return router_; }
  [[nodiscard]] session::StoreEvents& answers(std::size_t position) override;
  [[nodiscard]] ShardExecutor& executor() override { return executor_; }
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const override {
    return leaders_->ConnectionOf(client_id);
  }
  [[nodiscard]] bool MayFork() const override { return leads_; }
  void Receive() override;
  void RunSets() override;
  [[nodiscard]] bool busy() const override;

 private:
  const Environment environment_;
  RequestRouter router_;
  ShardExecutor executor_;
  const ShardLayout layout_;
  RetainedBudget retained_budget_;
  std::vector<std::unique_ptr<LocalSet>> sets_;
  StoreLeaders* leaders_ = nullptr;
  bool leads_ = false;
};

}  // namespace tern::replica
