#include "storage/journal/writer.h"

#include <algorithm>

#include "storage/base/check.h"

namespace tern::journal {
namespace {

constexpr std::uint64_t kFirstFrameBytesMax = 4ULL << 20U;

}  // namespace

Writer::Writer(SegmentSupply& supply, const Recovery& recovery, std::uint64_t frame_bytes_max,
               EndMark* end_mark)
    : supply_(supply),
      end_mark_(end_mark),
      frame_bytes_max_(frame_bytes_max),
      uses_(recovery.uses),
      next_segment_(recovery.next_segment),
      next_frame_(recovery.next_frame),
      synced_(FrameNumber(recovery.next_frame.raw() - 1)) {
  for (const auto& [group, recovered] : recovery.groups) groups_[group] = recovered.state;
}

// Leaves room for the frame that every segment begins with, however many groups there are in
// reason.
std::uint64_t Writer::SubmissionBytesMax(std::uint64_t segment_bytes) {
  return segment_bytes - std::min<std::uint64_t>(segment_bytes / 2, kFirstFrameBytesMax) -
         kSegmentHeaderBytes - kFrameHeaderBytes;
}

Status Writer::Start(const Boot& boot) {
  boot_ = boot;
  if (Status status = BeginSegment(0); !status.ok()) return status;
  return Sync();
}

// A frame of a later segment vouches for all of the earlier one, so that one is synced first.
Status Writer::BeginSegment(std::uint64_t frame_bytes) {
  if (!AllSynced()) {
    if (Status status = Sync(); !status.ok()) return status;
  }
  RecordBuffer records;
  records.AddBoot(boot_);
  for (const auto& [group, state] : groups_) records.AddGroupState(group, state);
  const std::uint64_t min_bytes =
      kSegmentHeaderBytes + kFrameHeaderBytes + records.bytes().size() + frame_bytes;
  Segment next;
  if (Status status = supply_.Take(next_segment_, min_bytes, next); !status.ok()) return status;
  segment_ = std::move(next);
  ++next_segment_;
  offset_ = kSegmentHeaderBytes;
  uses_.Begin(segment_.key.number, segment_.bytes);
  parts_.assign({{}, records.bytes()});
  return WriteFrame(records.bytes().size(), static_cast<std::uint32_t>(records.checksums().size()),
                    ExtendRecordsChecksum(0, records.checksums()));
}

Status Writer::Write(std::span<Submission* const> submissions, std::size_t& taken) {
  taken = 0;
  const std::uint64_t least = kFrameHeaderBytes + submissions.front()->records().bytes().size();
  if (offset_ + least > segment_.bytes) {
    if (Status status = BeginSegment(least); !status.ok()) return status;
    TERN_CHECK(offset_ + least <= segment_.bytes, "a submission fits into an empty segment");
  }
  const std::uint64_t room = segment_.bytes - offset_ - kFrameHeaderBytes;
  std::uint64_t bytes = 0;
  std::uint32_t records = 0;
  std::uint32_t checksum = 0;
  parts_.assign(1, {});
  for (const Submission* submission : submissions) {
    const RecordBuffer& buffer = submission->records();
    const std::uint64_t more = bytes + buffer.bytes().size();
    if (more > room || (taken > 0 && more > frame_bytes_max_)) break;
    bytes = more;
    records += static_cast<std::uint32_t>(buffer.checksums().size());
    checksum = ExtendRecordsChecksum(checksum, buffer.checksums());
    parts_.push_back(buffer.bytes());
    ++taken;
  }
  if (Status status = WriteFrame(bytes, records, checksum); !status.ok()) return status;
  for (const Submission* submission : submissions.first(taken)) {
    for (const GroupChange& change : submission->changes()) ApplyChange(change, groups_, uses_);
  }
  return {};
}

Status Writer::WriteFrame(std::uint64_t bytes, std::uint32_t records,
                          std::uint32_t records_checksum) {
  const std::uint64_t all = kFrameHeaderBytes + bytes;
  TERN_CHECK(offset_ + all <= segment_.bytes && all <= UINT32_MAX, "a frame fits its segment");
  const auto header = EncodeFrameHeader(segment_.key, {static_cast<std::uint32_t>(all), records,
                                                       next_frame_, synced_, records_checksum});
  parts_.front() = header;
  const Status status = segment_.file->WriteAt(offset_, parts_);
  if (!status.ok()) {
    // Room in a segment is there since it was made, so this is no full disk to wait for.
    return {status.kind() == Status::Kind::kFull ? Status::Kind::kIo : status.kind(),
            status.sentence()};
  }
  offset_ += all;
  bytes_written_ += all;
  ++next_frame_;
  return {};
}

Status Writer::SyncAndMark(bool is_final) {
  if (Status status = segment_.file->Sync(); !status.ok()) {
    return {Status::Kind::kIo, status.sentence()};
  }
  synced_ = FrameNumber(next_frame_.raw() - 1);
  if (end_mark_ == nullptr) return {};
  return end_mark_->Advance({segment_.key.number, synced_}, is_final);
}

Status Writer::Seal() {
  if (!AllSynced()) {
    if (Status status = Sync(); !status.ok()) return status;
  }
  if (offset_ + kFrameHeaderBytes > segment_.bytes) return SyncAndMark(true);
  parts_.assign(1, {});
  if (Status status = WriteFrame(0, 0, 0); !status.ok()) return status;
  return SyncAndMark(true);
}

void Writer::ReleaseUnused() {
  TERN_CHECK(AllSynced(), "segments go when the reason for it is durable");
  for (const SegmentNumber number : uses_.TakeUnused(groups_)) supply_.Recycle(number);
}

}  // namespace tern::journal
