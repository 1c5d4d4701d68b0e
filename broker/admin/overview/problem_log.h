// The current problems and those of the last day, made from successive checks. Pure; times are
// seconds since the Unix epoch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "ternmq/admin/v1/problems.pb.h"

namespace tern::admin {

struct ProblemCheck {
  struct Finding {
    ternmq::admin::v1::ProblemItem item;
    std::int64_t grace_s = 0;  // listed only after it has lasted this long
    bool is_over = false;      // It came and went between two checks.
  };
  std::vector<Finding> findings;
  // Whether the check could not have found that problem. It then stays as it was.
  std::function<bool(const ternmq::admin::v1::ProblemItem&)> is_unchecked = [](const auto&) {
    return false;
  };
};

class ProblemLog {
 public:
  static constexpr std::int64_t kSpanSeconds = 86'400;
  // A problem that returns this soon continues its entry.
  static constexpr std::int64_t kFlapSeconds = 300;
  // By kind, so that a flood of one kind evicts no other.
  static constexpr std::size_t kResolvedPerKindMax = 50;

  void Update(ProblemCheck check, std::int64_t now_s);
  // Adds the past that another node knows. The latest Update() decides what is current.
  void Import(const ternmq::admin::v1::ListProblemsResponse& other, std::int64_t now_s);
  // Sets `problems` and `resolved`.
  void Read(ternmq::admin::v1::ListProblemsResponse& response) const;

 private:
  using Item = ternmq::admin::v1::ProblemItem;
  using Key = std::tuple<std::string, std::string, std::string, std::string>;

  [[nodiscard]] static Key MakeKey(const Item& item);
  // The entry of that problem that reaches into the interval or near it; null if there is none.
  [[nodiscard]] Item* FindEntry(const Item& item, std::int64_t from_s, std::int64_t to_s);
  void ImportItem(const Item& item, std::int64_t now_s);
  void SortAndTrim(std::int64_t now_s);

  std::vector<Item> entries_;                  // in the order of the response
  std::map<Key, std::int64_t> found_since_s_;  // of the latest check's findings
  decltype(ProblemCheck::is_unchecked) is_unchecked_ = ProblemCheck().is_unchecked;
};

}  // namespace tern::admin
