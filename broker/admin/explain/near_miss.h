// How a topic filter that does not match a topic differs from it. Pure, and without allocation
// until the difference is described.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace tern::admin {

class FilterDifference {
 public:
  // `filter` is valid, not shared, and does not match `topic`. Both outlive this object.
  FilterDifference(std::string_view filter, std::string_view topic);

  // Lower is nearer.
  [[nodiscard]] std::uint32_t distance() const;
  // False if a level is simply another one, as in the filters of other devices.
  [[nodiscard]] bool is_likely_mistake() const { return kind_ < Kind::kOtherLevel; }
  [[nodiscard]] std::string Describe() const;

 private:
  // By distance.
  enum class Kind : std::uint8_t {
    kLetterCase,
    kFilterLeadingSlash,
    kTopicLeadingSlash,
    kFilterEmptyLevel,
    kTopicEmptyLevel,
    kWhiteSpace,
    kDollarTopic,
    kStar,
    kTopicGoesOn,
    kMissingLevel,
    kExtraLevel,
    kOtherLevel,
    kUnrelated,
  };

  [[nodiscard]] Kind Classify(std::string_view filter, std::string_view topic);

  // Of the first level that differs; empty if that side has ended.
  std::string_view filter_level_;
  std::string_view topic_level_;
  std::uint32_t common_levels_ = 0;
  Kind kind_;
};

}  // namespace tern::admin
