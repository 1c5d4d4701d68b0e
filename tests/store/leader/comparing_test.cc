// The leader has replicas look at their states slice by slice, and stops when all has been seen.
#include "broker/store/leader/replica_comparer.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

class ComparingTest : public testing::Test {
 protected:
  LedStore& store() { return static_cast<LedStore&>(rig_.tested()); }
  // A minute in steps of a turn now and then; what was looked at, by shard.
  std::map<std::uint32_t, std::vector<std::string>> Minute() {
    auto& looked = store().membership().hashed_parts;
    looked.clear();
    for (int step = 0; step < 200; ++step) {
      rig_.Pass(300);
      store().Settle();
    }
    return looked;
  }

  StoreRig rig_{{}, MakeLedStore};
};

TEST_F(ComparingTest, WhoIsAloneComparesNothing) {
  rig_.Claim("c", {.expiry_s = 100});
  EXPECT_TRUE(Minute().empty());
}

TEST_F(ComparingTest, EachSliceIsLookedAtOnceAndAgainWhenSomethingHasChanged) {
  constexpr int kClients = 3000;
  for (int i = 0; i < kClients; ++i) {
    rig_.Subscribe(rig_.Claim("c" + std::to_string(i), {.expiry_s = 100}), "t", mqtt::QoS::k1);
  }
  store().node_store().node().compares_replicas = true;
  const auto first = Minute();
  ASSERT_EQ(first.size(), LedStore::kShards);
  for (const auto& [shard, slices] : first) {
    // 750 sessions with a subscription each weigh more than one slice may.
    ASSERT_EQ(slices.size(), 2U) << shard;
    const std::string end = slices[0].substr(slices[0].find(" up to ") + 7);
    EXPECT_EQ(slices[0], "from the beginning up to " + end);
    EXPECT_EQ(slices[1], "after " + end + " up to outbox and counters");
  }
  const std::size_t entries = store().host().entries();
  EXPECT_TRUE(Minute().empty());
  EXPECT_EQ(store().host().entries(), entries);

  rig_.Publish("kept", "m", mqtt::QoS::k1, true);
  EXPECT_EQ(Minute().size(), 1U) << "the shard that has the value";
  EXPECT_TRUE(Minute().empty());
}

}  // namespace
}  // namespace tern::replica
