#include "broker/admin/sys_topics.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <memory>
#include <utility>

#include "storage/base/check.h"

namespace tern::admin {
namespace {

constexpr std::string_view kRoot = "$SYS/broker/";
// A value is kept for so many intervals, and a minute at least.
constexpr std::uint32_t kIntervalsKept = 6;
constexpr std::uint32_t kKeptSecondsMin = 60;

std::string WithTwoDigits(double value) {
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), "%.2f", value);
  return text.data();
}

std::uint32_t KeptSeconds(std::chrono::seconds interval) {
  return std::max(kKeptSecondsMin, static_cast<std::uint32_t>(interval.count()) * kIntervalsKept);
}

}  // namespace

void LoadAverage::Update(std::uint64_t count, std::uint64_t now_ms) {
  if (last_ms_ && now_ms > *last_ms_) {
    constexpr double kMsPerMinute = 60'000;
    const double minutes = static_cast<double>(now_ms - *last_ms_) / kMsPerMinute;
    const double rate = static_cast<double>(count - last_count_) / minutes;
    for (std::size_t i = 0; i < kMinutes.size(); ++i) {
      per_minute_[i] = rate + std::exp(-minutes / kMinutes[i]) * (per_minute_[i] - rate);
    }
  }
  if (last_ms_ == now_ms) return;  // what has happened since belongs to the next stretch of time
  last_ms_ = now_ms;
  last_count_ = count;
}

SysTopics::SysTopics(std::chrono::seconds interval, bool is_retained)
    : interval_(interval), kept_s_(KeptSeconds(interval)), is_retained_(is_retained) {
  TERN_CHECK(interval.count() > 0, "an interval of 0 publishes nothing and needs no values");
}

void SysTopics::Add(std::string_view name, std::function<std::string(std::uint64_t now_ms)> text) {
  TERN_CHECK(due_.empty(), "all values are added before the first look");
  values_.push_back({std::string(kRoot).append(name), std::move(text), {}, std::nullopt});
}

void SysTopics::AddText(std::string_view name, std::string_view text) {
  Add(name, [text = std::string(text)](std::uint64_t) { return text; });
}

void SysTopics::AddCount(std::string_view name, ReadCount read) {
  Add(name, [read = std::move(read)](std::uint64_t) { return std::to_string(read()); });
}

void SysTopics::AddOptionalCount(std::string_view name,
                                 std::function<std::optional<std::uint64_t>()> read) {
  Add(name, [read = std::move(read)](std::uint64_t) {
    const std::optional<std::uint64_t> count = read();
    return count ? std::to_string(*count) : std::string();
  });
}

void SysTopics::AddHighest(std::string_view name, ReadCount read) {
  Add(name, [read = std::move(read), highest = std::uint64_t{0}](std::uint64_t) mutable {
    highest = std::max(highest, read());
    return std::to_string(highest);
  });
}

void SysTopics::AddLoad(std::string_view name, ReadCount read) {
  const auto average = std::make_shared<LoadAverage>();
  for (std::size_t i = 0; i < LoadAverage::kMinutes.size(); ++i) {
    const auto minutes = static_cast<int>(LoadAverage::kMinutes[i]);
    // The first of the three reads for all of them.
    Add("load/" + std::string(name) + '/' + std::to_string(minutes) + "min",
        [average, read = i == 0 ? read : ReadCount(), i](std::uint64_t now_ms) {
          if (read) average->Update(read(), now_ms);
          return WithTwoDigits(average->per_minute()[i]);
        });
  }
}

void SysTopics::AddUptime(std::string_view name) {
  Add(name, [start = std::optional<std::uint64_t>()](std::uint64_t now_ms) mutable {
    if (!start) start = now_ms;
    return std::to_string((now_ms - *start) / 1000) + " seconds";
  });
}

std::span<const SysTopics::Due> SysTopics::TakeDue(std::uint64_t now_ms) {
  due_.clear();
  const std::uint64_t half_ms = std::uint64_t{kept_s_} * 1000 / 2;
  for (Value& value : values_) {
    std::string text = value.text(now_ms);
    if (text.empty()) continue;
    if (is_retained_ && value.published_ms && text == value.published &&
        now_ms - *value.published_ms < half_ms) {
      continue;
    }
    value.published = std::move(text);
    value.published_ms = now_ms;
    due_.push_back({value.topic, value.published});
  }
  return due_;
}

}  // namespace tern::admin
