// What a fleet costs as the cluster grows, in counts that do not depend on the machine.
#include <gtest/gtest.h>

#include <cstdint>
#include <iostream>

#include "storage/base/log.h"
#include "tests/sim/cluster/work_count.h"

namespace tern::sim::cluster {
namespace {

class FleetCost : public testing::TestWithParam<std::uint32_t> {};

TEST_P(FleetCost, OnlyCleanDevicesCostEveryNode) {
  log::SetLevel(log::Level::kError);
  const std::uint64_t nodes = GetParam();
  const FleetWork work = CountFleetWork(GetParam());
  for (const auto& [name, each] :
       {std::pair("durable", work.durable), {"clean", work.clean}, {"crash", work.crash}}) {
    std::cout << nodes << " nodes, " << work.devices << " devices, " << name << ": " << each.frames
              << " frames, " << each.route_frames << " of routes, " << each.routes << " routes, "
              << each.scanned << " scanned\n";
  }
  EXPECT_EQ(work.durable.routes, 0U);
  EXPECT_EQ(work.durable.route_frames, 0U);
  EXPECT_EQ(work.clean.routes, work.devices * (nodes - 1));
  EXPECT_EQ(work.durable.scanned + work.clean.scanned, 0U);
  // The two shards that change hands have seven routes each, however many devices there are.
  EXPECT_GE(work.crash.routes, (nodes - 2) * 2 * 7);
  EXPECT_LE(work.crash.routes, (nodes - 1) * 3 * 2 * 7);
}

INSTANTIATE_TEST_SUITE_P(Nodes, FleetCost, testing::Values(3, 12, 32));

}  // namespace
}  // namespace tern::sim::cluster
