#include "broker/streams/record.h"

#include <algorithm>

#include "broker/streams/fields.h"

namespace tern::streams {
namespace {

constexpr unsigned kQosBits = 3;
constexpr unsigned kRetainFlag = 4;
// The record has an expiry, a queue, a reason or an original time.
constexpr unsigned kExtendedFlag = 8;
constexpr unsigned kDetailsFlag = 16;

// Position, flags and the lengths of topic, publisher, properties and payload.
constexpr std::size_t kFixedBytes = 32 + 1 + 2 + 4 + 4 + 4;
constexpr std::size_t kExtendedBytes = 4 + 8 + 8 + 8 + 2;
constexpr std::size_t kDetailsBytes = 8 + 8 + 8 + 4;

}  // namespace

std::uint32_t CountSecondsLeft(std::uint64_t expires_at_ms, std::uint64_t message_ms) {
  if (expires_at_ms == kNever) return mqtt::kNoExpiry;
  const std::uint64_t left_ms = expires_at_ms - std::min(expires_at_ms, message_ms);
  return static_cast<std::uint32_t>((left_ms + 999) / 1000);
}

std::uint32_t Record::GetSecondsLeft(std::uint64_t message_ms) const {
  return std::max(CountSecondsLeft(expires_at_ms, message_ms), 1U);
}

[[gnu::flatten]] void WriteRecord(FieldWriter& out, const Record& record) {
  const mqtt::MessageView& message = record.message;
  const bool is_extended = message.expiry_s != mqtt::kNoExpiry || record.only_for != 0 ||
                           !record.reason.empty() || record.original_time_us != 0;
  const bool has_details = record.details != RecordDetails();
  out.Put(static_cast<std::uint32_t>(kFixedBytes + message.topic.size() + message.publisher.size() +
                                     message.properties.size() + message.payload.size() +
                                     (is_extended ? kExtendedBytes + record.reason.size() : 0) +
                                     (has_details ? kDetailsBytes : 0)));
  PutField(out, record.position);
  out.Put(static_cast<std::uint8_t>(
      static_cast<unsigned>(message.qos) | (message.retain ? kRetainFlag : 0U) |
      (is_extended ? kExtendedFlag : 0U) | (has_details ? kDetailsFlag : 0U)));
  if (is_extended) {
    out.Put(message.expiry_s);
    out.Put(record.expires_at_ms);
    out.Put(record.only_for);
    out.Put(record.original_time_us);
    out.PutText(record.reason);
  }
  if (has_details) PutField(out, record.details);
  out.PutText(message.topic);
  out.PutBytes(AsBytes(message.publisher));
  out.PutBytes(message.properties);
  out.PutBytes(message.payload);
}

[[gnu::flatten]] bool TakeRecord(std::span<const std::uint8_t>& bytes, Record& record) {
  FieldReader page(bytes);
  FieldReader in(page.GetBytes());
  mqtt::MessageView& message = record.message;
  GetField(in, record.position);
  const unsigned flags = in.Get<std::uint8_t>();
  in.Demand(flags < 2 * kDetailsFlag && (flags & kQosBits) <= 2);
  message.qos = static_cast<mqtt::QoS>(flags & kQosBits);
  message.retain = (flags & kRetainFlag) != 0;
  const bool is_extended = (flags & kExtendedFlag) != 0;
  message.expiry_s = is_extended ? in.Get<std::uint32_t>() : mqtt::kNoExpiry;
  record.expires_at_ms = is_extended ? in.Get<std::uint64_t>() : kNever;
  record.only_for = is_extended ? in.Get<Id>() : 0;
  record.original_time_us = is_extended ? in.Get<std::uint64_t>() : 0;
  record.reason = is_extended ? in.GetText() : std::string_view();
  record.details = {};
  if ((flags & kDetailsFlag) != 0) GetField(in, record.details);
  message.topic = in.GetText();
  message.publisher = AsText(in.GetBytes());
  message.properties = in.GetBytes();
  message.payload = in.GetBytes();
  if (!in.Complete() || message.topic.empty()) return false;
  record.encoded = bytes.first(bytes.size() - page.left());
  bytes = bytes.last(page.left());
  return true;
}

void SkipRecords(std::span<const std::uint8_t>& bytes, std::uint64_t offset) {
  for (FieldReader page(bytes);; bytes = bytes.last(page.left())) {
    FieldReader in(page.GetBytes());
    if (in.Get<std::uint64_t>() >= offset || !in.ok()) return;
  }
}

}  // namespace tern::streams
