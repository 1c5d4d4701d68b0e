#include "storage/journal/record.h"

#include <algorithm>
#include <cstring>

#include "storage/base/check.h"
#include "storage/base/crc32c.h"
#include "storage/base/little_endian.h"

namespace tern::journal {
namespace {

constexpr std::size_t kPeerBootBytes = 24;
constexpr std::size_t kGroupStateFixedBytes = 48;

std::uint8_t* PutBoots(std::uint8_t* out, std::span<const PeerBoot> boots) {
  for (const PeerBoot& peer : boots) {
    out = PutLittle(out, peer.replica.raw());
    out = PutLittle(out, peer.boot.number);
    out = PutLittle(out, peer.boot.nonce);
  }
  return out;
}

std::vector<PeerBoot> GetBoots(std::span<const std::uint8_t> bytes) {
  std::vector<PeerBoot> boots;
  for (std::size_t at = 0; at < bytes.size(); at += kPeerBootBytes) {
    const std::uint8_t* in = bytes.data() + at;
    boots.push_back({ReplicaId(GetLittle<std::uint64_t>(in)),
                     {GetLittle<std::uint64_t>(in + 8), GetLittle<std::uint64_t>(in + 16)}});
  }
  return boots;
}

std::uint8_t* PutBytes(std::uint8_t* out, std::span<const std::uint8_t> bytes) {
  return std::copy(bytes.begin(), bytes.end(), out);
}

}  // namespace

void MergeBoots(std::vector<PeerBoot>& known, const std::vector<PeerBoot>& news) {
  for (const PeerBoot& peer : news) {
    const auto old = std::find_if(known.begin(), known.end(), [&](const PeerBoot& other) {
      return other.replica == peer.replica;
    });
    if (old != known.end()) {
      *old = peer;
    } else {
      known.push_back(peer);
    }
  }
}

std::uint8_t* RecordBuffer::Open(const Header& header, std::size_t payload_bytes) {
  TERN_CHECK(payload_bytes <= UINT32_MAX / 2, "a record's size fits its field");
  open_at_ = bytes_.size();
  open_bytes_ = kRecordHeaderBytes + payload_bytes;
  bytes_.resize(open_at_ + RecordBytes(payload_bytes));
  std::uint8_t* out = bytes_.data() + open_at_ + 4;
  out = PutLittle(out, static_cast<std::uint32_t>(open_bytes_));
  *out++ = static_cast<std::uint8_t>(header.kind);
  *out++ = kRecordVersion;
  out = PutLittle(out, header.detail);
  out = PutLittle(out, header.group.raw());
  out = PutLittle(out, header.term);
  return PutLittle(out, header.index);
}

void RecordBuffer::Close() {
  std::uint8_t* const record = bytes_.data() + open_at_;
  const std::uint32_t checksum = Crc32c({record + 4, open_bytes_ - 4});
  PutLittle(record, checksum);
  checksums_.push_back(checksum);
}

void RecordBuffer::AddEntry(GroupId group, const Entry& entry) {
  const auto data = entry.data.bytes();
  std::uint8_t* const out = Open(
      {RecordKind::kEntry, entry.kind, group, entry.term.raw(), entry.index.raw()}, data.size());
  if (!data.empty()) std::memcpy(out, data.data(), data.size());
  Close();
}

void RecordBuffer::AddHardState(GroupId group, const HardState& hard) {
  PutLittle(Open({RecordKind::kHardState, 0, group, hard.term.raw(), hard.commit.raw()}, 8),
            hard.vote.raw());
  Close();
}

void RecordBuffer::AddRestored(GroupId group, const SnapshotMark& mark) {
  PutBytes(
      Open({RecordKind::kRestored, 0, group, mark.term.raw(), mark.index.raw()}, mark.meta.size()),
      mark.meta);
  Close();
}

void RecordBuffer::AddCheckpoint(GroupId group, const SnapshotMark& mark, Index through,
                                 Term through_term) {
  std::uint8_t* out = Open({RecordKind::kCheckpoint, 0, group, mark.term.raw(), mark.index.raw()},
                           16 + mark.meta.size());
  out = PutLittle(out, through.raw());
  out = PutLittle(out, through_term.raw());
  PutBytes(out, mark.meta);
  Close();
}

void RecordBuffer::AddPeerBoots(GroupId group, std::span<const PeerBoot> boots) {
  PutBoots(Open({RecordKind::kPeerBoots, 0, group}, boots.size() * kPeerBootBytes), boots);
  Close();
}

void RecordBuffer::AddGroupRemoved(GroupId group) {
  Open({RecordKind::kGroupRemoved, 0, group}, 0);
  Close();
}

void RecordBuffer::AddBoot(const Boot& boot) {
  PutLittle(Open({RecordKind::kBoot, 0, GroupId(0), 0, boot.number}, 8), boot.nonce);
  Close();
}

void RecordBuffer::AddGroupState(GroupId group, const GroupState& state) {
  const std::size_t payload =
      kGroupStateFixedBytes + state.snapshot.meta.size() + state.boots.size() * kPeerBootBytes;
  std::uint8_t* out = Open(
      {RecordKind::kGroupState, 0, group, state.hard.term.raw(), state.hard.commit.raw()}, payload);
  out = PutLittle(out, state.hard.vote.raw());
  out = PutLittle(out, state.snapshot.index.raw());
  out = PutLittle(out, state.snapshot.term.raw());
  out = PutLittle(out, state.through.raw());
  out = PutLittle(out, state.through_term.raw());
  out = PutLittle(out, static_cast<std::uint32_t>(state.snapshot.meta.size()));
  out = PutLittle(out, static_cast<std::uint32_t>(state.boots.size()));
  out = PutBytes(out, state.snapshot.meta);
  PutBoots(out, state.boots);
  Close();
}

void RecordBuffer::Clear() {
  bytes_.clear();
  checksums_.clear();
}

std::optional<RecordView> TakeRecord(std::span<const std::uint8_t>& rest) {
  if (rest.size() < kRecordHeaderBytes) return std::nullopt;
  const std::uint8_t* const in = rest.data();
  const std::size_t size = GetLittle<std::uint32_t>(in + 4);
  if (size < kRecordHeaderBytes || size > rest.size()) return std::nullopt;
  const std::size_t padded = RecordBytes(size - kRecordHeaderBytes);
  if (padded > rest.size()) return std::nullopt;
  RecordView record;
  record.checksum = GetLittle<std::uint32_t>(in);
  if (Crc32c(rest.subspan(4, size - 4)) != record.checksum) return std::nullopt;
  for (std::size_t i = size; i < padded; ++i) {
    if (in[i] != 0) return std::nullopt;
  }
  record.kind = in[8];
  record.version = in[9];
  record.detail = GetLittle<std::uint16_t>(in + 10);
  record.group = GroupId(GetLittle<std::uint32_t>(in + 12));
  record.term = GetLittle<std::uint64_t>(in + 16);
  record.index = GetLittle<std::uint64_t>(in + 24);
  record.payload = rest.subspan(kRecordHeaderBytes, size - kRecordHeaderBytes);
  rest = rest.subspan(padded);
  return record;
}

std::optional<HardState> DecodeHardState(const RecordView& record) {
  if (record.payload.size() != 8) return std::nullopt;
  return HardState{Term(record.term), ReplicaId(GetLittle<std::uint64_t>(record.payload.data())),
                   Index(record.index)};
}

std::optional<Checkpoint> DecodeCheckpoint(const RecordView& record) {
  if (record.payload.size() < 16) return std::nullopt;
  const std::uint8_t* const in = record.payload.data();
  const auto meta = record.payload.subspan(16);
  return Checkpoint{{Index(record.index), Term(record.term), {meta.begin(), meta.end()}},
                    Index(GetLittle<std::uint64_t>(in)),
                    Term(GetLittle<std::uint64_t>(in + 8))};
}

std::optional<std::vector<PeerBoot>> DecodePeerBoots(const RecordView& record) {
  if (record.payload.size() % kPeerBootBytes != 0) return std::nullopt;
  return GetBoots(record.payload);
}

std::optional<Boot> DecodeBoot(const RecordView& record) {
  if (record.payload.size() != 8) return std::nullopt;
  return Boot{record.index, GetLittle<std::uint64_t>(record.payload.data())};
}

std::optional<GroupState> DecodeGroupState(const RecordView& record) {
  if (record.payload.size() < kGroupStateFixedBytes) return std::nullopt;
  const std::uint8_t* const in = record.payload.data();
  const std::uint64_t meta_bytes = GetLittle<std::uint32_t>(in + 40);
  const std::uint64_t boots = GetLittle<std::uint32_t>(in + 44);
  if (record.payload.size() != kGroupStateFixedBytes + meta_bytes + boots * kPeerBootBytes) {
    return std::nullopt;
  }
  GroupState state;
  state.hard = {Term(record.term), ReplicaId(GetLittle<std::uint64_t>(in)), Index(record.index)};
  state.snapshot.index = Index(GetLittle<std::uint64_t>(in + 8));
  state.snapshot.term = Term(GetLittle<std::uint64_t>(in + 16));
  state.through = Index(GetLittle<std::uint64_t>(in + 24));
  state.through_term = Term(GetLittle<std::uint64_t>(in + 32));
  const auto meta = record.payload.subspan(kGroupStateFixedBytes, meta_bytes);
  state.snapshot.meta.assign(meta.begin(), meta.end());
  state.boots = GetBoots(record.payload.subspan(kGroupStateFixedBytes + meta_bytes));
  return state;
}

}  // namespace tern::journal
