#include "broker/tenancy/usage/fair_backlog.h"

#include <gmock/gmock.h>

#include <string>

namespace tern::tenancy {
namespace {

using testing::ElementsAre;
using testing::Pair;

constexpr auto kIgnoreCredit = [](const auto&...) {};

TEST(FairBacklog, ServiceGoesToAllTenantsEvenlyWhateverTheSizesOfMessages) {
  FairBacklog<int> backlog;
  for (const int tenant : {1, 2}) backlog.Add(tenant, 1'000'000);
  backlog.Add(3, 5000);
  std::map<int, std::uint64_t> credits;
  for (int i = 0; i < 200; ++i) {
    backlog.Remove(1, i % 2 == 0 ? 1 : 2049, Departure::kServed,
                   [&credits](int tenant, std::uint64_t bytes) { credits[tenant] += bytes; });
  }
  EXPECT_EQ(credits[3], 5000U);
  EXPECT_EQ(credits[1] + credits[2], 200'000U);
  EXPECT_NEAR(static_cast<double>(credits[1]), 100'000, 1024);
  EXPECT_EQ(backlog.total(), 1'800'000U);
}

TEST(FairBacklog, ADropGoesToItsTenantAndTheRestToThoseWhoPaidForIt) {
  FairBacklog<std::string> backlog;
  backlog.Add("loud", 10'000);
  backlog.Add("quiet", 3000);
  backlog.Remove("loud", 2000, Departure::kDropped, kIgnoreCredit);
  EXPECT_THAT(backlog.charges(), ElementsAre(Pair("loud", 8000), Pair("quiet", 3000)));
  backlog.Remove("loud", 7000, Departure::kServed, kIgnoreCredit);
  EXPECT_THAT(backlog.charges(), ElementsAre(Pair("loud", 4000)));
  backlog.Remove("quiet", 3000, Departure::kDropped, kIgnoreCredit);
  EXPECT_THAT(backlog.charges(), ElementsAre(Pair("loud", 1000)));
}

TEST(FairBacklog, AGigabyteIsDividedInFewSteps) {
  FairBacklog<int> backlog;
  for (int tenant = 0; tenant < 100; ++tenant) backlog.Add(tenant, tenant == 7 ? 1U << 31U : 10);
  int steps = 0;
  backlog.Serve(1U << 30U, [&steps](const auto&...) { ++steps; });
  EXPECT_LT(steps, 600);
  EXPECT_THAT(backlog.charges(), ElementsAre(Pair(7, (1U << 30U) + 990)));
}

}  // namespace
}  // namespace tern::tenancy
