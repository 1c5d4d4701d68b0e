// The values under $SYS/broker/, under Mosquitto's names: what they are now, and which of them are
// due to be published.
//
// Knows no client and no clock: values come from functions that were added at start-up, time is a
// parameter. A value is due when its text has changed since it was published last, or when half of
// the time for which it is kept has passed, so that a subscriber always finds every value and none
// outlives a broker that has stopped publishing it. Life: filled before the first TakeDue(). Home:
// the loop that publishes; what the functions read must be safe to read from there.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace tern::admin {

// How often something happens, a minute: exponential averages over 1, 5 and 15 minutes.
class LoadAverage {
 public:
  static constexpr std::array<double, 3> kMinutes = {1, 5, 15};

  // `count`: how often it has happened so far. Times may repeat; they never go back.
  void Update(std::uint64_t count, std::uint64_t now_ms);
  // In the order of kMinutes.
  [[nodiscard]] const std::array<double, 3>& per_minute() const noexcept { return per_minute_; }

 private:
  std::optional<std::uint64_t> last_ms_;  // nothing before the first update
  std::uint64_t last_count_ = 0;
  std::array<double, 3> per_minute_{};
};

class SysTopics {
 public:
  using ReadCount = std::function<std::uint64_t()>;

  // A message to publish; `topic` is the whole name. Good until the next call.
  struct Due {
    std::string_view topic;
    std::string_view text;
  };

  // `interval`: the time between two calls of TakeDue(), more than 0.
  // Values that are not retained are due every time, because a new subscriber has none of them.
  explicit SysTopics(std::chrono::seconds interval, bool is_retained = true);

  // Names are without "$SYS/broker/". A text that never changes; a number; the highest that a
  // number has been at any look; the averages of a counter under load/NAME/1min, /5min and /15min.
  void AddText(std::string_view name, std::string_view text);
  void AddCount(std::string_view name, ReadCount read);
  void AddHighest(std::string_view name, ReadCount read);
  void AddLoad(std::string_view name, ReadCount read);
  // Not due while `read` returns nothing.
  void AddOptionalCount(std::string_view name, std::function<std::optional<std::uint64_t>()> read);
  // "N seconds" since the first look.
  void AddUptime(std::string_view name);

  // Reads everything. `now_ms`: monotonic.
  [[nodiscard]] std::span<const Due> TakeDue(std::uint64_t now_ms);
  // For how long a published value is to be kept: the message expiry interval.
  [[nodiscard]] std::uint32_t kept_s() const noexcept { return kept_s_; }
  [[nodiscard]] std::chrono::seconds interval() const noexcept { return interval_; }

 private:
  struct Value {
    std::string topic;
    std::function<std::string(std::uint64_t now_ms)> text;
    std::string published;
    std::optional<std::uint64_t> published_ms;  // nothing: never
  };

  void Add(std::string_view name, std::function<std::string(std::uint64_t now_ms)> text);

  const std::chrono::seconds interval_;
  const std::uint32_t kept_s_;
  const bool is_retained_;
  std::vector<Value> values_;
  std::vector<Due> due_;
};

}  // namespace tern::admin
