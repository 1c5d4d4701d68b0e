#include "broker/bridge/loop_guard.h"

#include <cstddef>
#include <span>
#include <utility>

#include "broker/session/publish/via_property.h"
#include "storage/base/crc32c.h"
#include "storage/base/fields.h"

namespace tern::bridge {

namespace {

constexpr std::size_t kChecksumDigits = 8;
constexpr char kBothDirections = 'b';
// Of a large payload only the size and both ends count, which keeps the cost constant.
constexpr std::size_t kPayloadEndBytes = 256;

std::uint32_t ChecksumContent(const mqtt::Publish& publish) {
  const std::span<const std::uint8_t> payload = publish.payload;
  auto crc = static_cast<std::uint32_t>(payload.size());
  if (payload.size() <= 2 * kPayloadEndBytes) {
    crc = ExtendCrc32c(crc, payload);
  } else {
    crc = ExtendCrc32c(crc, payload.first(kPayloadEndBytes));
    crc = ExtendCrc32c(crc, payload.last(kPayloadEndBytes));
  }
  const auto& correlation_data = publish.properties.correlation_data;
  return correlation_data ? ExtendCrc32c(crc, *correlation_data) : crc;
}

void WriteChecksum(std::uint32_t checksum, char* out) {
  for (std::size_t i = kChecksumDigits; i-- > 0; checksum >>= 4U) {
    out[i] = "0123456789abcdef"[checksum & 0xFU];
  }
}

}  // namespace

LoopGuard::LoopGuard(std::string bridge)
    : bridge_(std::move(bridge)),
      mark_(bridge_ + "/" + std::string(2 * kChecksumDigits + 1, '0')) {}

bool LoopGuard::Stamp(mqtt::Publish& publish, std::string_view local_topic, Crossing crossing) {
  if (bridge_.empty()) return true;
  const std::size_t content_at = bridge_.size() + 1;
  const std::size_t topic_at = content_at + kChecksumDigits;
  WriteChecksum(ChecksumContent(publish), &mark_[content_at]);
  WriteChecksum(Crc32c(AsBytes(local_topic)), &mark_[topic_at]);
  mark_.back() = crossing == Crossing::kIn ? 'i' : 'o';
  const std::string_view mark = mark_;

  stamped_.clear();
  for (const mqtt::UserProperty property : publish.properties.user_properties) {
    const std::string_view seen = property.value;
    // Earlier versions wrote the name alone.
    const bool own = property.key == session::kViaProperty &&
                     (seen == bridge_ || seen.starts_with(mark.substr(0, content_at)));
    if (!own) {
      stamped_.push_back(property);
    } else if (seen.size() == mark.size() && seen.starts_with(mark.substr(0, topic_at))) {
      if (seen.back() == kBothDirections) return false;
      if (seen.starts_with(mark.substr(0, topic_at + kChecksumDigits))) {
        if (crossing != Crossing::kReplay) return false;
      } else {
        if (seen.back() == mark.back()) return false;
        mark_.back() = kBothDirections;
      }
    }
  }
  stamped_.push_back({session::kViaProperty, mark});
  publish.properties.user_properties =
      mqtt::UserProperties(std::span<const mqtt::UserProperty>(stamped_));
  return true;
}

}  // namespace tern::bridge
