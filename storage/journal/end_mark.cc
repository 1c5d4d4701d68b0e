#include "storage/journal/end_mark.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string>

#include "storage/base/crc32c.h"
#include "storage/base/little_endian.h"
#include "storage/disk/whole_file.h"

namespace tern::journal {
namespace {

constexpr std::array<std::uint8_t, 8> kEndMarkMagic = {'T', 'E', 'R', 'N', 'E', 'N', 'D', '1'};
constexpr std::size_t kEndMarkSegmentOffset = 40;
constexpr std::size_t kEndMarkChecksumOffset = 56;
using EndMarkBytes = std::array<std::uint8_t, kEndMarkChecksumOffset + 4>;

EndMarkBytes EncodeEndMark(const EndMark::Owner& owner, const DurableEnd& end) {
  EndMarkBytes bytes{};
  std::uint8_t* out = std::ranges::copy(kEndMarkMagic, bytes.data()).out;
  out = std::ranges::copy(owner.directory, out).out;
  out = std::ranges::copy(owner.cluster, out).out;
  out = PutLittle(out, end.segment.raw());
  out = PutLittle(out, end.frame.raw());
  PutLittle(out, Crc32c({bytes.data(), kEndMarkChecksumOffset}));
  return bytes;
}

}  // namespace

Status EndMark::Read(DurableEnd& end) const {
  EndMarkBytes bytes{};
  std::string text;
  Status status = disk::ReadWhole(files_, kEndMarkName, bytes.size(), text);
  if (status.kind() == Status::Kind::kNotFound) return {};
  if (!status.ok()) return status;
  std::ranges::copy(text, bytes.begin());
  const std::uint8_t* const numbers = bytes.data() + kEndMarkSegmentOffset;
  const DurableEnd found{SegmentNumber(GetLittle<std::uint64_t>(numbers)),
                         FrameNumber(GetLittle<std::uint64_t>(numbers + 8))};
  if (bytes == EncodeEndMark(owner_, found)) end = found;
  return {};
}

Status EndMark::Advance(const DurableEnd& end, bool is_final) {
  const bool must_sync = is_final || end.segment != synced_segment_;
  const auto now = std::chrono::steady_clock::now();
  if (!must_sync && now < next_write_) return {};
  next_write_ = now + interval_;
  Status status = file_ ? Status() : OpenOrCreate();
  // In place, so that it needs no free space and its sync writes no metadata.
  const EndMarkBytes bytes = EncodeEndMark(owner_, end);
  const std::span<const std::uint8_t> parts[] = {bytes};
  if (status.ok()) status = file_->WriteAt(0, parts);
  if (status.ok() && must_sync) status = file_->Sync();
  if (status.ok()) synced_segment_ = end.segment;
  return status;
}

Status EndMark::OpenOrCreate() {
  Status status = files_.Open(kEndMarkName, disk::OpenMode::kWrite, file_);
  if (status.kind() == Status::Kind::kNotFound) {
    status = files_.Open(kEndMarkName, disk::OpenMode::kMake, file_);
  }
  return status.ok() ? files_.SyncFolder("") : status;
}

}  // namespace tern::journal
