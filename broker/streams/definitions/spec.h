// A stream, queue or sink as users describe it, in the configuration or through the API.

#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace tern::streams {

enum class WhenFull : std::uint8_t { kDropOldest, kRefuse };
enum class QueueStart : std::uint8_t { kEarliest, kLatest };
enum class QueueOrder : std::uint8_t { kNone, kTopic };

inline constexpr auto kNoMaxAge = std::chrono::milliseconds::max();

// In both, a size of 0 keeps the present one, or chooses one that fits the disks. Only the
// configuration sets `tenant`; everything else takes the result of Qualify().
struct StreamSpec {
  std::string name = {};
  std::vector<std::string> filters = {};
  std::uint32_t partitions = 1;
  std::chrono::milliseconds max_age = std::chrono::days(7);
  std::uint64_t max_bytes = 0;
  WhenFull full = WhenFull::kDropOldest;
  bool keep_qos0 = true;
  std::string tenant = {};

  bool operator==(const StreamSpec&) const = default;
};

struct QueueSpec {
  std::string name = {};
  std::string filter = {};
  std::string stream = {};  // empty: it owns one, which the next three describe
  std::uint32_t partitions = 1;
  std::uint64_t max_bytes = 0;
  WhenFull full = WhenFull::kRefuse;
  QueueStart start = QueueStart::kEarliest;
  QueueOrder order = QueueOrder::kNone;
  std::chrono::milliseconds ack_timeout = std::chrono::seconds(30);
  std::uint32_t attempts = 5;
  std::chrono::milliseconds retry_min = std::chrono::seconds(1);
  std::chrono::milliseconds retry_max = std::chrono::minutes(1);
  std::chrono::milliseconds dead_max_age = std::chrono::days(14);
  std::uint64_t dead_max_bytes = 0;
  bool is_sink = false;  // If so, an empty filter is all of `stream`.
  std::string tenant = {};
  std::uint32_t prefetch = 0;

  bool operator==(const QueueSpec&) const = default;
};

// Moves the tenant into the names and filters (tenancy/names.h).
[[nodiscard]] StreamSpec Qualify(StreamSpec spec);
[[nodiscard]] QueueSpec Qualify(QueueSpec spec);

}  // namespace tern::streams
