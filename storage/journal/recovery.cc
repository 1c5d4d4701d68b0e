#include "storage/journal/recovery.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "storage/base/damage.h"
#include "storage/base/little_endian.h"

namespace tern::journal {
namespace {

constexpr std::uint64_t kAlignment = 8;

class Reader {
 public:
  Reader(disk::Files& files, const Identity& identity, Recovery& recovery)
      : files_(files), identity_(identity), recovery_(recovery) {}

  Status Run(bool must_exist, const DurableEnd& known_end, bool read_only = false) {
    if (Status status = ListSegments(); !status.ok()) return status;
    if (Status status = ReadFrames(); !status.ok()) return status;
    if (Status status = JudgeEnd(); !status.ok()) return status;
    if (must_exist && !last_used_) {
      return Corrupt(SegmentNumber(1), kSegmentHeaderBytes, "the first frame is missing");
    }
    if (recovery_.next_frame <= known_end.frame) return DescribeLostEnd(known_end);
    if (Status status = replay_.Finish(); !status.ok()) {
      return {status.kind(),
              files_.Describe(kJournalFolder) + ": " + status.sentence() + kCorruptionAdvice};
    }
    if (!read_only) {
      if (Status status = SyncTail(); !status.ok()) return status;
      if (Status status = SpareUnused(); !status.ok()) return status;
    }
    recovery_.boot = replay_.boot();
    recovery_.uses = replay_.TakeUses();
    recovery_.groups = replay_.TakeGroups();
    return {};
  }

 private:
  struct Loaded {
    SegmentHeader header;
    std::vector<std::uint8_t> bytes;
  };

  Status Corrupt(SegmentNumber segment, std::uint64_t offset, const std::string& what) const {
    return {Status::Kind::kCorrupt, files_.Describe(SegmentName(segment)) + ": " + what +
                                        " at offset " + std::to_string(offset) + kCorruptionAdvice};
  }

  Status DescribeLostEnd(const DurableEnd& known_end) const {
    const bool exists = std::ranges::count(segments_, known_end.segment) != 0;
    return {Status::Kind::kCorrupt,
            files_.Describe(SegmentName(known_end.segment)) +
                (exists ? ": is an older copy, or its end is corrupted" : ": is missing") +
                ", so acknowledged writes are lost: the journal ends at frame " +
                std::to_string(recovery_.next_frame.raw() - 1) + ", but " + kEndMarkName +
                " says that frame " + std::to_string(known_end.frame.raw()) + " was synced" +
                kCorruptionAdvice};
  }

  Status ListSegments() {
    std::vector<std::string> names;
    if (Status status = files_.List(kJournalFolder, names); !status.ok()) return status;
    for (const std::string& name : names) {
      if (const auto number = ParseSegmentName(name)) segments_.push_back(*number);
      if (const auto spare = ParseSpareName(name)) recovery_.spares.push_back(*spare);
    }
    for (std::size_t i = 1; i < segments_.size(); ++i) {
      if (segments_[i] == segments_[i - 1].Next()) continue;
      return {Status::Kind::kCorrupt, files_.Describe(SegmentName(segments_[i - 1].Next())) +
                                          ": is missing" + kCorruptionAdvice};
    }
    return {};
  }

  Status Load(SegmentNumber number, Loaded& loaded) {
    const std::string name = SegmentName(number);
    std::unique_ptr<disk::File> file;
    if (Status status = files_.Open(name, disk::OpenMode::kRead, file); !status.ok()) return status;
    std::uint64_t size = 0;
    if (Status status = file->Size(size); !status.ok()) return status;
    loaded.bytes.resize(size);
    std::size_t got = 0;
    if (Status status = file->ReadAt(0, loaded.bytes, got); !status.ok()) return status;
    loaded.bytes.resize(got);
    const std::string where = files_.Describe(name);
    if (Status status = DecodeSegmentHeader(loaded.bytes, where, loaded.header); !status.ok()) {
      if (status.kind() != Status::Kind::kCorrupt) return status;
      return {status.kind(), status.sentence() + kCorruptionAdvice};
    }
    if (loaded.header.identity != identity_) {
      return {Status::Kind::kNotOurs,
              where + ": belongs to another data directory; restore this node's own journal"};
    }
    if (loaded.header.key.number != number) return Corrupt(number, 16, "wrong segment number");
    if (got < kSegmentHeaderBytes || got != loaded.header.bytes) {
      return Corrupt(number, got, "wrong file size");
    }
    return {};
  }

  // Takes frames in order until there is no next one.
  Status ReadFrames() {
    for (const SegmentNumber number : segments_) {
      Loaded segment;
      if (Status status = Load(number, segment); !status.ok()) return status;
      bool any = false;
      if (Status status = ReadSegment(number, segment, any); !status.ok()) return status;
      if (!any) break;
    }
    return {};
  }

  Status ReadSegment(SegmentNumber number, const Loaded& segment, bool& any) {
    const std::span<const std::uint8_t> bytes(segment.bytes);
    std::uint64_t offset = kSegmentHeaderBytes;
    std::vector<std::pair<FrameNumber, std::uint64_t>> places;
    FrameNumber synced;
    while (const auto frame = ParseFrame(segment.header.key, bytes.subspan(offset))) {
      // The oldest segment says with which frame the journal begins.
      if (!last_used_) recovery_.next_frame = frame->header.number;
      if (frame->header.number != recovery_.next_frame) break;
      if (!any) replay_.BeginSegment(number, bytes.size());
      any = true;
      last_used_ = number;
      places.emplace_back(frame->header.number, offset);
      if (Status status = ReplayFrame(number, offset, *frame); !status.ok()) return status;
      synced = frame->header.synced;
      offset += frame->header.bytes;
      ++recovery_.next_frame;
    }
    if (any) {
      end_ = offset;
      const auto first = std::find_if(places.begin(), places.end(),
                                      [&](const auto& place) { return place.first > synced; });
      tail_ = first == places.end() ? offset : first->second;
    }
    return {};
  }

