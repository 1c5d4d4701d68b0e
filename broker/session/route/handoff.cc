#include "broker/session/route/handoff.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "broker/mqtt/frame_builder.h"
#include "storage/base/check.h"
#include "storage/base/prefetch.h"

namespace tern::session {

namespace {

static_assert(std::endian::native == std::endian::little, "records are written in native order");

#pragma pack(push, 1)
struct Header {
  std::uint32_t size;
  std::uint32_t expiry_s;
  std::uint64_t connection;
  std::uint32_t client_hash;
  std::uint32_t payload_size;
  std::uint16_t topic_size;
  std::uint16_t slot_count;
  std::uint32_t properties_size;
  std::uint8_t flags;
};
#pragma pack(pop)
static_assert(sizeof(Header) == 33);

constexpr std::uint8_t kQosMask = 0x03;
constexpr std::uint8_t kRetain = 0x04;
constexpr std::uint8_t kSharedPayload = 0x08;
constexpr std::uint8_t kHasVersion = 0x10;

// A batch grows by segments once it has kLargeBatch bytes. One buffer would be copied as it grows,
// and from 1 MiB on the allocator would fetch its pages from the kernel for every batch.
constexpr std::size_t kLargeBatch = 16384;
constexpr std::size_t kSegmentBytes = std::size_t{128} << 10U;
constexpr std::size_t kSmallGrowth = 16;

std::uint8_t* Put(std::uint8_t* to, const void* bytes, std::size_t size) {
  if (size > 0) std::memcpy(to, bytes, size);
  return to + size;
}

}  // namespace

void HandoffBatch::Append(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                          const Origin& origin, std::span<const SlotPick> slots) {
  const bool shared = message.payload.size() > mqtt::kInlinePayloadMax;
  TERN_CHECK(!shared || shared_payload, "a large payload is handed over by reference");
  TERN_CHECK(slots.size() <= kHandoffSlotsMax, "the slots fit into the record's count");

  const bool versioned = message.retain && origin.version.known();
  const std::size_t size = sizeof(Header) + message.topic.size() + message.properties.size() +
                           (shared ? 0 : message.payload.size()) + slots.size_bytes() +
                           (versioned ? sizeof(RetainedVersion) : 0);
  Header header{};
  header.size = static_cast<std::uint32_t>(size);
  header.expiry_s = message.expiry_s;
  header.connection = origin.connection.raw();
  header.client_hash = origin.client_hash;
  header.payload_size = static_cast<std::uint32_t>(message.payload.size());
  header.topic_size = static_cast<std::uint16_t>(message.topic.size());
  header.slot_count = static_cast<std::uint16_t>(slots.size());
  header.properties_size = static_cast<std::uint32_t>(message.properties.size());
  header.flags = static_cast<std::uint8_t>(
      static_cast<unsigned>(message.qos) | (message.retain ? kRetain : 0U) |
      (shared ? kSharedPayload : 0U) | (versioned ? kHasVersion : 0U));

  if (bytes_.capacity() - bytes_.size() < size) {
    if (bytes_.size() < kLargeBatch) {
      // A batch is short-lived and either one message or hundreds: it moves twice on its way there.
      bytes_.reserve(kSmallGrowth * bytes_.size() + size);
    } else {
      full_bytes_ += bytes_.size();
      full_segments_.push_back(std::exchange(bytes_, {}));
      bytes_.reserve(std::max(kSegmentBytes, size));
    }
  }
  const std::size_t before = bytes_.size();
  bytes_.resize(before + size);
  std::uint8_t* to = Put(bytes_.data() + before, &header, sizeof(header));
  to = Put(to, message.topic.data(), message.topic.size());
  to = Put(to, message.properties.data(), message.properties.size());
  if (!shared) to = Put(to, message.payload.data(), message.payload.size());
  to = Put(to, slots.data(), slots.size_bytes());
  if (versioned) Put(to, &origin.version, sizeof(RetainedVersion));
  if (shared) {
    payloads_.push_back(shared_payload);
    shared_bytes_ += shared_payload.size();
  }
}

bool HandoffReader::Next(HandoffRecord& record) {
  if (segment_ < batch_.full_segments() && at_ == batch_.segment(segment_).size()) {
    ++segment_;
    at_ = 0;
  }
  const std::vector<std::uint8_t>& bytes = batch_.segment(segment_);
  if (at_ >= bytes.size()) return false;
  const std::uint8_t* from = bytes.data() + at_;
  constexpr std::size_t kPrefetchDistance = 1024;
  constexpr std::size_t kSmallRecordBytes = 192;
  if (at_ + kPrefetchDistance < bytes.size()) Prefetch(from + kPrefetchDistance, kSmallRecordBytes);
  Header header;
  std::memcpy(&header, from, sizeof(header));
  at_ += header.size;
  from += sizeof(header);

  const auto take = [&from](std::size_t size) {
    const std::span<const std::uint8_t> taken{from, size};
    from += size;
    return taken;
  };
  const auto topic = take(header.topic_size);
  record.message.topic = {reinterpret_cast<const char*>(topic.data()), topic.size()};
  record.message.properties = take(header.properties_size);
  record.message.expiry_s = header.expiry_s;
  record.message.qos = static_cast<mqtt::QoS>(header.flags & kQosMask);
  record.message.retain = (header.flags & kRetain) != 0;
  if ((header.flags & kSharedPayload) != 0) {
    record.shared_payload = batch_.payload(next_payload_++);
    record.message.payload = record.shared_payload.bytes();
  } else {
    record.shared_payload = {};
    record.message.payload = take(header.payload_size);
  }
  record.origin = {net::ConnectionHandle::FromRaw(header.connection), header.client_hash};
  // The slots are copied out: in the bytes they need not be aligned.
  slots_.resize(header.slot_count);
  if (header.slot_count > 0) std::memcpy(slots_.data(), from, header.slot_count * sizeof(SlotPick));
  record.slots = slots_;
  if ((header.flags & kHasVersion) != 0) {
    std::memcpy(&record.origin.version, from + record.slots.size_bytes(), sizeof(RetainedVersion));
  }
  return true;
}

}  // namespace tern::session
