// The rules for one stream or queue, whatever else is defined. Stateless, any thread.

#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "broker/streams/definitions/spec.h"

namespace tern::streams {

inline constexpr std::size_t kStreamsMax = 1000;     // without dead letters
inline constexpr std::size_t kPartitionsMax = 4096;  // of all streams and dead letters
inline constexpr std::uint32_t kStreamPartitionsMax = 256;
inline constexpr std::uint64_t kStreamBytesMax = std::uint64_t{1} << 50U;
inline constexpr std::uint64_t kPauseMsMax = 86'400'000;
inline constexpr std::uint64_t kAgeMsMax = 36'500 * kPauseMsMax;
inline constexpr std::uint32_t kAttemptsMax = 1'000'000;

// Why a definition or a change is rejected.
struct Rejection {
  enum class Code : std::uint8_t { kInvalid, kNotFound, kConflict };

  Code code = Code::kInvalid;
  std::string key;  // as in the configuration, such as "retry.min"; empty: no single one
  std::string message;

  [[nodiscard]] std::string ToText() const { return key.empty() ? message : key + ": " + message; }
};
using MaybeRejection = std::optional<Rejection>;

[[nodiscard]] MaybeRejection Validate(const StreamSpec& spec);
[[nodiscard]] MaybeRejection Validate(const QueueSpec& spec);

// Why no stream or queue can have this filter, or null.
[[nodiscard]] const char* FindFilterProblem(const std::string& filter);

}  // namespace tern::streams
