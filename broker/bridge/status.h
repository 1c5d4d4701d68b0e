// What one node knows about one of its configured bridges, for the admin API and the metrics.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "broker/net/licence.h"
#include "storage/base/counter.h"

namespace tern::bridge {

enum class Phase : std::uint8_t {
  kBlocked,       // this node may not run it now; last_error says why
  kStandby,       // another node runs it, or no store leader has answered yet
  kDisconnected,  // this node runs it and waits for the next attempt
  kConnecting,
  kConnected,
};
[[nodiscard]] std::string_view ToString(Phase phase) noexcept;

// Why a bridge acknowledged a message and did not pass it on.
enum class Drop : std::uint8_t {
  kNoRule,    // no rule maps its topic
  kLoop,      // this bridge has carried it before
  kTooLarge,  // for the receiving side
  kRefused,   // by the remote broker, or by the access rules of local_user
  kInvalid,   // it breaks a rule of MQTT, or would with its mapped topic
};
inline constexpr std::size_t kDrops = 5;
[[nodiscard]] std::string_view ToString(Drop drop) noexcept;

// One direction. The bridge's reactor counts, any thread reads.
struct FlowCounters {
  Counter messages;  // passed on, repeats included
  Counter bytes;     // of their payloads
  std::array<Counter, kDrops> dropped;
};

struct Status {
  Phase phase = Phase::kStandby;
  std::string address;             // in use, or tried last
  std::string protocol;            // while connected: "5.0" or "3.1.1"
  std::string last_error;          // may quote the remote broker; cleared by a complete handshake
  std::int64_t since_unix_ms = 0;  // when the phase last changed to or from kConnected
  // Failed attempts and lost connections. Not a Counter: readers must see a failure with its error.
  std::uint64_t failures = 0;
};

// Shared by a bridge and its readers. It outlives a reload, so the counters keep rising.
class Monitor {
 public:
  // `lease`: null on a node that needs none.
  Monitor(std::string name, const net::Licence* lease) : name_(std::move(name)), lease_(lease) {}

  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  [[nodiscard]] Status status() const;
  void SetStatus(Status status) {
    const std::scoped_lock lock(mutex_);
    status_ = std::move(status);
  }

  FlowCounters out;  // to the remote broker
  FlowCounters in;
  Counter connects;          // accepted by the remote broker
  Counter unchanged_values;  // withheld by the FetchFilter
  Counter fetch_overflows;   // connections at which it was full
  Gauge definition_differs;  // 1 while the running node has another definition than this one
  std::atomic<std::uint64_t> running_definition{0};  // its hash, as last seen

 private:
  const std::string name_;
  const net::Licence* const lease_;
  mutable std::mutex mutex_;
  Status status_;
};

}  // namespace tern::bridge
