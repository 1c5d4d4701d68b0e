#include "tests/store/leader/led_store.h"

#include <functional>
#include <variant>

namespace tern::replica {

LedStore::LedStore(const Environment& environment, const Storage& storage)
    : environment_(environment),
      storage_(storage),
      events_(environment.events),
      host_(storage.shards, nullptr, storage.tables) {
  Start();
}

std::string LedStore::MakeNameInShard(std::string name, std::uint32_t shard) {
  while (ShardOf(name, kShards) != shard) name += "'";
  return name;
}

void LedStore::Start() {
  StoreOptions options;
  options.queue_memory = storage_.queue_memory;
  options.leader.wall_offset_ms = storage_.wall_offset_ms;
  options.leader.bodies = storage_.bodies;
  if (!storage_.batches) options.leader.batch_bytes = 0;
  store_.reset();
  shared_.emplace(environment_.index, ShardMap{storage_.shards});
  chooser_.emplace(shared_->map, /*has_peers=*/false);
  store_.emplace(Store::Environment{*shared_, environment_.settings, outbox_, environment_.counters,
                                    events_, host_, membership_},
                 options);
  Advance(now_ms_);
  store_->AddGroups();
  host_.Receive(0);
  Flush();
}

void LedStore::Submit(Request&& request) {
  const bool is_scan = std::holds_alternative<request::ScanRetained>(request);
  chooser_->Route(std::move(request), std::bind_front(&RequestRouter::Submit, &store_->router()));
  if (is_scan) Flush();
}

void LedStore::PublishUnmatched(const mqtt::MessageView& message, const session::Origin& origin,
                                const RequestNumber& number) {
  for (std::uint32_t shard = 0; shard < storage_.shards; ++shard) {
    request::Publish publish = MakeUnmatchedPublish(shard, message);
    publish.origin = origin;
    publish.number = number;
    Submit(std::move(publish));
  }
}

std::optional<SessionImport> LedStore::ImportFor(net::ConnectionHandle connection) {
  return store_->shard(chooser_->FindHome(connection)).leader().Edit().ImportFor(connection);
}

const StoreCounters& LedStore::store_counters() const {
  SumCounters();
  return sums_;
}

void LedStore::SumCounters() const {
  using C = StoreCounters;
  for (const auto gauge :
       {&C::sessions, &C::subscriptions, &C::queued, &C::claims_queued, &C::claims_behind_wills,
        &C::claims_behind_events, &C::retained, &C::presence_retained, &C::retained_bytes,
        &C::retained_deferred, &C::queue_memory, &C::bodies, &C::body_pending_bytes}) {
    (sums_.*gauge).Set(shared_->Sum(gauge));
  }
  for (const auto counter : {&C::pages, &C::wills_published, &C::presence_events,
                             &C::presence_not_retained, &C::sessions_expired}) {
    (sums_.*counter).Add(shared_->Sum(counter) - (sums_.*counter).Value());  // Wraps at a restart.
  }
}

void LedStore::Advance(std::int64_t now_ms) {
  now_ms_ = now_ms;
  store_->Tick(static_cast<std::uint64_t>(now_ms));
}

std::optional<std::int64_t> LedStore::NextDeadline() const {
  const std::uint64_t next_ms = store_->GetNextTurnMs();
  if (next_ms == UINT64_MAX) return std::nullopt;
  return static_cast<std::int64_t>(next_ms);
}

// Every turn is a sweep, because the clock stands still.
void LedStore::Flush() {
  do {
    store_->RequestSweep();
    store_->Run(static_cast<std::uint64_t>(now_ms_));
    store_->Flush();
  } while (store_->is_busy());
}

void LedStore::Settle() {
  do {
    Flush();
  } while (host_.ApplyOne() || (!hold_pages_ && host_.GivePage()));
  SumCounters();
}

void LedStore::ApplyOnly(std::size_t entries) {
  Flush();
  for (; entries > 0 && host_.ApplyOne(); --entries) Flush();
}

void LedStore::Restart() {
  host_.Die();
  Start();
}

void LedStore::SetMayLead(bool may_lead) {
  membership_.may_lead = may_lead;
  Flush();
}

std::unique_ptr<TestedStore> MakeLedStore(const TestedStore::Environment& environment) {
  return std::make_unique<LedStore>(environment);
}

}  // namespace tern::replica
