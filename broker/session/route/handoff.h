// Messages that one loop hands to another: one batch for each destination and turn.
//
// A batch is one run of bytes. Each record holds the encoded message once and then the slots that
// it matched; the receiver expands its own subscriber lists. Payloads above the inline limit travel
// as counted references beside the bytes. The writer is filled on one loop and moves as a whole.
//
// Record, all numbers little-endian, nothing aligned:
//   u32 size of the record     u32 expiry in seconds      u64 connection of the publisher
//   u32 hash of its client id  u32 payload size           u16 topic size    u16 number of slots
//   u32 properties size        u8 QoS | retain << 2 | shared payload << 3 | version << 4
//   topic, properties, payload (unless shared), slots (u32 slot, u32 member each),
//   RetainedVersion (if flagged)
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/routing/destination.h"
#include "broker/session/store.h"
#include "storage/base/shared_bytes.h"

namespace tern::session {

// Most slots in one record; a message that matched more takes several records.
inline constexpr std::size_t kHandoffSlotsMax = UINT16_MAX;

class HandoffBatch {
 public:
  // `shared_payload` must be set when the payload is above the inline limit. At most
  // kHandoffSlotsMax slots.
  void Append(const mqtt::MessageView& message, const SharedBytes& shared_payload,
              const Origin& origin, std::span<const SlotPick> slots);

  [[nodiscard]] bool empty() const noexcept { return bytes_.empty(); }
  // Bytes that this batch keeps in memory, payload references included.
  [[nodiscard]] std::size_t cost() const noexcept {
    return full_bytes_ + bytes_.size() + shared_bytes_;
  }

  // When the slots were matched; see routing::Stamp.
  routing::Stamp stamp;

  // These are for HandoffReader. The segment after the full ones is the last.
  [[nodiscard]] std::size_t full_segments() const noexcept { return full_segments_.size(); }
  [[nodiscard]] const std::vector<std::uint8_t>& segment(std::size_t number) const {
    return number < full_segments() ? full_segments_[number] : bytes_;
  }
  [[nodiscard]] const SharedBytes& payload(std::size_t number) const { return payloads_[number]; }

 private:
  // Records are in the full segments, then in `bytes_`. No record spans two segments.
  std::vector<std::vector<std::uint8_t>> full_segments_;
  std::size_t full_bytes_ = 0;
  std::vector<std::uint8_t> bytes_;
  std::vector<SharedBytes> payloads_;  // in the order of the records that refer to one
  std::size_t shared_bytes_ = 0;
};

struct HandoffRecord {
  mqtt::MessageView message;  // views into the batch
  SharedBytes shared_payload;
  Origin origin;
  std::span<const SlotPick> slots;  // good until the next call of Next()
};

// Walks the records of a batch that this process wrote.
class HandoffReader {
 public:
  explicit HandoffReader(const HandoffBatch& batch) : batch_(batch) {}

  // False after the last record.
  bool Next(HandoffRecord& record);

 private:
  const HandoffBatch& batch_;
  std::vector<SlotPick> slots_;
  std::size_t segment_ = 0;
  std::size_t at_ = 0;
  std::size_t next_payload_ = 0;
};

}  // namespace tern::session
