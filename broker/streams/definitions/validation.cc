#include "broker/streams/definitions/validation.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "broker/mqtt/topic.h"
#include "broker/streams/catalog.h"
#include "broker/tenancy/names.h"

namespace tern::streams {
namespace {

MaybeRejection Require(bool condition, const char* key, std::string message) {
  if (condition) return std::nullopt;
  return Rejection{Rejection::Code::kInvalid, key, std::move(message)};
}

MaybeRejection PickFirst(std::initializer_list<MaybeRejection> results) {
  for (const MaybeRejection& result : results) {
    if (result) return result;
  }
  return std::nullopt;
}

MaybeRejection ValidateName(std::string_view name) {
  constexpr const char* kAllowed =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-";
  return PickFirst({
      Require(!name.empty(), "name", "is required"),
      Require(name.size() <= 64 && name.find_first_not_of(kAllowed) == std::string::npos, "name",
              "expected up to 64 letters, digits, '.', '_' and '-'"),
      Require(name != "." && name != "..", "name", "must not be . or .., which no URL can hold"),
      Require(!name.ends_with(kDeadSuffix), "name",
              "the suffix .dead is reserved for dead letters"),
  });
}

MaybeRejection ValidateFilter(const char* key, std::string_view tenant, std::string filter) {
  const char* problem = nullptr;
  if (!tenant.empty() && !filter.empty()) {
    const auto split = tenancy::SplitTopic(filter);
    if (split.tenant != tenant) {
      return Require(false, key,
                     "expected only topics of tenant " + std::string(tenant) + ", such as " +
                         tenancy::QualifyTopic(tenant, "#"));
    }
    filter = std::string(split.local);
    if (tenancy::HasPrefix(filter)) problem = "a tenant's filters are written without $tenant";
  }
  if (problem == nullptr) problem = FindFilterProblem(filter);
  if (problem == nullptr) return std::nullopt;
  const std::string subject = filter.size() > 100 ? "a filter" : '"' + filter + '"';
  return Require(false, key, subject + " is not valid: " + problem);
}

MaybeRejection ValidateCount(const char* key, std::uint32_t count, std::uint32_t max) {
  return Require(count >= 1 && count <= max, key,
                 "expected a number from 1 to " + std::to_string(max));
}

MaybeRejection ValidateSize(const char* key, std::uint64_t bytes) {
  return Require(bytes <= kStreamBytesMax, key, "expected a size of at most 1024TiB");
}

MaybeRejection ValidateAge(const char* key, std::chrono::milliseconds age) {
  return Require(
      age == kNoMaxAge || (age.count() > 0 && std::cmp_less_equal(age.count(), kAgeMsMax)), key,
      "expected a duration from 1ms to 36500d, or never");
}

MaybeRejection ValidatePause(const char* key, std::chrono::milliseconds pause) {
  return Require(pause.count() > 0 && std::cmp_less_equal(pause.count(), kPauseMsMax), key,
                 "expected a duration from 1ms to 1d");
}

}  // namespace

const char* FindFilterProblem(const std::string& filter) {
  const std::string_view first = *mqtt::LevelCursor(filter);
  if (first == "$share" || first == "$stream" || first == "$queue") {
    return "it must match the topics that clients publish to, without $share, $stream or $queue";
  }
  const std::string_view local = tenancy::SplitTopic(filter).local;
  if (local.size() > 1024) return "it is longer than 1024 bytes";
  if (mqtt::LevelCount(local) > 32) return "it has more than 32 levels";
  return mqtt::TopicFilterRule(filter);
}

MaybeRejection Validate(const StreamSpec& spec) {
  const auto [tenant, name] = tenancy::SplitStream(spec.name);
  MaybeRejection rejection = PickFirst({
      ValidateName(name),
      Require(!spec.filters.empty() && spec.filters.size() <= 16, "filters",
              "expected 1 to 16 topic filters, for example sensors/#"),
      ValidateCount("partitions", spec.partitions, kStreamPartitionsMax),
      ValidateAge("max_age", spec.max_age),
      ValidateSize("max_bytes", spec.max_bytes),
  });
  for (const std::string& filter : spec.filters) {
    if (!rejection) rejection = ValidateFilter("filters", tenant, filter);
  }
  return rejection;
}

MaybeRejection Validate(const QueueSpec& spec) {
  const auto [tenant, name] = tenancy::SplitStream(spec.name);
  const QueueSpec defaults;
  const bool owns_stream = spec.stream.empty();
  const bool has_filter = !spec.filter.empty();
  constexpr const char* kOfStream =
      "cannot be combined with stream; it is a setting of that stream";
  return PickFirst({
      ValidateName(name),
      Require(has_filter || spec.is_sink, "filter", "is required, for example jobs/#"),
      Require(has_filter || !owns_stream, "filter",
              "is required without stream, for example sensors/#"),
      has_filter ? ValidateFilter("filter", tenant, spec.filter) : std::nullopt,
      Require(owns_stream || tenancy::SplitStream(spec.stream).tenant == tenant, "stream",
              "must belong to the same tenant as its queue or sink"),
      Require(owns_stream || spec.partitions == defaults.partitions, "partitions", kOfStream),
      Require(owns_stream || spec.max_bytes == defaults.max_bytes, "max_bytes", kOfStream),
      Require(owns_stream || spec.full == defaults.full, "full", kOfStream),
      Require(!owns_stream || spec.start == defaults.start, "start",
              "requires stream; a queue or sink without one starts empty"),
      ValidateCount("partitions", spec.partitions, kStreamPartitionsMax),
      ValidateSize("max_bytes", spec.max_bytes),
      ValidatePause("ack_timeout", spec.ack_timeout),
      ValidateCount("retry.attempts", spec.attempts, kAttemptsMax),
      ValidatePause("retry.min", spec.retry_min),
      ValidatePause("retry.max", spec.retry_max),
      Require(spec.retry_min <= spec.retry_max, "retry.min", "must not exceed retry.max"),
      ValidateAge("dead_letters.max_age", spec.dead_max_age),
      ValidateSize("dead_letters.max_bytes", spec.dead_max_bytes),
  });
}

}  // namespace tern::streams
