// Collects evidence, across connections, that one outgoing message makes the remote broker end the
// connection. README.md explains the tests that produce it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_set>

#include "broker/mqtt/packets.h"
#include "storage/base/crc32c.h"
#include "storage/base/fields.h"

namespace tern::bridge {

// What a failure says about the message that was in flight.
enum class Evidence : std::uint8_t {
  kNone,
  kUnspecifiedError,  // also the answer of brokers whose plugin or backend is down
  kRejected,          // a close, or a reason that may concern the connection as well
  kCertain,
};

[[nodiscard]] Evidence WeighReason(mqtt::Reason reason);

class PoisonDetector {
 public:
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
  void RecordFailure(const Fingerprint& message, Evidence evidence, std::uint64_t sent_ms,
                     std::uint64_t now_ms, std::string error);
  // The connection failed while the suspect was held back, so earlier closes prove nothing.
  void RecordIdleFailure() { tests_ = {}; }
  void RecordAnswer(const Fingerprint& message) {
    if (suspect_ == message) suspect_.reset();
  }

  [[nodiscard]] bool IsSuspect(const mqtt::Publish& publish) const {
    return suspect_ && suspect_->payload_bytes == publish.payload.size() &&
           suspect_ == MakeFingerprint(publish);
  }
  // These three describe the suspect.
  [[nodiscard]] bool is_certain() const { return tests_.certain; }
  [[nodiscard]] const std::string& error() const { return error_; }
  // For how long the connection must stay up without it before the next test.
  [[nodiscard]] std::uint64_t GetIdleMs() const;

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

  struct Tests {
    unsigned closes = 0;
    std::uint64_t slowest_close_ms = 0;
    unsigned errors = 0;
    std::uint64_t first_error_ms = 0;
    bool certain = false;
  };

  std::optional<Fingerprint> suspect_;
  Tests tests_;
  std::string error_;
  std::unordered_set<std::uint64_t> dropped_values_;
};

}  // namespace tern::bridge
