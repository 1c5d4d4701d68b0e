#include "broker/store/state/filter_map.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <map>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/state/session_records.h"

namespace tern::replica {
namespace {

using FilterEntries = std::vector<std::pair<std::string, int>>;

FilterEntries ListEntries(const FilterMap<int>& map) {
  FilterEntries entries;
  for (const auto& [filter, value] : map) entries.emplace_back(filter, value);
  return entries;
}

// Some are prefixes of others, have bytes above 127, or are longer than a block.
std::string MakeFilter(std::size_t number) {
  std::string filter = std::to_string(number);
  if (number % 7 == 0) filter.insert(0, "\xC3\xA4");
  if (number % 11 == 0) filter.append(300, 'y');
  if (number % 199 == 0) filter.resize(65'535, 'x');
  return filter;
}

TEST(FilterMap, BehavesLikeAStandardMapWhileItGrowsAndShrinks) {
  std::mt19937 random(1);
  FilterMap<int> map;
  std::map<std::string, int> model;
  for (const unsigned insert_percent : {90U, 50U, 5U, 70U, 0U}) {
    for (int step = 0; step < 3000; ++step) {
      const std::string filter = MakeFilter(random() % 600);
      if (random() % 100 < insert_percent) {
        ASSERT_EQ(map.Insert(filter, step), model.emplace(filter, step).second);
      } else {
        ASSERT_EQ(map.Erase(filter), model.erase(filter) == 1);
      }
      ASSERT_EQ(map.size(), model.size());
      const std::string probe = MakeFilter(random() % 600);
      int* found = map.Find(probe);
      ASSERT_EQ(found != nullptr, model.contains(probe));
      if (found != nullptr) {
        ASSERT_EQ(++*found, ++model[probe]);
      }
      const auto after = map.UpperBound(probe);
      const auto expected = model.upper_bound(probe);
      ASSERT_EQ(after == std::as_const(map).end(), expected == model.end());
      if (expected != model.end()) {
        ASSERT_EQ((*after).first, expected->first);
      }
    }
    ASSERT_TRUE(ListEntries(map) == FilterEntries(model.begin(), model.end()));
  }
}

TEST(FilterMap, IsEmptyAndUsableAfterItsLastEntryIsErased) {
  FilterMap<int> map;
  EXPECT_FALSE(map.Erase("a"));
  map.Insert("a", 1);
  EXPECT_TRUE(map.Erase("a"));
  EXPECT_TRUE(map.begin() == map.end());
  EXPECT_TRUE(map.UpperBound("") == std::as_const(map).end());
  EXPECT_EQ(map.Find("a"), nullptr);
  EXPECT_EQ(map.CountBytes(), 0U);
  map.Insert("b", 2);
  for (const auto& [filter, value] : map) ++value;
  EXPECT_EQ(ListEntries(map), (FilterEntries{{"b", 3}}));
}

TEST(FilterMap, ASubscriptionCostsLittleMoreThanItsFilter) {
  constexpr std::size_t kFilterBytes = 20;
  const auto make = [](std::size_t number) {
    return "site/channel/" + std::to_string(1'000'000 + number);
  };
  for (const std::size_t count : {50U, 10'000U}) {
    KeptSubscriptions map;
    for (std::size_t i = 0; i < count; ++i) map.Insert(make(i), {});
    EXPECT_LE(map.CountBytes(), count * (kFilterBytes + 24));
    for (std::size_t i = 0; i < count; ++i) {
      if (i % 10 != 0) map.Erase(make(i));
    }
    EXPECT_LE(map.CountBytes(), count / 10 * (kFilterBytes + 24) * 3) << "memory is given back";
  }
}

}  // namespace
}  // namespace tern::replica
