#include "broker/routing/filter_pattern.h"

#include <algorithm>

#include "broker/routing/dollar_filter.h"

namespace tern::routing {
namespace {

constexpr char kSeparator = '\0';
// Greater than a separator, not greater than anything else that can follow a level's text.
constexpr char kAfterSeparator = '\1';

}  // namespace

void ToInnerSpelling(std::string& topic) {
  std::ranges::replace(topic, '/', kSeparator);
}
void ToTopic(std::string& inner) {
  std::ranges::replace(inner, kSeparator, '/');
}

FilterPattern::FilterPattern(std::string_view filter) {
  for (std::size_t begin = 0;;) {
    const std::size_t end = filter.find('/', begin);
    const bool last = end == std::string_view::npos;
    const std::string_view level = filter.substr(begin, last ? end : end - begin);
    tail_ = last && level == "#";
    if (!tail_) levels_.push_back(level);
    if (last) break;
    begin = end + 1;
  }
}

void FilterPattern::AppendLiterals(std::string& target, std::size_t level) const {
  for (std::size_t i = level; i < levels_.size() && levels_[i] != "+"; ++i) {
    if (i != level) target += kSeparator;
    target += levels_[i];
  }
}

FilterPattern::Verdict FilterPattern::Judge(std::string_view inner, std::string& target) const {
  if (!levels_.empty() && levels_.front() == kAllDollarTopics) {
    if (inner.starts_with('$')) return Verdict::kMatch;
    target.assign(1, '$');
    return inner < target ? Verdict::kSeek : Verdict::kEnd;
  }
  const bool leading_wildcard = levels_.empty() || levels_.front() == "+";
  if (leading_wildcard && !inner.empty() && inner.front() == '$') {  // [MQTT-4.7.2-1]
    target.assign(1, static_cast<char>('$' + 1));
    return Verdict::kSeek;
  }
  std::size_t plus_end = std::string_view::npos;  // where the last level matched by "+" ends
  const auto next_sibling = [&] {
    if (plus_end == std::string_view::npos) return Verdict::kEnd;
    target.assign(inner.substr(0, plus_end));
    target += kAfterSeparator;
    return Verdict::kSeek;
  };
  std::size_t begin = 0;
  for (std::size_t i = 0; i < levels_.size(); ++i) {
    const std::size_t end = std::min(inner.find(kSeparator, begin), inner.size());
    if (levels_[i] == "+") {
      plus_end = end;
    } else if (const int order = inner.substr(begin, end - begin).compare(levels_[i]); order < 0) {
      target.assign(inner.substr(0, begin));
      AppendLiterals(target, i);
      return Verdict::kSeek;
    } else if (order > 0) {
      return next_sibling();
    }
    const bool topic_ends = end == inner.size();
    if (i + 1 == levels_.size()) {
      return topic_ends || tail_ ? Verdict::kMatch : next_sibling();
    }
    if (topic_ends) {
      target.assign(inner);
      target += kSeparator;
      AppendLiterals(target, i + 1);
      return Verdict::kSeek;
    }
    begin = end + 1;
  }
  return Verdict::kMatch;  // "#"
}

}  // namespace tern::routing
