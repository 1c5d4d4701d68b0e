#include "broker/admin/explain/near_miss.h"

#include <algorithm>

#include "broker/mqtt/topic.h"
#include "storage/base/text_file.h"

namespace tern::admin {
namespace {

using mqtt::LevelCursor;

// Leaves both cursors at the first level that differs by more than letter case. True if there is
// none.
bool MatchIgnoringCase(LevelCursor& filter, LevelCursor& topic, std::uint32_t& common_levels) {
  for (; filter.valid(); filter.Next(), topic.Next(), ++common_levels) {
    if (*filter == "#") return true;
    if (!topic.valid() || (*filter != "+" && !EqualsIgnoringCase(*filter, *topic))) return false;
  }
  return !topic.valid();
}

bool RestMatches(LevelCursor filter, LevelCursor topic) {
  std::uint32_t common_levels = 0;
  return MatchIgnoringCase(filter, topic, common_levels);
}

bool HaveCommonLevel(std::string_view filter, std::string_view topic) {
  for (LevelCursor wanted(filter); wanted.valid(); wanted.Next()) {
    for (LevelCursor given(topic); given.valid(); given.Next()) {
      if (EqualsIgnoringCase(*wanted, *given)) return true;
    }
  }
  return false;
}

LevelCursor SkipLevel(LevelCursor cursor) {
  cursor.Next();
  return cursor;
}

std::string QuoteLevel(std::string_view level) {
  return "'" + std::string(level) + "'";
}

}  // namespace

FilterDifference::FilterDifference(std::string_view filter, std::string_view topic)
    : kind_(Classify(filter, topic)) {}

FilterDifference::Kind FilterDifference::Classify(std::string_view filter, std::string_view topic) {
  LevelCursor wanted(filter);
  LevelCursor given(topic);
  // Before the walk, in which a leading + would take the empty level.
  if ((*wanted).empty() && RestMatches(SkipLevel(wanted), given)) return Kind::kFilterLeadingSlash;
  if ((*given).empty() && RestMatches(wanted, SkipLevel(given))) return Kind::kTopicLeadingSlash;
  if (MatchIgnoringCase(wanted, given, common_levels_)) {
    const bool begins_with_wildcard = filter.starts_with('#') || filter.starts_with('+');
    return topic.starts_with('$') && begins_with_wildcard ? Kind::kDollarTopic : Kind::kLetterCase;
  }
  if (wanted.valid()) filter_level_ = *wanted;
  if (given.valid()) topic_level_ = *given;
  if (!wanted.valid()) {
    return topic_level_.empty() && given.last() ? Kind::kTopicEmptyLevel : Kind::kTopicGoesOn;
  }
  const bool others_match = given.valid() && RestMatches(SkipLevel(wanted), SkipLevel(given));
  if (others_match && EqualsIgnoringCase(Trim(filter_level_), Trim(topic_level_))) {
    return Kind::kWhiteSpace;
  }
  if (filter_level_ == "*" && given.valid() && (others_match || wanted.last())) return Kind::kStar;
  // A # behind the level would match any rest, so it proves no missing or extra level.
  const LevelCursor next = SkipLevel(wanted);
  const bool is_vague = next.valid() && *next == "#";
  if (RestMatches(next, given)) {
    if (filter_level_.empty()) return Kind::kFilterEmptyLevel;
    if (!is_vague && HaveCommonLevel(filter, topic)) return Kind::kExtraLevel;
  }
  if (given.valid() && RestMatches(wanted, SkipLevel(given))) {
    return topic_level_.empty() ? Kind::kTopicEmptyLevel : Kind::kMissingLevel;
  }
  return others_match ? Kind::kOtherLevel : Kind::kUnrelated;
}

std::uint32_t FilterDifference::distance() const {
  constexpr std::uint32_t kLevelsMax = 99;
  return static_cast<std::uint32_t>(kind_) * (kLevelsMax + 1) + kLevelsMax -
         std::min(common_levels_, kLevelsMax);
}

std::string FilterDifference::Describe() const {
  const std::string level = "level " + std::to_string(common_levels_ + 1);
  switch (kind_) {
    case Kind::kLetterCase:
      return "the letter case differs, and topics are case-sensitive";
    case Kind::kFilterLeadingSlash:
      return "the filter has a leading slash, and the topic has none";
    case Kind::kTopicLeadingSlash:
      return "the topic has a leading slash, and the filter has none";
    case Kind::kFilterEmptyLevel:
      return "the filter has a trailing or doubled slash";
    case Kind::kTopicEmptyLevel:
      return "the topic has a trailing or doubled slash";
    case Kind::kDollarTopic:
      return "a leading # or + matches no topic that begins with $";
    case Kind::kStar:
      return "* is no wildcard in MQTT; use + for one level or # for the rest";
    case Kind::kTopicGoesOn:
      return "the filter ends before the topic's " + level + ", " + QuoteLevel(topic_level_) +
             "; append /# to match the rest";
    case Kind::kMissingLevel:
      return "the filter lacks the topic's " + level + ", " + QuoteLevel(topic_level_);
    case Kind::kExtraLevel:
      return "the topic lacks the filter's " + level + ", " + QuoteLevel(filter_level_);
    case Kind::kWhiteSpace:
    case Kind::kOtherLevel:
    case Kind::kUnrelated:
      break;
  }
  const std::string text = level + " is " + QuoteLevel(filter_level_) + " in the filter and " +
                           (topic_level_.empty() ? "missing" : QuoteLevel(topic_level_)) +
                           " in the topic";
  if (kind_ == Kind::kWhiteSpace) return text + ": white space counts";
  return kind_ == Kind::kOtherLevel ? text : text + ", and later levels differ too";
}

}  // namespace tern::admin
