// Shards whose logs are in memory and commit at once: what is proposed is applied, in order, when
// the test (or its loop) turns it. What is not applied when the process "dies" is lost.
//
// With tables there are checkpoints, and pages of queued messages, which are read and given when
// the test says so.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "broker/net/loop.h"
#include "broker/store/shard_hosting.h"

namespace tern::replica {

class InstantHosting final : public ShardHosting {
 public:
  // Asks `loop`, if there is one, to turn again when something is to be applied.
  explicit InstantHosting(std::uint32_t shards, net::Loop* loop = nullptr,
                          table::Engine* tables = nullptr)
      : loop_(loop), tables_(tables), machines_(shards), logs_(shards) {}

  [[nodiscard]] std::uint32_t shards() const override {
    return static_cast<std::uint32_t>(logs_.size());
  }
  [[nodiscard]] std::uint64_t boot() const override { return boot_; }
  void Add(std::uint32_t shard, std::unique_ptr<group::Machine> machine) override;
  raft::Refusal Propose(std::uint32_t shard, std::span<const SharedBytes> commands,
                        group::Tag first_tag, group::Urgency urgency) override;
  void ReadPage(std::uint32_t shard, const PageWanted& wanted, PageTaker& taker) override;
  bool RequestCheckpoint() override { return takes_checkpoint_requests_; }
  void Receive(std::uint64_t now_ms) override;
  void Submit() override;
  void BeginStop() override {}
  [[nodiscard]] bool Stopped() const override { return proposed_.empty(); }

  // Applies what was proposed first; false when there was nothing.
  bool ApplyOne();
  // Everything applied is put into the tables.
  void Checkpoint();
  // From now on the leader may wait for Checkpoint().
  void TakeCheckpointRequests() { takes_checkpoint_requests_ = true; }
  // Reads the pages that are asked for, as the tables are now.
  void ReadPages();
  // Gives the page that was asked for first; false when there is none.
  bool GivePage();
  [[nodiscard]] std::size_t pages_asked() const { return pages_.size(); }
  // Another life begins: the machines are gone and what is committed waits for new ones.
  void Die();
  // Refuse proposals for a while, as a group does that has too much under way.
  void Refuse(bool refuse) { refuse_ = refuse; }
  // Committed, in all shards.
  [[nodiscard]] std::size_t entries() const;

 private:
  struct Proposed {
    std::uint32_t shard;
    group::Tag tag;
    SharedBytes command;
  };

  struct Page {
    std::uint32_t shard;
    PageWanted wanted;
    PageTaker* taker;
    std::optional<MessagePage> read;
  };

  net::Loop* const loop_;
  table::Engine* const tables_;
  std::vector<std::unique_ptr<group::Machine>> machines_;
  std::vector<std::vector<SharedBytes>> logs_;  // what is committed
  std::deque<Proposed> proposed_;
  std::deque<Page> pages_;
  std::uint64_t boot_ = 1;
  bool in_office_ = false;
  bool refuse_ = false;
  bool takes_checkpoint_requests_ = false;
};

}  // namespace tern::replica
