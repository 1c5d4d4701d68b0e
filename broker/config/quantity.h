// The one parser for numbers, sizes and durations, in the spellings of Kubernetes, Go and VerneMQ.
// Each function returns nothing for text that is malformed, ambiguous or too large for 64 bits.
// Stateless, any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tern::config {

// "1000", or "1e+06" as Helm prints large numbers.
[[nodiscard]] std::optional<std::uint64_t> ParseCount(std::string_view text);

// Bytes: "512", "64KB", "1.5 GiB", "2Gi". A fraction of a byte is rounded up, as in Kubernetes.
[[nodiscard]] std::optional<std::uint64_t> ParseSize(std::string_view text);

// A count or size that may also be "unlimited" (0) or "10_000", and as a rate "5MiB/s".
[[nodiscard]] std::optional<std::uint64_t> ParseQuota(std::string_view text, bool is_size,
                                                      bool is_rate);

// Rounded, for people: "1.5GiB".
[[nodiscard]] std::string FormatRoundedSize(std::uint64_t bytes);

// Whole milliseconds: "250ms", "1.5s", "1h30m", "2 weeks". A bare number is seconds.
[[nodiscard]] std::optional<std::uint64_t> ParseDurationMs(std::string_view text);

// The accepted forms, for error messages.
inline constexpr std::string_view kSizeForms =
    "write bytes, or a number with kB, MB, GB, TB (powers of 1000) or KiB, MiB, GiB, TiB (powers "
    "of 1024)";
inline constexpr std::string_view kDurationForms =
    "write seconds, or numbers with ms, s, m (minutes), h, d, w or y, for example 1h30m";

}  // namespace tern::config
