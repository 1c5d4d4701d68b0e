#include <algorithm>
#include <string>
#include <utility>

#include "storage/base/check.h"
#include "storage/journal/segment_supply.h"

namespace tern::journal {
namespace {

// The page cache keeps each write as one folio, and a later write or sync visits all of its blocks.
constexpr std::size_t kZeroesAtOnce = 32 * 1024;
constexpr std::uint64_t kWriteBackBytes = 32 * kZeroesAtOnce;
constexpr std::uint64_t kSegmentBlockBytes = 4096;
constexpr std::uint64_t kSmallSegmentBytes = 1024 * 1024;

}  // namespace

SegmentMaker::SegmentMaker(disk::Files& files, const Identity& identity,
                           std::uint64_t segment_bytes, std::vector<std::uint64_t> spares,
                           std::uint64_t salt_seed, std::uint64_t spare_bytes_max)
    : files_(files),
      identity_(identity),
      segment_bytes_(segment_bytes),
      spare_bytes_max_(spare_bytes_max),
      spares_(std::move(spares)),
      salt_seed_(salt_seed),
      test_salts_(salt_seed) {
  for (const std::uint64_t spare : spares_) next_spare_ = std::max(next_spare_, spare + 1);
}

std::uint64_t SegmentMaker::DrawSalt() {
  if (salt_seed_ != 0) return test_salts_();
  std::random_device device;
  return (static_cast<std::uint64_t>(device()) << 32U) | device();
}

Status SegmentMaker::Make(SegmentNumber number, Segment& segment, std::uint64_t min_bytes) {
  const std::uint64_t blocks = (min_bytes + kSegmentBlockBytes - 1) / kSegmentBlockBytes;
  std::uint64_t size = std::max(segment_bytes_, blocks * kSegmentBlockBytes);
  std::string name;
  std::unique_ptr<disk::File> file;
  Status status = OpenSpare(size, name, file);
  const bool is_restart = !has_made_segment_ && number != SegmentNumber(1);
  if (status.kind() == Status::Kind::kFull && is_restart && size > kSmallSegmentBytes &&
      min_bytes <= kSmallSegmentBytes) {
    size = kSmallSegmentBytes;
    status = OpenSpare(size, name, file);
  }
  if (!status.ok()) return status;
  const SegmentHeader header{{number, DrawSalt()}, identity_, size};
  const auto bytes = EncodeSegmentHeader(header);
  const std::span<const std::uint8_t> parts[] = {bytes};
  status = file->WriteAt(0, parts);
  if (status.ok()) status = file->Sync();
  if (status.ok()) status = files_.Rename(name, SegmentName(number));
  if (status.ok()) status = files_.SyncFolder(kJournalFolder);
  if (!status.ok()) return status;
  has_made_segment_ = true;
  if (size != segment_bytes_) odd_segments_.insert(number);
  segment = Segment{header.key, size, std::move(file)};
  return {};
}

// A spare of the right size, or else a new file.
Status SegmentMaker::OpenSpare(std::uint64_t segment_bytes, std::string& name,
                               std::unique_ptr<disk::File>& file) {
  while (segment_bytes == segment_bytes_ && !spares_.empty()) {
    name = SpareName(spares_.back());
    spares_.pop_back();
    std::uint64_t bytes = 0;
    if (files_.Open(name, disk::OpenMode::kWrite, file).ok() && file->Size(bytes).ok() &&
        bytes == segment_bytes_) {
      return {};
    }
    file.reset();
    if (Status status = files_.Remove(name); !status.ok()) return status;
  }
  name = SpareName(next_spare_++);
  return MakeFile(segment_bytes, name, file);
}

Status SegmentMaker::MakeFile(std::uint64_t bytes, const std::string& name,
                              std::unique_ptr<disk::File>& file) {
  if (Status status = files_.Open(name, disk::OpenMode::kMake, file); !status.ok()) return status;
  Status status = Fill(*file, bytes);
  if (!status.ok()) {
    // Room that cannot be used is given back; the first error is the one to tell.
    file.reset();
    static_cast<void>(files_.Remove(name).ok());
  }
  return status;
}

// Written zeroes, not just reserved room: otherwise the file system would write its own records at
// each sync into a place that is used for the first time.
Status SegmentMaker::Fill(disk::File& file, std::uint64_t bytes) {
  if (Status status = file.Reserve(bytes); !status.ok()) return status;
  const std::vector<std::uint8_t> zeroes(std::min<std::uint64_t>(kZeroesAtOnce, bytes));
  for (std::uint64_t at = 0; at < bytes; at += zeroes.size()) {
    const std::span<const std::uint8_t> parts[] = {
        std::span(zeroes).first(std::min<std::uint64_t>(zeroes.size(), bytes - at))};
    if (Status status = file.WriteAt(at, parts); !status.ok()) return status;
    const std::uint64_t end = at + parts[0].size();
    if (end % kWriteBackBytes != 0) continue;
    Status status = file.WriteBack(end - kWriteBackBytes, kWriteBackBytes);
    if (!status.ok()) return status;
  }
  return file.Sync();
}

Status SegmentMaker::Recycle(SegmentNumber number) {
  const std::uint64_t spare = next_spare_++;
  Status status = files_.Rename(SegmentName(number), SpareName(spare));
  if (status.ok()) status = files_.SyncFolder(kJournalFolder);
  if (!status.ok()) return status;
  if (odd_segments_.erase(number) > 0) return files_.Remove(SpareName(spare));
  spares_.push_back(spare);
  for (const std::size_t kept = SparesMax(); spares_.size() > kept && status.ok();) {
    status = files_.Remove(SpareName(spares_.back()));
    spares_.pop_back();
  }
  return status;
}

// A file that has to be made is written twice, with zeroes and with records, so they are kept while
// the device has room for them.
std::size_t SegmentMaker::SparesMax() {
  std::uint64_t free_bytes = 0;
  if (!files_.FreeBytes(free_bytes).ok() || free_bytes < spare_bytes_max_) return kSparesMin;
  return std::max<std::size_t>(kSparesMin, spare_bytes_max_ / segment_bytes_);
}

}  // namespace tern::journal
