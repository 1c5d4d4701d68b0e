#include "broker/streams/subscription.h"

#include <absl/time/time.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <utility>

#include "broker/mqtt/topic.h"

namespace tern::streams {
namespace {

// Takes the digits off the front of `text`.
std::optional<std::uint64_t> TakeNumber(std::string_view& text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || number > INT64_MAX) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return number;
}

// `age` is like "90s" or "1h30m".
std::optional<std::uint64_t> SubtractAge(std::string_view age, std::uint64_t time_us) {
  constexpr std::array<std::pair<std::string_view, std::uint64_t>, 5> kUnitsMs = {
      {{"ms", 1}, {"s", 1000}, {"m", 60'000}, {"h", 3'600'000}, {"d", 86'400'000}}};
  do {
    const std::optional<std::uint64_t> count = TakeNumber(age);
    const auto unit = std::ranges::find_if(
        kUnitsMs, [age](const auto& each) { return age.starts_with(each.first); });
    if (!count || unit == kUnitsMs.end()) return std::nullopt;
    age.remove_prefix(unit->first.size());
    const std::uint64_t unit_us = unit->second * 1000;
    time_us = *count > time_us / unit_us ? 0 : time_us - *count * unit_us;
  } while (!age.empty());
  return time_us;
}

}  // namespace

std::optional<std::uint64_t> ParseTime(std::string_view text, std::uint64_t now_us) {
  if (text == "earliest") return 0;
  if (text == "latest") return kLatest;
  if (text.starts_with('-')) return SubtractAge(text.substr(1), now_us);
  std::string_view rest = text;
  const std::optional<std::uint64_t> number = TakeNumber(rest);
  if (!number) return std::nullopt;
  if (rest.empty()) return *number * (text.size() == 10 ? 1'000'000 : text.size() == 13 ? 1000 : 1);
  absl::Time time;
  if (*number > 9999 || !absl::ParseTime(absl::RFC3339_full, std::string(text), &time, nullptr)) {
    return std::nullopt;
  }
  return static_cast<std::uint64_t>(std::max<std::int64_t>(absl::ToUnixMicros(time), 0));
}

std::vector<ReaderStart> ParseStart(std::string_view text, std::uint32_t partitions,
                                    std::uint64_t now_us) {
  using Kind = ReaderStart::Kind;
  std::vector<ReaderStart> starts(partitions, {Kind::kOffset, kLatest});
  std::optional<std::uint64_t> time_us;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::string_view item = text.substr(begin, text.find(',', begin) - begin);
    begin += item.size() + 1;
    std::string_view rest = item;
    const std::optional<std::uint64_t> partition = TakeNumber(rest);
    if (partition && rest.starts_with(':')) {
      rest.remove_prefix(1);
      const std::optional<std::uint64_t> offset = TakeNumber(rest);
      if (!offset || !rest.empty() || *partition >= partitions) return {};
      starts[*partition].offset = *offset;
    } else {
      if (time_us) return {};
      time_us = ParseTime(item, now_us);
      if (!time_us) return {};
    }
  }
  if (time_us.value_or(kLatest) == kLatest) return starts;
  std::ranges::replace(starts, ReaderStart{Kind::kOffset, kLatest},
                       ReaderStart{Kind::kTime, 0, *time_us});
  return starts;
}

Target ResolveSubscription(const Catalog& catalog, std::string_view subscription, bool has_tenant) {
  if (catalog.empty() && !has_tenant) return {};
  const auto join = [&catalog](const Queue& queue) {
    return Target{nullptr, catalog.FindStream(queue.stream), &queue, queue.filter};
  };
  if (const auto shared = mqtt::ParseShared(subscription)) {
    if (IsReservedTopic(shared->filter)) return {"$share cannot contain $stream or $queue"};
    const Queue* const queue = catalog.FindGroupQueue(shared->share_name, shared->filter);
    return queue == nullptr ? Target() : join(*queue);
  }
  if (!IsReservedTopic(subscription)) return {};

  std::string_view name = subscription.substr(subscription.find('/') + 1);
  std::string_view filter;
  if (const std::size_t slash = name.find('/'); slash != std::string_view::npos) {
    filter = name.substr(slash + 1);
    name = name.substr(0, slash);
    if (filter.empty()) return {"the filter after the name is empty"};
  }
  if (subscription.starts_with(kQueuePrefix)) {
    const Queue* const queue = catalog.FindQueue(name);
    if (queue == nullptr || queue->is_sink) return {"there is no queue with this name"};
    if (!filter.empty() && filter != queue->filter) return {"the filter is not the queue's filter"};
    return join(*queue);
  }
  const std::size_t at = name.find('@');
  const Stream* const stream = catalog.FindStream(name.substr(0, at));
  if (stream == nullptr) return {"there is no stream with this name"};
  std::string_view start;
  if (at != std::string_view::npos) {
    start = name.substr(at + 1);
    if (ParseStart(start, stream->partitions, 0).empty()) return {kStartRule};
  }
  return {nullptr, stream, nullptr, filter, start};
}

}  // namespace tern::streams
