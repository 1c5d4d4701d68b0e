// Whether two replicas have the same state: every part of it, in an order of its own, into one
// number. No secret and no checksum of storage.
//
// Nodes of different versions compare such numbers, so what is put in and how it is mixed is part
// of the format (FORMAT.md, entry 14): a change of it is a new version of that entry.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "broker/mqtt/message.h"
#include "storage/base/little_endian.h"

namespace tern::replica {

class StateHash {
 public:
  // Texts of queued messages are in memory or away in the tables, which is no state: they count
  // only where all of them are here.
  enum class Queued : std::uint8_t { kIndexAlone, kWithTexts };

  explicit StateHash(Queued queued) : queued_(queued) {}

  [[nodiscard]] bool with_texts() const { return queued_ == Queued::kWithTexts; }

  template <std::unsigned_integral Number>
  void Add(Number number) {
    // Each step can be undone, so that one word that differs shows whatever comes after it.
    value_ = (value_ ^ number) * 0x9E3779B97F4A7C15U;
    value_ ^= value_ >> 32U;
  }
  // The length, then words of eight bytes, the last one filled with zeros.
  void Add(std::span<const std::uint8_t> bytes) {
    Add(bytes.size());
    for (; bytes.size() >= sizeof(std::uint64_t); bytes = bytes.subspan(sizeof(std::uint64_t))) {
      Add(GetLittle<std::uint64_t>(bytes.data()));
    }
    if (bytes.empty()) return;
    std::uint64_t last = 0;
    for (std::size_t i = 0; i < bytes.size(); ++i) last |= std::uint64_t{bytes[i]} << (8 * i);
    Add(last);
  }
  void Add(std::string_view text) {
    Add(std::span(reinterpret_cast<const std::uint8_t*>(text.data()), text.size()));
  }
  [[nodiscard]] std::uint64_t value() const { return value_; }

 private:
  const Queued queued_;
  std::uint64_t value_ = 0;
};

inline void AddMessage(StateHash& hash, const mqtt::MessageView& message) {
  hash.Add(message.topic);
  hash.Add(message.properties);
  hash.Add(message.payload);
  hash.Add(message.publisher);
  hash.Add(message.expiry_s);
  hash.Add(static_cast<std::uint8_t>(message.qos));
  hash.Add(static_cast<std::uint8_t>(message.retain));
}

// The part of an ordered map that lies behind `after`, up to `last` and with it; empty: from the
// first, to the last one.
template <typename Map>
[[nodiscard]] auto Between(const Map& map, std::string_view after, std::string_view last) {
  return std::pair(after.empty() ? map.begin() : map.upper_bound(after),
                   last.empty() ? map.end() : map.upper_bound(last));
}

}  // namespace tern::replica
