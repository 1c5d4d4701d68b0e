// Reads a journal back after its last process ended, in whatever way. The rules are in FORMAT.md.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "storage/disk/files.h"
#include "storage/journal/end_mark.h"
#include "storage/journal/replay.h"
#include "storage/journal/segment.h"
#include "storage/journal/segment_uses.h"
#include "storage/journal/types.h"

namespace tern::journal {

struct Recovery {
  Boot boot;  // of the last process; number 0: there was none
  std::map<GroupId, RecoveredGroup> groups;
  SegmentUses uses;
  FrameNumber next_frame{1};
  SegmentNumber next_segment{1};
  std::vector<std::uint64_t> spares;

  // What was found, for the log.
  std::uint64_t frames = 0;
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
  bool torn_tail = false;
  std::string torn_where;
};

// Reads everything and makes durable what it read: the tail is written and synced once more, and
// segments that hold no frame become spares. After an error nothing of this may have happened.
//
// kCorrupt, kNotSupported, kNotOurs: with a sentence that names the file, the offset and the way
// out; nothing is changed on the disk. With `must_exist`, a journal without a frame is kCorrupt,
// and so is always one that ends before `known_end`.
Status Recover(disk::Files& files, const Identity& identity, Recovery& recovery,
               bool must_exist = false, const DurableEnd& known_end = {});

// Reads a journal that must exist as Recover() does, but writes nothing. Its result cannot be
// appended to.
Status Inspect(disk::Files& files, const Identity& identity, Recovery& recovery);

}  // namespace tern::journal