  Status ReplayFrame(SegmentNumber number, std::uint64_t offset, const FrameView& frame) {
    std::span<const std::uint8_t> rest = frame.records;
    while (const auto record = TakeRecord(rest)) {
      const Status status = replay_.Apply(*record);
      ++recovery_.records;
      if (status.ok()) continue;
      if (status.kind() == Status::Kind::kCorrupt)
        return Corrupt(number, offset, status.sentence());
      return {status.kind(), files_.Describe(SegmentName(number)) + ": " + status.sentence()};
    }
    ++recovery_.frames;
    recovery_.bytes += frame.header.bytes;
    return {};
  }

  // A torn tail or damage?
  Status JudgeEnd() {
    if (segments_.empty()) return {};
    if (!last_used_ && segments_.front() != SegmentNumber(1)) {
      return Corrupt(segments_.front(), kSegmentHeaderBytes, "the first frame is corrupted");
    }
    const SegmentNumber broken = last_used_.value_or(segments_.front());
    const std::uint64_t broken_at = last_used_ ? end_ : kSegmentHeaderBytes;
    for (const SegmentNumber number : segments_) {
      if (number < broken) continue;
      Loaded segment;
      if (Status status = Load(number, segment); !status.ok()) return status;
      const std::uint64_t from = number == broken ? broken_at : kSegmentHeaderBytes;
      if (VouchesForMore(segment, from)) {
        return Corrupt(broken, broken_at,
                       "frame " + std::to_string(recovery_.next_frame.raw()) +
                           ", which was already synced, is corrupted");
      }
      if (number == broken && WasBegun(segment, from)) {
        recovery_.torn_tail = true;
        recovery_.torn_where =
            files_.Describe(SegmentName(number)) + " at offset " + std::to_string(from);
      }
    }
    return {};
  }

  bool VouchesForMore(const Loaded& segment, std::uint64_t from) const {
    const std::span<const std::uint8_t> bytes(segment.bytes);
    for (std::uint64_t at = from; at + kFrameHeaderBytes <= bytes.size(); at += kAlignment) {
      if (bytes[at] != 'F') continue;
      const auto frame = ParseFrame(segment.header.key, bytes.subspan(at));
      if (frame && frame->header.number > recovery_.next_frame &&
          frame->header.synced >= recovery_.next_frame) {
        return true;
      }
    }
    return false;
  }

  // Whether a frame of this use of the file was begun there: for the log line only.
  static bool WasBegun(const Loaded& segment, std::uint64_t at) {
    if (at + kFrameHeaderBytes > segment.bytes.size()) return false;
    const std::uint8_t* const in = segment.bytes.data() + at;
    return in[0] == 'F' && GetLittle<std::uint64_t>(in + 16) == segment.header.key.number.raw();
  }

  Status SyncTail() {
    if (!last_used_) return {};
    std::unique_ptr<disk::File> file;
    const std::string name = SegmentName(*last_used_);
    if (Status status = files_.Open(name, disk::OpenMode::kWrite, file); !status.ok())
      return status;
    std::vector<std::uint8_t> bytes(end_ - tail_);
    std::size_t got = 0;
    if (Status status = file->ReadAt(tail_, bytes, got); !status.ok()) return status;
    const std::span<const std::uint8_t> parts[] = {bytes};
    if (Status status = file->WriteAt(tail_, parts); !status.ok()) return status;
    return file->Sync();
  }

  // Frames of a process that died may be in them, so their salt must not serve again.
  Status SpareUnused() {
    recovery_.next_segment = last_used_ ? last_used_->Next() : SegmentNumber(1);
    std::uint64_t spare = 1;
    for (const std::uint64_t known : recovery_.spares) spare = std::max(spare, known + 1);
    // From the end, so that a crash in between leaves no gap.
    for (auto it = segments_.rbegin(); it != segments_.rend() && *it >= recovery_.next_segment;
         ++it) {
      const std::string name = SpareName(spare);
      if (Status status = files_.Rename(SegmentName(*it), name); !status.ok()) return status;
      recovery_.spares.push_back(spare++);
    }
    return files_.SyncFolder(kJournalFolder);
  }

  disk::Files& files_;
  const Identity& identity_;
  Recovery& recovery_;
  Replay replay_;
  std::vector<SegmentNumber> segments_;     // ascending
  std::optional<SegmentNumber> last_used_;  // the last one with a frame
  std::uint64_t end_ = 0;                   // in it: where its frames end,
  std::uint64_t tail_ = 0;                  // and where those begin that may not be durable
};

}  // namespace

Status Recover(disk::Files& files, const Identity& identity, Recovery& recovery, bool must_exist,
               const DurableEnd& known_end) {
  if (Status status = files.MakeFolder(kJournalFolder); !status.ok()) return status;
  if (Status status = files.SyncFolder(""); !status.ok()) return status;
  return Reader(files, identity, recovery).Run(must_exist, known_end);
}

Status Inspect(disk::Files& files, const Identity& identity, Recovery& recovery) {
  return Reader(files, identity, recovery).Run(true, {}, true);
}

}  // namespace tern::journal
