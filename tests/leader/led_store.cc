#include "tests/leader/led_store.h"

namespace tern::replica {

LedStore::LedStore(const Environment& environment, const Storage& storage)
    : environment_(environment), storage_(storage), host_(kShards, nullptr, storage.tables) {
  Start();
}

void LedStore::Start() {
  LeaderEnvironment environment{environment_.events,
                                environment_.index,
                                environment_.settings,
                                environment_.publisher,
                                environment_.frames,
                                environment_.counters,
                                host_,
                                kShards,
                                Incarnation(host_.boot()),
                                storage_.queue_memory};
  environment.wall_offset_ms = storage_.wall_offset_ms;
  if (!storage_.batches) environment.batch_bytes = 0;
  leader_.emplace(environment);
  leader_->SetBodyOptions(storage_.bodies);
  leader_->Advance(now_ms_);
  for (std::uint32_t shard = 0; shard < kShards; ++shard) {
    host_.Add(shard, leader_->MakeMachine(shard));
  }
  host_.Receive(0);
}

void LedStore::Advance(std::int64_t now_ms) {
  now_ms_ = now_ms;
  leader_->Advance(now_ms);
}

void LedStore::Settle() {
  do {
    leader_->Flush();
    leader_->LetGo();
  } while (host_.ApplyOne() || (!hold_pages_ && host_.GivePage()));
}

void LedStore::ApplyOnly(std::size_t entries) {
  leader_->Flush();
  for (; entries > 0 && host_.ApplyOne(); --entries) leader_->Flush();
}

void LedStore::Restart() {
  host_.Die();
  Start();
}

std::unique_ptr<TestedStore> MakeLedStore(const TestedStore::Environment& environment) {
  return std::make_unique<LedStore>(environment);
}

}  // namespace tern::replica
