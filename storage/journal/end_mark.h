// The file JOURNAL_END: how far the journal is known to be durable. A journal that has lost its
// newest part is valid in itself, so only a file outside it can tell. See FORMAT.md.
//
// The mark names only frames that were synced before it was written. Whichever version of it
// survives a crash is therefore true, and an unreadable one counts as none.
//
// Home thread: the journal's, or that of a test.
#pragma once

#include <chrono>
#include <memory>

#include "storage/base/status.h"
#include "storage/disk/files.h"
#include "storage/journal/segment.h"
#include "storage/journal/types.h"

namespace tern::journal {

inline constexpr char kEndMarkName[] = "JOURNAL_END";

// Frame 0: nothing is known.
struct DurableEnd {
  SegmentNumber segment;
  FrameNumber frame;
};

class EndMark {
 public:
  // A forced new cluster keeps the directory's ID but starts a new journal, so both IDs are needed.
  struct Owner {
    Identity directory{};
    Identity cluster{};
  };

  // Within one segment, the file is written at most once per `interval`.
  EndMark(disk::Files& files, const Owner& owner, std::chrono::milliseconds interval)
      : files_(files), owner_(owner), interval_(interval) {}

  // Leaves `end` as it is if the file is missing, torn or another owner's.
  Status Read(DurableEnd& end) const;

  // `end` must be durable. Syncs the file only for a new segment, or if `is_final`.
  Status Advance(const DurableEnd& end, bool is_final);

 private:
  Status OpenOrCreate();

  disk::Files& files_;
  const Owner owner_;
  const std::chrono::milliseconds interval_;
  std::unique_ptr<disk::File> file_;
  SegmentNumber synced_segment_;
  std::chrono::steady_clock::time_point next_write_;
};

}  // namespace tern::journal
