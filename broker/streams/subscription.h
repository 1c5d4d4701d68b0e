// Parses the topic filters that read a stream or join a queue, and start positions.

#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/streams/catalog.h"
#include "broker/streams/reader_position.h"

namespace tern::streams {

inline constexpr std::string_view kStreamPrefix = "$stream/";
inline constexpr std::string_view kQueuePrefix = "$queue/";
inline constexpr std::uint64_t kLatest = kNever;
inline constexpr const char* kTimeRule =
    "expected earliest, latest, a Unix time, an RFC 3339 time or an age such as -1h";
inline constexpr const char* kStartRule =
    "the start must be earliest, latest, a Unix time, an RFC 3339 time, an age such as -1h, or "
    "PARTITION:OFFSET with a partition that the stream has";

// Nobody may publish there while a stream or queue is defined.
[[nodiscard]] constexpr bool IsReservedTopic(std::string_view topic) {
  return topic.starts_with(kStreamPrefix) || topic.starts_with(kQueuePrefix);
}

// Whether some catalog would make this subscription a reader or a member.
[[nodiscard]] constexpr bool MayNameStream(std::string_view subscription) {
  return IsReservedTopic(subscription) || subscription.starts_with("$share/");
}

// Returns Unix microseconds: 0 for "earliest", and kLatest for "latest". Empty if it is malformed.
// A number with ten digits is in seconds, and one with thirteen in milliseconds.
[[nodiscard]] std::optional<std::uint64_t> ParseTime(std::string_view text, std::uint64_t now_us);
// Returns the start in each partition. `text` is a list, separated by commas, of PARTITION:OFFSET
// and at most one time for the other partitions, by default "latest". Empty if it is malformed.
[[nodiscard]] std::vector<ReaderStart> ParseStart(std::string_view text, std::uint32_t partitions,
                                                  std::uint64_t now_us);

// Points into the catalog and the subscription.
struct Target {
  const char* error = nullptr;     // why the subscription is invalid
  const Stream* stream = nullptr;  // null for an ordinary or invalid subscription
  const Queue* queue = nullptr;    // null for a reader
  std::string_view filter = {};    // empty: all topics
  std::string_view start = {};     // valid, or empty
};

// `subscription` is a valid topic filter. In a tenant, $stream and $queue are reserved even while
// the catalog is empty, or it could detect the streams of others.
[[nodiscard]] Target ResolveSubscription(const Catalog& catalog, std::string_view subscription,
                                         bool has_tenant = false);

}  // namespace tern::streams
