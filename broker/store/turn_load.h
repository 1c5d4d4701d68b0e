// How much work each shard has received in this turn, in units of about one small message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace tern::replica {

class TurnLoad {
 public:
  explicit TurnLoad(std::size_t shards) : items_(shards) {}

  // While it is collecting, shards queue their input instead of handling it.
  [[nodiscard]] bool is_collecting() const { return is_collecting_; }
  void SetCollecting(bool is_collecting) { is_collecting_ = is_collecting; }

  void AddItems(std::uint32_t shard, std::size_t items) {
    if (items_[shard] == 0 && items != 0) shards_.push_back(shard);
    items_[shard] += items;
  }
  void AddBytes(std::uint32_t shard, std::size_t bytes) { AddItems(shard, 1 + bytes / kItemBytes); }
  [[nodiscard]] std::size_t GetItems(std::uint32_t shard) const { return items_[shard]; }
  // Those that have any.
  [[nodiscard]] std::span<const std::uint32_t> shards() const { return shards_; }

  void Clear() {
    for (const std::uint32_t shard : shards_) items_[shard] = 0;
    shards_.clear();
  }

 private:
  static constexpr std::size_t kItemBytes = 128;

  std::vector<std::size_t> items_;
  std::vector<std::uint32_t> shards_;
  bool is_collecting_ = false;
};

}  // namespace tern::replica
