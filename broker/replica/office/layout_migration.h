// This node's part in the change from the founding shard sets to one set per shard. README.md has
// the protocol; the directory's leader drives it (cluster/life/layout_coordinator.h).
//
//   preparing: hold new requests, drain those that name a set, have the shards sealed, report
//   per shard: the owner switches its sets -> the founding leaders retire -> all routes are known
//              -> release the requests
//
// Home: the worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "broker/replica/leader/store_leaders.h"
#include "broker/replica/office/publish_splitter.h"
#include "broker/replica/office/request_gate.h"
#include "broker/routing/index.h"
#include "cluster/directory/layout.h"
#include "cluster/life/member.h"

namespace tern::replica {

class LayoutMigration {
 public:
  // Set in the terms of per-shard sets. They are Raft terms of the shard, and must exceed those of
  // the founding set with the same number, which may be another group's.
  static constexpr std::uint64_t kPerShardTermBit = std::uint64_t{1} << 62U;

  struct Environment {
    life::Member& member;
    routing::Index& index;
    RequestSink& store;
    session::StoreEvents& clients;
    session::Counters& counters;
    std::uint32_t founding_sets = 1;
    std::size_t slice_items = 0;
    // Whether this node agrees to the change; empty: it does not.
    std::function<bool()> is_wanted;
    // Whether all unanswered requests of this node's clients could move to another set.
    std::function<bool()> is_drained;
    // Whether the index has the routes of every set.
    std::function<bool()> knows_routes;
    // Replaces the founding sets' proxies and routes. Called once.
    std::function<void()> switch_sets;
  };

  explicit LayoutMigration(Environment environment);
  // Before the first turn.
  void Attach(StoreLeaders& leaders);

  // The directory has changed. Before anything is read that was sent after that change.
  void UpdateLayout();
  void Turn(std::uint64_t now_ms);
  // This node's incarnation has ended.
  void DropRequests();

  [[nodiscard]] bool is_per_shard() const { return layout_.is_per_shard(); }
  // Any thread: the layout is per shard, and no request is held for its routes.
  [[nodiscard]] bool is_complete() const { return complete_.Value() != 0; }
  // False while the founding leaders still hold the shards of a layout that has changed.
  [[nodiscard]] bool AreLeadersCurrent() const {
    return leaders_->is_per_shard() == is_per_shard();
  }
  [[nodiscard]] bool busy() const { return gate_.busy() || !AreLeadersCurrent(); }

  [[nodiscard]] RequestGate& gate() { return gate_; }
  [[nodiscard]] const RequestGate& gate() const { return gate_; }
  [[nodiscard]] PublishSplitter& splitter() { return splitter_; }

 private:
  void Report(std::uint64_t now_ms);
  void MaybeWarnOfDelay(std::uint64_t now_ms);
  [[nodiscard]] std::uint16_t FindSealedSets() const;

  const Environment environment_;
  StoreLeaders* leaders_ = nullptr;
  PublishSplitter splitter_;
  RequestGate gate_;
  directory::Layout layout_;
  bool awaits_routes_ = false;
  Gauge complete_;
  life::LayoutReport reported_;
  std::uint64_t next_report_ms_ = 0;
  std::uint64_t next_warning_ms_ = 0;
};

}  // namespace tern::replica
