// Where new segments come from and old ones go to.
//
// Making one takes as long as writing all of it, so it is done ahead on a thread of its own
// (background_supply.h); tests do it when asked (InlineSupply). SegmentMaker is the work itself.
#pragma once

#include <cstdint>
#include <random>
#include <set>
#include <vector>

#include "storage/disk/files.h"
#include "storage/journal/segment.h"

namespace tern::journal {

class SegmentSupply {
 public:
  virtual ~SegmentSupply() = default;
  // Segment `number`, synced, with a new salt and no frame. Numbers come one after the other. May
  // wait. kFull: there is no room now; ask again later. Any other error is there to stay.
  // It has the usual size, or `min_bytes` if that is more.
  virtual Status Take(SegmentNumber number, std::uint64_t min_bytes, Segment& segment) = 0;
  // `number` is not needed any more, nor any before it.
  virtual void Recycle(SegmentNumber number) = 0;
};

class SegmentMaker {
 public:
  // Spares that are kept in any case.
  static constexpr std::size_t kSparesMin = 2;

  // `spares` are those that are there. `salt_seed` 0 draws salts from the system; any other is for
  // tests that must repeat. `spare_bytes_max` is Options::spare_bytes_max.
  SegmentMaker(disk::Files& files, const Identity& identity, std::uint64_t segment_bytes,
               std::vector<std::uint64_t> spares, std::uint64_t salt_seed,
               std::uint64_t spare_bytes_max = 0);

  // Atomically replaces an unused segment of that number. The first one after a restart is small if
  // the disk has no room for the usual size, because the node cannot start without it.
  Status Make(SegmentNumber number, Segment& segment, std::uint64_t min_bytes = 0);
  Status Recycle(SegmentNumber number);
  // True if Make() would take a spare and not the time to write one.
  [[nodiscard]] bool HasSpare() const { return !spares_.empty(); }

 private:
  Status OpenSpare(std::uint64_t segment_bytes, std::string& name,
                   std::unique_ptr<disk::File>& file);
  Status MakeFile(std::uint64_t bytes, const std::string& name, std::unique_ptr<disk::File>& file);
  static Status Fill(disk::File& file, std::uint64_t bytes);
  std::uint64_t DrawSalt();
  [[nodiscard]] std::size_t SparesMax();

  disk::Files& files_;
  Identity identity_;
  std::uint64_t segment_bytes_;
  std::uint64_t spare_bytes_max_;
  std::vector<std::uint64_t> spares_;
  std::set<SegmentNumber> odd_segments_;  // larger or smaller than usual, so of no use as spares
  bool has_made_segment_ = false;
  std::uint64_t next_spare_ = 1;
  std::uint64_t salt_seed_;
  std::mt19937_64 test_salts_;
};

class InlineSupply : public SegmentSupply {
 public:
  explicit InlineSupply(SegmentMaker maker) : maker_(std::move(maker)) {}
  Status Take(SegmentNumber number, std::uint64_t min_bytes, Segment& segment) override {
    return maker_.Make(number, segment, min_bytes);
  }
  void Recycle(SegmentNumber number) override { recycled_ = maker_.Recycle(number); }
  // The result of the last Recycle().
  [[nodiscard]] const Status& recycled() const { return recycled_; }

 private:
  SegmentMaker maker_;
  Status recycled_;
};

}  // namespace tern::journal
