#include "cluster/wire/raft_message.h"

#include <cstring>
#include <memory>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/little_endian.h"
#include "storage/journal/record.h"

namespace tern::wire {
namespace {

constexpr std::uint8_t kFormat = 1;
constexpr std::size_t kFixedBytes = kEmptyMessageBytes;

constexpr std::uint8_t kRefused = 1;
constexpr std::uint8_t kTransfer = 2;
constexpr std::uint8_t kQuiet = 4;
constexpr std::uint8_t kSnapshot = 8;
constexpr std::uint8_t kKnownFlags = kRefused | kTransfer | kQuiet | kSnapshot;

constexpr std::size_t Padded(std::size_t size) {
  return (size + 7) / 8 * 8;
}

std::uint8_t Flags(const raft::Message& message) {
  std::uint8_t flags = 0;
  if (message.refused) flags |= kRefused;
  if (message.transfer) flags |= kTransfer;
  if (message.quiet) flags |= kQuiet;
  if (message.snapshot) flags |= kSnapshot;
  return flags;
}

std::uint8_t* PutFixed(std::uint8_t* out, const raft::Message& message,
                       std::size_t membership_bytes) {
  TERN_CHECK(message.group.raw() <= UINT32_MAX, "a group's number fits a record");
  *out++ = kFormat;
  *out++ = static_cast<std::uint8_t>(message.type);
  out = PutLittle(out, message.version);
  *out++ = Flags(message);
  *out++ = 0;
  out = PutLittle(out, static_cast<std::uint16_t>(membership_bytes));
  out = PutLittle(out, static_cast<std::uint32_t>(message.group.raw()));
  out = PutLittle(out, static_cast<std::uint32_t>(message.entries.size()));
  out = PutLittle(out, message.from.raw());
  out = PutLittle(out, message.to.raw());
  out = PutLittle(out, message.boot.number.raw());
  out = PutLittle(out, message.boot.nonce);
  out = PutLittle(out, message.term.raw());
  // A snapshot's place stands where votes and appends have theirs: no kind has both.
  out = PutLittle(out, message.snapshot ? message.snapshot->index.raw() : message.index.raw());
  out = PutLittle(out, message.snapshot ? message.snapshot->term.raw() : message.log_term.raw());
  out = PutLittle(out, message.commit.raw());
  out = PutLittle(out, message.hint.raw());
  return PutLittle(out, message.round.raw());
}

// The fixed part; `in` has kFixedBytes.
raft::Message GetFixed(const std::uint8_t* in) {
  raft::Message message;
  message.type = static_cast<raft::MessageType>(in[1]);
  message.version = GetLittle<std::uint16_t>(in + 2);
  const std::uint8_t flags = in[4];
  message.refused = (flags & kRefused) != 0;
  message.transfer = (flags & kTransfer) != 0;
  message.quiet = (flags & kQuiet) != 0;
  message.group = raft::GroupId(GetLittle<std::uint32_t>(in + 8));
  message.from = raft::ReplicaId(GetLittle<std::uint64_t>(in + 16));
  message.to = raft::ReplicaId(GetLittle<std::uint64_t>(in + 24));
  message.boot.number = raft::BootNumber(GetLittle<std::uint64_t>(in + 32));
  message.boot.nonce = GetLittle<std::uint64_t>(in + 40);
  message.term = raft::Term(GetLittle<std::uint64_t>(in + 48));
  message.index = raft::LogIndex(GetLittle<std::uint64_t>(in + 56));
  message.log_term = raft::Term(GetLittle<std::uint64_t>(in + 64));
  message.commit = raft::LogIndex(GetLittle<std::uint64_t>(in + 72));
  message.hint = raft::LogIndex(GetLittle<std::uint64_t>(in + 80));
  message.round = raft::Round(GetLittle<std::uint64_t>(in + 88));
  return message;
}

// False if the bytes are no entries of that group, as many as there should be.
bool GetEntries(const SharedBytes& bytes, std::size_t at, std::size_t count,
                raft::Message& message) {
  const std::span<const std::uint8_t> all = bytes.bytes();
  std::span<const std::uint8_t> rest = all.subspan(at);
  if (count > rest.size() / journal::kRecordHeaderBytes) return false;
  message.entries.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    const std::optional<journal::RecordView> record = journal::TakeRecord(rest);
    if (!record || record->kind != static_cast<std::uint8_t>(journal::RecordKind::kEntry) ||
        record->version != journal::kRecordVersion || record->detail > UINT8_MAX ||
        record->group.raw() != message.group.raw()) {
      return false;
    }
    raft::Entry entry;
    entry.term = raft::Term(record->term);
    entry.index = raft::LogIndex(record->index);
    entry.kind = static_cast<raft::EntryKind>(record->detail);
    if (!record->payload.empty()) {
      entry.data = bytes.Slice(static_cast<std::size_t>(record->payload.data() - all.data()),
                               record->payload.size());
    }
    message.entries.push_back(std::move(entry));
  }
  return rest.empty();
}

}  // namespace

