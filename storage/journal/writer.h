// The journal without its thread: frames into segments, in order, one file at a time.
//
//   Start  ->  { Write* Sync TakeUnused }*  ->  Seal
//
// What was written by Write() is durable after the next Sync() that succeeds. After an error other
// than kFull nothing more may be asked: what is on the disk is unknown, and the process must end.
// Home thread: the journal's, or that of a test.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "storage/base/status.h"
#include "storage/journal/recovery.h"
#include "storage/journal/segment_supply.h"
#include "storage/journal/segment_uses.h"
#include "storage/journal/submission.h"

namespace tern::journal {

class Writer {
 public:
  // Takes what it needs of `recovery`: the groups' states are copied, their entries are not.
  // `frame_bytes_max` bounds one write where more than one submission waits. `end_mark`, if
  // any, outlives the writer and follows its syncs.
  Writer(SegmentSupply& supply, const Recovery& recovery, std::uint64_t frame_bytes_max,
         EndMark* end_mark = nullptr);

  // Begins a segment with `boot` in it and syncs. kFull may be tried again.
  Status Start(const Boot& boot);

  // Writes a frame with as many of `submissions` as fit, at least one; `taken` says how many.
  // kFull: nothing was written, and the segment in use is full; try again later.
  Status Write(std::span<Submission* const> submissions, std::size_t& taken);
  Status Sync() { return SyncAndMark(false); }
  // An empty frame that vouches for all before it. For the orderly end.
  Status Seal();

  // Gives segments that nobody needs back to the supply. What was written must be synced.
  void ReleaseUnused();

  // The largest submission (its records' bytes) that fits a segment of `segment_bytes`.
  [[nodiscard]] static std::uint64_t SubmissionBytesMax(std::uint64_t segment_bytes);

  [[nodiscard]] bool AllSynced() const { return synced_.Next() == next_frame_; }
  [[nodiscard]] std::size_t Segments() const { return uses_.Count(); }
  [[nodiscard]] std::uint64_t DiskBytes() const { return uses_.Bytes(); }
  [[nodiscard]] std::uint64_t BytesWritten() const { return bytes_written_; }
  [[nodiscard]] const std::map<GroupId, GroupState>& groups() const { return groups_; }

 private:
  Status SyncAndMark(bool is_final);
  // The new segment has room for a further frame of `frame_bytes`.
  Status BeginSegment(std::uint64_t frame_bytes);
  // Writes parts_, whose first is room for the header.
  Status WriteFrame(std::uint64_t bytes, std::uint32_t records, std::uint32_t records_checksum);

  SegmentSupply& supply_;
  EndMark* end_mark_;
  std::uint64_t frame_bytes_max_;
  Boot boot_;
  std::map<GroupId, GroupState> groups_;  // as written
  SegmentUses uses_;
  Segment segment_;  // file is null before Start()
  SegmentNumber next_segment_;
  std::uint64_t offset_ = 0;
  FrameNumber next_frame_;
  FrameNumber synced_;
  std::uint64_t bytes_written_ = 0;
  std::vector<std::span<const std::uint8_t>> parts_;  // of the frame in the making
};

}  // namespace tern::journal
