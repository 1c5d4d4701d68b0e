// Numbers a shard's retained writes, and remembers the number of each write that may be repeated:
// the live copies of a repeat must carry the version of the original (G7).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string_view>

#include "broker/store/state/entry.h"
#include "storage/base/status.h"
#include "storage/table/engine.h"

namespace tern::replica {

class RetainedSequence {
 public:
  // In Table::kShard.
  static constexpr std::string_view kRowKey = "s";

  // Returns the number of a write that takes effect.
  std::uint64_t Assign(const Source& source);
  // The number that an earlier write of this source was given; 0 if it is not known.
  [[nodiscard]] std::uint64_t Find(const Source& source) const;
  void ForgetSource(SourceId source) { repeatable_.erase(source); }
  void ForgetSources() { repeatable_.clear(); }

  [[nodiscard]] std::uint64_t last() const { return last_; }

  // Writes no row before the first Assign(), so older formats stay as they are.
  void WriteCheckpoint(table::Batch& batch) const;
  Status LoadRow(std::string_view value);

 private:
  struct Write {
    std::uint64_t number;  // in its source
    std::uint64_t sequence;
  };

  std::uint64_t last_ = 0;
  // By rising number. Bounded by what each source has unanswered.
  std::map<SourceId, std::deque<Write>> repeatable_;
};

}  // namespace tern::replica
