// Clients at the limits of their sessions: what would make room is never left unread (G9).
#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

constexpr int kLimit = 4;

void SmallLimits(Nodes::Options& options) {
  options.each.settings.max_queued_messages = kLimit;
  options.each.settings.receive_maximum = 2 * kLimit;
}

void FillsItsOwnQueue(Scene& s) {
  Actor& client = s.Enter("client", s.FindLeaderOf("client"), Scene::Session::kDurable);
  client.Wants("t", 1);
  client.AnswersWithin(kSecond);
  s.Until("it is there", [&] { return client.subscribed(); });
  for (int i = 0; i < kLimit; ++i) client.Says("t", 1);
  s.Until("it has answered them", [&] { return client.got() == kLimit && client.Idle(); });
  client.Says("elsewhere", 1);
  s.Promise("G9", "what follows its acknowledgements is read", [&] { return client.heard(); });
}

void BurstOfQos2(Scene& s) {
  Actor& client = s.Enter("client", s.FindLeaderOf("client"), Scene::Session::kDurable);
  client.Speaks(tern::mqtt::Version::k311);
  s.Until("it is there", [&] { return client.up(); });
  for (int i = 0; i < 8 * kLimit; ++i) client.Says("t", 2);
  s.Promise("G9", "the PUBRELs behind them are read", [&] { return client.heard(); });
}

}  // namespace

std::vector<Scenario> LimitScenarios() {
  return {
      {"full-queue-self-subscriber",
       "its own acknowledgements are what empties the queue that it has filled (20)",
       3,
       {{Fault::kQueuePushesBack, "G9 waits in vain"}},
       FillsItsOwnQueue,
       SmallLimits},
      {"3.1.1-qos-2-burst",
       "it knows no window, and sends four of them before its first PUBREL (20)",
       3,
       {{Fault::kUnreleasedPushBack, "G9 waits in vain"}},
       BurstOfQos2,
       SmallLimits},
  };
}

}  // namespace tern::sim::cluster
