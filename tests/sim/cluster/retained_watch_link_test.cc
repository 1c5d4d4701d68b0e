// The evidence on which the checker excuses a retained write, taken from real reactors.
#include <gtest/gtest.h>

#include "storage/base/log.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

// A node stops while a retained write waits for its stalled store.
bool IsReportedAfterStall(Micros stall) {
  log::SetLevel(log::Level::kError);
  Nodes::Options options;
  options.step_max = 2 * kMillisecond;
  Scene s(options, 1, false);
  Actor& writer = s.Enter("writer", s.other(0));
  writer.Says("r/1", 1, true);
  s.Until("the first value is stored", [&] { return writer.heard(); });
  s.StallStore(s.other(0), stall);
  writer.Says("r/1", 1, true);
  s.Run(50 * kMillisecond);
  s.Stop(s.other(0), kSecond);
  s.Until("the node has stopped", [&] { return !s.Lives(s.other(0)); });
  return s.Happened(mqtt::Kind::kUnconfirmed, 0);
}

TEST(RetainedWatch, ReportsAWriteThatAStoppingNodeGivesUp) {
  EXPECT_TRUE(IsReportedAfterStall(10 * kSecond));
}

TEST(RetainedWatch, IgnoresAWriteThatIsConfirmedDuringTheStop) {
  EXPECT_FALSE(IsReportedAfterStall(500 * kMillisecond));
}

}  // namespace
}  // namespace tern::sim::cluster
