// What the parts of delivery share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "broker/mqtt/message.h"
#include "broker/session/observe/trace.h"

namespace tern::session {

class Client;

// What differs between the subscribers of a message.
struct PublishHeader {
  std::span<const std::uint32_t> identifiers = {};  // of the subscriptions
  mqtt::QoS qos = mqtt::QoS::k0;
  bool retain = false;
  bool duplicate = false;
  mqtt::PacketId packet_id = 0;
};

// UINT64_MAX: never.
[[nodiscard]] inline std::uint64_t GetExpiryTime(const mqtt::MessageView& message,
                                                 std::uint64_t now_ms) {
  if (message.expiry_s == mqtt::kNoExpiry) return UINT64_MAX;
  return now_ms + std::uint64_t{message.expiry_s} * 1000;
}

// Rounded up, so a message that has not expired never shows 0 [MQTT-3.3.2-6].
[[nodiscard]] inline std::uint32_t GetSecondsLeft(std::uint64_t expires_at_ms,
                                                  std::uint64_t now_ms) {
  return static_cast<std::uint32_t>((expires_at_ms - now_ms + 999) / 1000);
}

// Estimates the sum over a long list from evenly spaced items, which change with `seed`.
[[nodiscard]] std::uint64_t SumSamples(const auto& items, std::uint64_t seed, const auto& measure) {
  const std::size_t step = items.size() / 32 + 1;
  std::uint64_t sum = 0;
  for (std::size_t i = seed % step; i < items.size(); i += step) sum += measure(items[i]);
  return sum * step;
}

// `publisher` is Origin::client_hash.
[[gnu::cold]] void TraceDelivery(const Client& client, TraceStep step, mqtt::MessageView message,
                                 const PublishHeader& header, std::uint32_t publisher,
                                 std::string_view reason = {});

}  // namespace tern::session
