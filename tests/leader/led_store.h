// The store leader as a tested store, its shards hosted in memory.
#pragma once

#include <memory>
#include <optional>

#include "broker/replica/leader/store_leader.h"
#include "tests/leader/instant_hosting.h"
#include "tests/replica/tested_store.h"

namespace tern::replica {

class LedStore final : public TestedStore {
 public:
  static constexpr std::uint32_t kShards = 4;

  // Where queued messages are: all in memory if there are no tables.
  struct Storage {
    table::Engine* tables = nullptr;
    std::uint64_t queue_memory = 0;
    BodyOptions bodies = {};
    WallOffset wall_offset_ms = nullptr;
    bool batches = false;  // Most tests count entries and crash between them.
  };

  explicit LedStore(const Environment& environment) : LedStore(environment, Storage()) {}
  LedStore(const Environment& environment, const Storage& storage);

  session::Store& store() override { return *leader_; }
  session::Subscribers& subscribers() override { return *leader_; }
  const StoreCounters& store_counters() const override { return leader_->store_counters(); }
  void Advance(std::int64_t now_ms) override;
  std::optional<std::int64_t> NextDeadline() const override { return leader_->NextDeadline(); }
  void Settle() override;

  // Applies so many entries of what is under way and of what comes of it, and no more.
  void ApplyOnly(std::size_t entries);
  // Pages of queued messages that are asked for do not come, until they may again.
  void HoldPages(bool hold) { hold_pages_ = hold; }
  // The process dies and starts again with what is committed.
  void Restart();

  [[nodiscard]] StoreLeader& leader() { return *leader_; }
  [[nodiscard]] InstantHosting& host() { return host_; }

 private:
  void Start();

  const Environment environment_;
  const Storage storage_;
  InstantHosting host_;
  std::optional<StoreLeader> leader_;  // at one place, whichever life it is
  std::int64_t now_ms_ = 0;
  bool hold_pages_ = false;
};

std::unique_ptr<TestedStore> MakeLedStore(const TestedStore::Environment& environment);

}  // namespace tern::replica