SharedBytes EncodeMessage(const raft::Message& message) {
  SharedBytes membership;
  if (message.snapshot) membership = raft::EncodeMembership(message.snapshot->membership);
  journal::RecordBuffer records;
  std::size_t record_bytes = 0;
  for (const raft::Entry& entry : message.entries)
    record_bytes += journal::kRecordHeaderBytes + Padded(entry.data.size());
  records.Reserve(message.entries.size(), record_bytes);
  for (const raft::Entry& entry : message.entries) {
    records.AddEntry(journal::GroupId(static_cast<std::uint32_t>(message.group.raw())),
                     {journal::Term(entry.term.raw()), journal::Index(entry.index.raw()),
                      static_cast<std::uint8_t>(entry.kind), entry.data});
  }
  const std::size_t entries_at = kFixedBytes + Padded(membership.size());
  const std::size_t size = entries_at + records.bytes().size();
  auto buffer = std::make_unique_for_overwrite<std::uint8_t[]>(size);
  std::memset(buffer.get(), 0, entries_at);
  std::uint8_t* out = PutFixed(buffer.get(), message, membership.size());
  const auto copy = [](std::uint8_t* to, std::span<const std::uint8_t> from) {
    if (!from.empty()) std::memcpy(to, from.data(), from.size());
  };
  copy(out, membership.bytes());
  copy(buffer.get() + entries_at, records.bytes());
  return SharedBytes::Adopt(std::move(buffer), size);
}

raft::GroupId PeekGroup(const SharedBytes& bytes) {
  if (bytes.size() < kFixedBytes) return {};
  return raft::GroupId(GetLittle<std::uint32_t>(bytes.bytes().data() + 8));
}

std::optional<raft::Message> DecodeMessage(const SharedBytes& bytes) {
  const std::span<const std::uint8_t> in = bytes.bytes();
  if (in.size() < kFixedBytes || in[0] != kFormat) return std::nullopt;
  if ((in[4] & ~kKnownFlags) != 0 || in[5] != 0) return std::nullopt;
  raft::Message message = GetFixed(in.data());
  const std::size_t membership_bytes = GetLittle<std::uint16_t>(in.data() + 6);
  const std::size_t entries_at = kFixedBytes + Padded(membership_bytes);
  if (entries_at > in.size()) return std::nullopt;
  for (std::size_t i = kFixedBytes + membership_bytes; i < entries_at; ++i) {
    if (in[i] != 0) return std::nullopt;
  }
  const bool has_snapshot = (in[4] & kSnapshot) != 0;
  if (has_snapshot) {
    auto membership = raft::DecodeMembership(in.subspan(kFixedBytes, membership_bytes));
    if (!membership) return std::nullopt;
    message.snapshot = std::make_shared<const raft::SnapshotMeta>(
        raft::SnapshotMeta{message.index, message.log_term, *std::move(membership)});
    message.index = raft::LogIndex(0);
    message.log_term = raft::Term(0);
  } else if (membership_bytes != 0) {
    return std::nullopt;
  }
  if (!GetEntries(bytes, entries_at, GetLittle<std::uint32_t>(in.data() + 12), message)) {
    return std::nullopt;
  }
  if (!raft::IsWellFormed(message)) return std::nullopt;
  return message;
}

}  // namespace tern::wire
