// Chooses the address, the protocol version and the pause for a bridge's next attempt. No I/O.
//
// One round tries each address once, without pauses, and at each address one dialect after another
// for as long as they are refused. The configured version comes first. Pauses between rounds double
// up to `reconnect.max`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <vector>

#include "broker/config/bridge_settings.h"
#include "broker/mqtt/protocol.h"

namespace tern::bridge {

struct Dialect {
  mqtt::Version version = mqtt::Version::k5;
  bool bridge_bit = false;
  // Lowered when the remote broker refuses the will.
  bool retain = true;
  mqtt::QoS max_qos = mqtt::QoS::k2;

  bool operator==(const Dialect&) const = default;
};

class Redial {
 public:
  enum class Cause : std::uint8_t {
    kVersionRefused,
    kClosedSilently,  // after CONNECT; some brokers refuse a version that way
    kRetainRefused,
    kQosRefused,
    kUnconfirmed,  // see needs_confirmation()
    kOther,
  };

  // `definition` must outlive it.
  Redial(const config::Bridge& definition, std::uint64_t seed);

  [[nodiscard]] std::size_t address() const { return address_; }
  [[nodiscard]] Dialect dialect() const { return dialect_; }
  // With this dialect the remote broker sends back what the `in` and `out` rules both match.
  [[nodiscard]] bool echoes() const { return WouldEcho(dialect_); }
  // Only closed connections have led to MQTT 3.1, so the remote broker may just have been starting.
  // If it accepts, the caller reports kUnconfirmed, and the newer versions get a second try.
  [[nodiscard]] bool needs_confirmation() const {
    return dialect_.version == mqtt::Version::k31 && !refused_ && !confirming_ &&
           !accepted_[address_];
  }
  // A failure of this kind leads to another dialect at the same address.
  [[nodiscard]] bool WillFallBack(Cause cause) const;

  void RecordConnected(std::uint64_t now_ms);
  // Each returns the pause before the next attempt, in milliseconds.
  [[nodiscard]] std::uint64_t RecordFailed(Cause cause);
  [[nodiscard]] std::uint64_t RecordLost(std::uint64_t now_ms);

  // While connected: the time between probes of the first address, if the bridge should return.
  [[nodiscard]] std::optional<std::uint64_t> GetProbeIntervalMs() const;
  // A probe has reached the first address.
  void ReturnToFirst();

 private:
  [[nodiscard]] bool WouldEcho(Dialect dialect) const;
  [[nodiscard]] std::optional<std::size_t> FindNextDialect(Cause cause) const;
  void MoveTo(std::size_t address);
  [[nodiscard]] std::uint64_t TakePause();

  const config::Bridge& definition_;
  std::vector<Dialect> dialects_;
  std::vector<std::optional<std::size_t>> accepted_;  // by address: the dialect that last worked
  const bool rules_overlap_;
  std::size_t address_ = 0;
  std::size_t index_ = 0;             // in dialects_
  Dialect dialect_;                   // that entry, without what the remote broker has refused
  bool refused_ = false;              // a CONNACK has refused an earlier dialect in this round
  bool confirming_ = false;           // this is the second try of needs_confirmation()
  std::size_t failed_addresses_ = 0;  // in this round
  std::uint64_t pause_ms_;
  std::uint64_t probe_ms_;
  std::uint64_t connected_ms_ = 0;
  std::mt19937_64 random_;
};

}  // namespace tern::bridge
