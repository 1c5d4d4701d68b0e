// One ShardLeader without a Store: its commands are applied by hand, and its outputs collected.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "broker/store/leader/shard_leader.h"
#include "broker/store/state/batch.h"
#include "storage/base/check.h"

namespace tern::replica {

class LoneLeader {
 public:
  LoneLeader(NodeContext& node, std::uint32_t shard) : node_(node), shard_(shard) { Restart(); }

  // The next leader begins with the commands that were applied.
  void Restart() {
    proposed_.clear();
    leader_.emplace(node_, shard_);
    state_ = std::make_unique<Shard>(ShardLimits{});
    leader_->SetState(*state_);
    leader_->SetConditions({.knows_routes = true});
    for (const SharedBytes& command : log_) Apply(command, group::Tag(0));
    BecomeLeader();
  }
  void BecomeLeader() {
    leader_->BecomeLeader(raft::Term(++term_));
    leader_->FinishFailover();
  }

  // Ends a turn. Applies nothing.
  void Flush() {
    leader_->Flush();
    leader_->Propose([this](std::span<const SharedBytes> commands, group::Tag tag, group::Urgency) {
      for (const SharedBytes& command : commands) {
        proposed_.emplace_back(command, tag);
        ++tag;
      }
      return raft::Refusal::kNone;
    });
    leader_->TakeOutput(output);
  }
  // Applies the oldest proposed command; false if there is none.
  bool ApplyOne() {
    if (proposed_.empty()) return false;
    const auto [command, tag] = proposed_.front();
    proposed_.pop_front();
    log_.push_back(command);
    Apply(command, tag);
    return true;
  }
  void Settle() {
    do {
      Flush();
    } while (ApplyOne());
  }

  [[nodiscard]] ShardLeader& leader() { return *leader_; }
  [[nodiscard]] const ShardLeader& leader() const { return *leader_; }
  [[nodiscard]] const Shard& state() const { return *state_; }
  // Commands that are not applied yet.
  [[nodiscard]] std::size_t proposed() const { return proposed_.size(); }

  LeaderOutput output;

 private:
  void Apply(const SharedBytes& command, group::Tag tag) {
    const BatchReader batch(command.bytes());
    for (std::size_t i = 0; i < batch.size(); ++i) {
      const Status status = state_->Apply(command, batch[i], applied_);
      TERN_CHECK(status.ok(), "a leader proposes valid entries");
      leader_->Apply(tag, applied_, /*ends_batch=*/i + 1 == batch.size());
    }
  }

  NodeContext& node_;
  const std::uint32_t shard_;
  std::unique_ptr<Shard> state_;
  std::optional<ShardLeader> leader_;
  std::vector<SharedBytes> log_;
  std::deque<std::pair<SharedBytes, group::Tag>> proposed_;
  Applied applied_;
  std::uint64_t term_ = 0;
};

}  // namespace tern::replica
