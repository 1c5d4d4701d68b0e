// Collects evidence, across connections, that one outgoing message makes the remote broker end the
// connection. README.md explains the tests that produce it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>

#include "broker/mqtt/packets.h"
#include "storage/base/crc32c.h"
#include "storage/base/fields.h"

namespace tern::bridge {

class PoisonDetector {
 public:
  // Points for one failed test. A message is poison at kCertain.
  enum class Evidence : std::uint8_t {
    kNone = 0,              // the remote broker had not shown that it works
    kUnspecifiedError = 1,  // also the answer of brokers whose plugin or backend is down
    kClosed = 4,
    kCertain = 12,
  };

  // Packet identifiers will not do: a replayed value has a new one each time, or none.
  struct Fingerprint {
    std::size_t payload_bytes = 0;
    std::uint64_t checksum = 0;

    bool operator==(const Fingerprint&) const = default;
  };

  [[nodiscard]] static Fingerprint MakeFingerprint(const mqtt::Publish& publish) {
    return {publish.payload.size(),
            std::uint64_t{Crc32c(AsBytes(publish.topic))} << 32U | Crc32c(publish.payload)};
  }

  // The message was the only one in flight when the connection failed with `error`.
  void RecordFailure(const Fingerprint& message, Evidence evidence, std::string error) {
    if (std::exchange(suspect_, message) != message) points_ = 0;
    points_ += static_cast<unsigned>(evidence);
    error_ = std::move(error);
  }
  void RecordAnswer(const Fingerprint& message) {
    if (suspect_ == message) suspect_.reset();
  }

  [[nodiscard]] bool IsSuspect(const mqtt::Publish& publish) const {
    return suspect_ && suspect_->payload_bytes == publish.payload.size() &&
           suspect_ == MakeFingerprint(publish);
  }
  // These two describe the suspect.
  [[nodiscard]] bool is_certain() const {
    return points_ >= static_cast<unsigned>(Evidence::kCertain);
  }
  [[nodiscard]] const std::string& error() const { return error_; }

  // The suspect is dropped. A retained one is remembered, or every replay would bring it back.
  void RecordDrop(const mqtt::Publish& publish) {
    suspect_.reset();
    if (!publish.retain) return;
    if (dropped_values_.size() >= kDroppedValuesMax) dropped_values_.clear();
    dropped_values_.insert(MakeFingerprint(publish).checksum);
  }
  [[nodiscard]] bool IsDroppedValue(const mqtt::Publish& publish) const {
    return !dropped_values_.empty() && dropped_values_.contains(MakeFingerprint(publish).checksum);
  }

 private:
  static constexpr std::size_t kDroppedValuesMax = 65'536;

  std::optional<Fingerprint> suspect_;
  unsigned points_ = 0;
  std::string error_;
  std::unordered_set<std::uint64_t> dropped_values_;
};

}  // namespace tern::bridge
