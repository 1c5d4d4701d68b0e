// The cluster-wide limits on retained messages, as one node enforces them while several shards
// hold such messages (G9).
//
// A write that adds a message or bytes must pass two checks:
//   - The total stays within the limit. It is exact for the shards that this node leads, and as
//     last reported for the others.
//   - This node stays within its shards' share of the limit, plus a margin that topics spread by
//     hash practically never use up. This bounds a burst that outruns the reports.
//
// What names a shard is called on its thread. The threads check and update the sums concurrently,
// so each may exceed a limit by one message.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "broker/store/protocol/shard_map.h"
#include "broker/store/state/limits.h"

namespace tern::replica {

struct RetainedUsage {
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
  // Of these, presence events.
  std::uint64_t presence_messages = 0;
  std::uint64_t presence_bytes = 0;

  friend bool operator==(const RetainedUsage&, const RetainedUsage&) = default;
};

class RetainedBudget {
 public:
  // Each shard calls it, with the same layout.
  void Configure(const ShardMap& layout, const RetainedLimits& limits);
  [[nodiscard]] const ShardMap& layout() const { return layout_; }

  // The usage of a shard that this node stops leading counts until its next leader reports.
  void SetLed(std::uint32_t shard, bool is_led);
  [[nodiscard]] bool IsLed(std::uint32_t shard) const { return shards_[shard].is_led; }
  // Ignored unless the shard is led here. `largest_bytes`: of the largest message that it has held.
  void UpdateLocal(std::uint32_t shard, const RetainedUsage& usage, std::uint64_t largest_bytes);
  // Ignored if the shard is led here.
  void UpdateRemote(std::uint32_t shard, const RetainedUsage& usage);
  [[nodiscard]] const RetainedUsage& GetUsage(std::uint32_t shard) const {
    return shards_[shard].usage;
  }

  [[nodiscard]] RetainedUsage GetTotal() const { return total_.Get(); }

  // For a message that costs `after` bytes in place of one that costs `before` (0: none).
  [[nodiscard]] bool HasRoom(std::uint64_t before, std::uint64_t after) const;
  // Presence events take less than half of each limit.
  [[nodiscard]] bool HasRoomForPresence() const;
  // Whether the shard's usage is so far from `reported` that other nodes should know now. The
  // threshold shrinks with the free room, down to every change at the limit.
  [[nodiscard]] bool NeedsReport(std::uint32_t shard, const RetainedUsage& reported) const;

 private:
  struct Sum {
    void Replace(const RetainedUsage& before, const RetainedUsage& after);
    [[nodiscard]] RetainedUsage Get() const {
      return {messages, bytes, presence_messages, presence_bytes};
    }

    std::atomic<std::uint64_t> messages = 0;
    std::atomic<std::uint64_t> bytes = 0;
    std::atomic<std::uint64_t> presence_messages = 0;
    std::atomic<std::uint64_t> presence_bytes = 0;
  };
  struct ShardState {
    RetainedUsage usage;
    bool is_led = false;
  };

  [[nodiscard]] bool FitsShare(std::uint64_t used, std::uint64_t limit, std::uint64_t unit) const;

  ShardMap layout_;
  RetainedLimits limits_{0, 0};
  std::vector<ShardState> shards_ = std::vector<ShardState>(1);
  Sum total_;
  Sum led_;
  std::atomic<std::uint32_t> led_shards_ = 0;
  std::atomic<std::uint64_t> largest_bytes_ = 0;
};

}  // namespace tern::replica
