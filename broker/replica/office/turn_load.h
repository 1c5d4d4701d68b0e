// How much work each shard set has received in this turn, in units of about one small message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace tern::replica {

class TurnLoad {
 public:
  explicit TurnLoad(std::size_t sets) : items_(sets) {}

  // While it is collecting, sets queue their input instead of handling it.
  [[nodiscard]] bool is_collecting() const { return is_collecting_; }
  void SetCollecting(bool is_collecting) { is_collecting_ = is_collecting; }

  void AddItems(std::uint32_t set, std::size_t items) {
    if (items_[set] == 0 && items != 0) sets_.push_back(set);
    items_[set] += items;
  }
  void AddBytes(std::uint32_t set, std::size_t bytes) { AddItems(set, 1 + bytes / kItemBytes); }
  [[nodiscard]] std::size_t GetItems(std::uint32_t set) const { return items_[set]; }
  // Those that have any.
  [[nodiscard]] std::span<const std::uint32_t> sets() const { return sets_; }

  void Clear() {
    for (const std::uint32_t set : sets_) items_[set] = 0;
    sets_.clear();
  }

 private:
  static constexpr std::size_t kItemBytes = 128;

  std::vector<std::size_t> items_;
  std::vector<std::uint32_t> sets_;
  bool is_collecting_ = false;
};

}  // namespace tern::replica
