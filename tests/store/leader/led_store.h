// The Store of a standalone node as a tested store, its shards hosted in memory.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/store/membership/standalone_membership.h"
#include "broker/store/shard_chooser.h"
#include "broker/store/store.h"
#include "tests/store/contract/tested_store.h"
#include "tests/store/instant_hosting.h"
#include "tests/store/leader/store_adapters.h"

namespace tern::replica {

// A standalone node that a test can take the leadership and the lease from.
class TestMembership final : public Membership {
 public:
  Setup GetSetup() override { return standalone_.GetSetup(); }
  void Attach(Store& store, ShardHosting& hosting) override { standalone_.Attach(store, hosting); }
  void Poll() override { standalone_.Poll(); }
  bool MayLead(std::uint32_t /*shard*/) override { return may_lead; }
  void ReportSplit(std::uint32_t child, bool finishes) override {
    standalone_.ReportSplit(child, finishes);
  }
  raft::Membership GetFirstMembers(std::uint32_t child) const override {
    return standalone_.GetFirstMembers(child);
  }
  bool HasLease() const override { return has_lease; }
  void ReportHash(std::uint32_t shard, raft::LogIndex /*index*/, std::uint64_t /*hash*/,
                  const std::string& part) override {
    hashed_parts[shard].push_back(part);
  }

  bool may_lead = true;
  bool has_lease = true;  // Without it the outboxes send nothing.
  std::map<std::uint32_t, std::vector<std::string>> hashed_parts;  // by shard

 private:
  StandaloneMembership standalone_;
};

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
    std::uint32_t shards = kShards;
  };

  explicit LedStore(const Environment& environment) : LedStore(environment, Storage()) {}
  LedStore(const Environment& environment, const Storage& storage);

  // A client ID or topic that begins with `name` and belongs to `shard`, of kShards.
  [[nodiscard]] static std::string MakeNameInShard(std::string name, std::uint32_t shard);

  // Responses come with the next Flush(), except that a retained scan is answered at once.
  session::Store& store() override { return requests_; }
  session::Subscribers& subscribers() override { return requests_; }
  // The sums of all shards, as of this call or a later Settle().
  const StoreCounters& store_counters() const override;
  void Advance(std::int64_t now_ms) override;
  std::optional<std::int64_t> NextDeadline() const override;
  void Settle() override;

  void Submit(Request&& request);
  // Runs turns until the store waits for its logs. Applies no entry.
  void Flush();
  // Applies so many entries of what is under way and of what comes of it, and no more.
  void ApplyOnly(std::size_t entries);
  // Pages of queued messages that are asked for do not come, until they may again.
  void HoldPages(bool hold) { hold_pages_ = hold; }
  // The process dies and starts again with what is committed.
  void Restart();
  // All shards step down or become leaders. Connections and unanswered requests stay.
  void SetMayLead(bool may_lead);
  // To all shards; see MakeUnmatchedPublish().
  void PublishUnmatched(const mqtt::MessageView& message, const session::Origin& origin,
                        const RequestNumber& number = {});

  [[nodiscard]] std::optional<SessionImport> ImportFor(net::ConnectionHandle connection);
  [[nodiscard]] ShardChooser& chooser() { return *chooser_; }
  [[nodiscard]] Store& node_store() { return *store_; }
  [[nodiscard]] const StoreView& view() const { return store_->view(); }
  [[nodiscard]] TestMembership& membership() { return membership_; }
  [[nodiscard]] InstantHosting& host() { return host_; }

 private:
  void Start();
  void SumCounters() const;

  const Environment environment_;
  const Storage storage_;
  RequestAdapter requests_{[this](Request&& request) { Submit(std::move(request)); }};
  EventAdapter events_;
  session::Outbox outbox_;
  InstantHosting host_;
  TestMembership membership_;
  std::optional<SharedState> shared_;
  std::optional<ShardChooser> chooser_;
  std::optional<Store> store_;
  mutable StoreCounters sums_;
  std::int64_t now_ms_ = 0;
  bool hold_pages_ = false;
};

std::unique_ptr<TestedStore> MakeLedStore(const TestedStore::Environment& environment);

}  // namespace tern::replica
