#include "broker/replica/office/standalone_store.h"

#include <algorithm>

namespace tern::replica {

StandaloneStore::StandaloneStore(const Environment& environment)
    : environment_(environment),
      router_({NodeNumber(0), environment.index, environment.counters, environment.clients}),
      executor_(environment.workers, environment.shards),
      layout_{environment.shards, static_cast<std::uint32_t>(executor_.workers())} {
  for (std::uint32_t number = 0; number < layout_.sets; ++number) {
    sets_.push_back(std::make_unique<LocalSet>(number, router_.events(), executor_.load()));
  }
}

void StandaloneStore::Attach(StoreLeaders& leaders, group::Host* host) {
  leaders_ = &leaders;
  for (std::uint32_t number = 0; number < layout_.sets; ++number) {
    StoreLeader& leader = *leaders.sections()[number];
    leader.SetMayLead(false);
    leader.Know(router_);
    leader.ShareRetainedBudget(retained_budget_);
    sets_[number]->Attach(leader);
  }
  router_.Attach(ListSets(sets_), layout_);
  executor_.Attach(ListSets(sets_), host, nullptr);
}

session::StoreEvents& StandaloneStore::answers(std::size_t position) {
  // The router asks nothing of a single set, so all its events are for clients.
  return sets_.size() == 1 ? environment_.clients : sets_[position]->events();
}

// All sets begin in the same turn, because an outbox needs the subscribers of the others.
void StandaloneStore::Receive() {
  if (leads_ || !environment_.may_lead()) return;
  for (std::uint32_t shard = 0; shard < layout_.shards; ++shard) {
    if (!leaders_->shard_leader(shard).elected()) return;
  }
  leads_ = true;
  for (const auto& leader : leaders_->sections()) leader->SetMayLead(true);
  StoreLeader::ShareHistory(leaders_->sections());
}

void StandaloneStore::RunSets() {
  for (const auto& set : sets_) set->RunQueued();
  if (sets_.size() == 1) return;
  router_.CompleteLeaderRequests();
  // Before any set proposes, so that what they send each other shares this turn's sync.
  for (const auto& leader : leaders_->sections()) leader->FlushOutboxes();
}

bool StandaloneStore::busy() const {
  return router_.has_completed() || std::ranges::any_of(sets_, &LocalSet::has_queued);
}

}  // namespace tern::replica
