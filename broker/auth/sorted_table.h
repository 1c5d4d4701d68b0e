// Rows sorted by their member `name`, in a table that is cheap to copy.
//
// Copies share chunks of rows, and a change replaces only its chunk: copying and changing a table
// of 100,000 rows touches about 1,000 pointers. A table must not be changed after it has been
// copied. Any number of threads may read or copy a table that nobody changes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace tern::auth {

template <typename Row>
class SortedTable {
 public:
  SortedTable() = default;
  SortedTable(const SortedTable& other) : chunks_(other.chunks_), size_(other.size_) {
    for (Chunk& chunk : chunks_) chunk.owned = false;
  }
  SortedTable& operator=(const SortedTable&) = delete;

  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  [[nodiscard]] bool empty() const noexcept { return size_ == 0; }
  // The table must not be empty.
  [[nodiscard]] const Row& front() const noexcept { return *chunks_.front().rows->front(); }

  [[nodiscard]] const Row* Find(std::string_view name) const noexcept {
    if (empty()) return nullptr;
    const Rows& rows = *chunks_[FindChunk(name)].rows;
    const auto at = FindPosition(rows, name);
    return at != rows.end() && (*at)->name == name ? at->get() : nullptr;
  }

  // Calls `visit` for the rows whose names follow `after`, in order, until it returns false.
  template <typename Visit>
  void VisitAfter(std::string_view after, const Visit& visit) const {
    if (empty()) return;
    for (std::size_t index = FindChunk(after); index < chunks_.size(); ++index) {
      const Rows& rows = *chunks_[index].rows;
      for (auto at = FindPosition(rows, after); at != rows.end(); ++at) {
        if ((*at)->name != after && !visit(**at)) return;
      }
    }
  }

  // Adds the row, or replaces the one with the same name.
  void Put(Row value) {
    auto row = std::make_shared<const Row>(std::move(value));
    if (empty()) {
      chunks_.push_back({std::make_shared<Rows>(Rows{std::move(row)}), true});
      size_ = 1;
      return;
    }
    const std::size_t index = FindChunk(row->name);
    Rows& rows = OwnChunk(index);
    const auto at = FindPosition(rows, row->name);
    if (at != rows.end() && (*at)->name == row->name) {
      *at = std::move(row);
      return;
    }
    rows.insert(at, std::move(row));
    ++size_;
    if (rows.size() < kChunkRows) return;
    auto upper = std::make_shared<Rows>(rows.begin() + kChunkRows / 2, rows.end());
    rows.resize(kChunkRows / 2);
    chunks_.insert(GetChunkPosition(index + 1), Chunk{std::move(upper), true});
  }

  void Erase(std::string_view name) {
    if (Find(name) == nullptr) return;
    const std::size_t index = FindChunk(name);
    Rows& rows = OwnChunk(index);
    rows.erase(FindPosition(rows, name));
    --size_;
    if (rows.empty()) {
      chunks_.erase(GetChunkPosition(index));
    } else if (!MaybeMergeWithNext(index) && index > 0) {
      MaybeMergeWithNext(index - 1);
    }
  }

 private:
  static constexpr std::size_t kChunkRows = 256;

  using Rows = std::vector<std::shared_ptr<const Row>>;
  struct Chunk {
    std::shared_ptr<Rows> rows;  // never empty
    bool owned = false;          // created by this table, so it may be changed in place
  };

  template <typename SomeRows>
  [[nodiscard]] static auto FindPosition(SomeRows& rows, std::string_view name) noexcept {
    return std::partition_point(rows.begin(), rows.end(),
                                [name](const auto& row) { return row->name < name; });
  }

  // Returns the chunk that holds `name`, or would hold it.
  [[nodiscard]] std::size_t FindChunk(std::string_view name) const noexcept {
    const auto at = std::partition_point(
        chunks_.begin(), chunks_.end() - 1,
        [name](const Chunk& chunk) { return chunk.rows->back()->name < name; });
    return static_cast<std::size_t>(at - chunks_.begin());
  }

  [[nodiscard]] auto GetChunkPosition(std::size_t index) {
    return chunks_.begin() + static_cast<std::ptrdiff_t>(index);
  }

  Rows& OwnChunk(std::size_t index) {
    Chunk& chunk = chunks_[index];
    if (!chunk.owned) chunk = {std::make_shared<Rows>(*chunk.rows), true};
    return *chunk.rows;
  }

  // Keeps deletions from leaving many small chunks, each of which a copy would pay for.
  bool MaybeMergeWithNext(std::size_t index) {
    if (index + 1 == chunks_.size()) return false;
    const Rows& next = *chunks_[index + 1].rows;
    if (chunks_[index].rows->size() + next.size() > kChunkRows / 2) return false;
    Rows& rows = OwnChunk(index);
    rows.insert(rows.end(), next.begin(), next.end());
    chunks_.erase(GetChunkPosition(index + 1));
    return true;
  }

  std::vector<Chunk> chunks_;
  std::size_t size_ = 0;
};

}  // namespace tern::auth
