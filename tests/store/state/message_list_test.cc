#include "broker/store/state/message_list.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <iterator>
#include <map>
#include <random>
#include <tuple>

#include "tests/support/seed.h"

namespace tern::replica {
namespace {

auto DescribeEntry(const QueuedMessage& entry) {
  return std::tuple(entry.sequence, entry.expires_at_ms, entry.body, entry.cost, entry.qos,
                    entry.retain, entry.received, entry.grouped);
}

// Applies random changes to a list and to a map.
class PackedList : public testing::Test {
 protected:
  std::uint64_t Below(std::uint64_t bound) { return random_() % bound; }
  // Of any magnitude.
  std::uint64_t PickNumber() {
    const std::uint64_t shift = Below(64);
    return random_() >> shift;
  }

  void Append() {
    QueuedMessage entry;
    entry.sequence = last_ += Below(8) == 0 ? 1 + Below(300) : 1;
    if (Below(2) == 0) entry.expires_at_ms = PickNumber();
    if (Below(4) == 0) entry.body = PickNumber();
    entry.cost = static_cast<std::uint32_t>(PickNumber());
    entry.qos = static_cast<mqtt::QoS>(Below(3));
    entry.retain = Below(2) == 0;
    entry.received = Below(2) == 0;
    entry.grouped = Below(2) == 0;
    model_[last_] = DescribeEntry(entry);
    list_.Append(std::move(entry));
  }

  void Remove(std::uint64_t sequence) {
    QueuedMessage* const entry = list_.Edit(sequence);
    ASSERT_EQ(entry != nullptr, model_.erase(sequence) == 1);
    if (entry != nullptr) list_.Remove(*entry);
  }

  void RemoveMultiples(std::size_t from, std::uint64_t divisor) {
    list_.RemoveIf(from, [&](QueuedMessage& entry) { return entry.sequence % divisor == 0; });
    for (auto at = std::next(model_.begin(), from); at != model_.end();) {
      at = at->first % divisor == 0 ? model_.erase(at) : std::next(at);
    }
  }

  void Change() {
    switch (Below(8)) {
      case 0:
      case 1:
        for (std::uint64_t left = Below(200); left > 0; --left) Append();
        return;
      case 2:
      case 3:
        stored_ += Below(last_ - stored_ + 1);
        return list_.Pack(stored_, packed_);
      case 4:
        return Remove(Below(last_ + 2));
      case 5:
        return RemoveMultiples(Below(std::min<std::size_t>(model_.size(), 99) + 1), 1 + Below(30));
      default:
        for (auto left = Below(100); left > 0 && !model_.empty(); --left) {
          Remove(model_.begin()->first);
        }
    }
  }

  void Compare() {
    ASSERT_EQ(list_.size(), model_.size());
    ASSERT_EQ(list_.empty(), model_.empty());
    ASSERT_EQ(list_.last_sequence(), model_.empty() ? 0 : model_.rbegin()->first);
    ASSERT_EQ(packed_, list_.size() - list_.unpacked()[0].size() - list_.unpacked()[1].size());
    const std::uint64_t from = Below(2) == 0 ? 0 : Below(last_ + 2);
    auto at = list_.LowerBound(from);
    for (auto expected = model_.lower_bound(from); expected != model_.end(); ++expected, ++at) {
      ASSERT_TRUE(at && DescribeEntry(*at) == expected->second) << expected->first;
    }
    ASSERT_FALSE(at);
    ASSERT_FALSE(list_.At(model_.size()));
    if (model_.empty()) return;
    const std::size_t place = Below(model_.size());
    ASSERT_EQ(list_.At(place)->sequence, std::next(model_.begin(), place)->first);
  }

  std::mt19937_64 random_{TestSeed()};
  std::uint64_t packed_ = 0;
  std::uint64_t last_ = 0;
  std::uint64_t stored_ = 0;
  MessageList list_;
  std::map<std::uint64_t, decltype(DescribeEntry({}))> model_;
};

TEST_F(PackedList, BehavesLikeAMap) {
  int packed_steps = 0;
  for (int step = 0; step < 3000; ++step) {
    ASSERT_NO_FATAL_FAILURE(Change()) << step;
    ASSERT_NO_FATAL_FAILURE(Compare()) << step;
    packed_steps += packed_ != 0 ? 1 : 0;
  }
  EXPECT_GT(packed_steps, 300);
  list_.Clear();
  EXPECT_EQ(packed_, 0U);
}

TEST_F(PackedList, UnpacksOnlyWhatAChangeNeeds) {
  for (int i = 0; i < 1000; ++i) Append();
  list_.Pack(last_, packed_);
  Compare();
  EXPECT_EQ(packed_, 1000U);
  Remove(model_.begin()->first);
  EXPECT_EQ(packed_, 1000U - 64);
  Remove(last_);
  EXPECT_EQ(packed_, 0U);
  list_.Pack(last_, packed_);
  EXPECT_EQ(packed_, 998U);
}

}  // namespace
}  // namespace tern::replica
