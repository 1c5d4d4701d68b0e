// Records: what a group's worker writes, one after the other, and what recovery reads.
// The bytes are described in FORMAT.md.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "storage/journal/types.h"

namespace tern::journal {

enum class RecordKind : std::uint8_t {
  kEntry = 1,
  kHardState = 2,
  kRestored = 3,
  kCheckpoint = 4,
  kPeerBoots = 5,
  kGroupRemoved = 6,
  kBoot = 7,
  kGroupState = 8,
};

inline constexpr std::size_t kRecordHeaderBytes = 32;
inline constexpr std::uint8_t kRecordVersion = 1;

// What a record takes on disk when its payload has `payload_bytes`.
[[nodiscard]] constexpr std::size_t RecordBytes(std::size_t payload_bytes) {
  return (kRecordHeaderBytes + payload_bytes + 7) / 8 * 8;
}

// Records in the making: their bytes, and their checksums once more for the frame.
class RecordBuffer {
 public:
  void AddEntry(GroupId group, const Entry& entry);
  void AddHardState(GroupId group, const HardState& hard);
  // `mark` replaces the log.
  void AddRestored(GroupId group, const SnapshotMark& mark);
  void AddCheckpoint(GroupId group, const SnapshotMark& mark, Index through, Term through_term);
  void AddPeerBoots(GroupId group, std::span<const PeerBoot> boots);
  void AddGroupRemoved(GroupId group);
  void AddBoot(const Boot& boot);
  void AddGroupState(GroupId group, const GroupState& state);

  void Reserve(std::size_t records, std::size_t bytes) {
    checksums_.reserve(records);
    bytes_.reserve(bytes);
  }
  void Clear();
  [[nodiscard]] std::size_t MemoryBytes() const { return bytes_.capacity(); }
  [[nodiscard]] bool Empty() const { return checksums_.empty(); }
  [[nodiscard]] std::span<const std::uint8_t> bytes() const { return bytes_; }
  // One for each record, in order.
  [[nodiscard]] std::span<const std::uint32_t> checksums() const { return checksums_; }

 private:
  struct Header {
    RecordKind kind;
    std::uint16_t detail = 0;
    GroupId group{};
    std::uint64_t term = 0;
    std::uint64_t index = 0;
  };
  // Makes room for a record; the payload is to be written at what it returns, then Close().
  std::uint8_t* Open(const Header& header, std::size_t payload_bytes);
  void Close();

  std::vector<std::uint8_t> bytes_;
  std::vector<std::uint32_t> checksums_;
  std::size_t open_at_ = 0;
  std::size_t open_bytes_ = 0;
};

// One record where it was read. The payload points into the bytes it was read from.
struct RecordView {
  std::uint32_t checksum = 0;
  std::uint8_t kind = 0;  // a RecordKind if the program is not older than the record
  std::uint8_t version = 0;
  std::uint16_t detail = 0;
  GroupId group;
  std::uint64_t term = 0;
  std::uint64_t index = 0;
  std::span<const std::uint8_t> payload;
};

// Takes one record off the front of `rest`. Nothing, and `rest` as it was, if what is there is no
// record: too short, wrong checksum, padding that is not zero.
[[nodiscard]] std::optional<RecordView> TakeRecord(std::span<const std::uint8_t>& rest);

// Payloads. Nothing if the size does not fit.
[[nodiscard]] std::optional<HardState> DecodeHardState(const RecordView& record);
struct Checkpoint {
  SnapshotMark mark;
  Index through;
  Term through_term;
};
[[nodiscard]] std::optional<Checkpoint> DecodeCheckpoint(const RecordView& record);
[[nodiscard]] std::optional<std::vector<PeerBoot>> DecodePeerBoots(const RecordView& record);
[[nodiscard]] std::optional<Boot> DecodeBoot(const RecordView& record);
[[nodiscard]] std::optional<GroupState> DecodeGroupState(const RecordView& record);

}  // namespace tern::journal
