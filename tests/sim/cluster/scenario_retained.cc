// Retained messages that are spread over six shards, of which each node leads two.
#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"
#include "tests/sim/cluster/unrepaired.h"

namespace tern::sim::cluster {
namespace {

void UseSixShards(Nodes::Options& options) {
  options.shards = 6;
}

void AwaitThreeLeaders(Scene& s) {
  s.Until("each node leads a set", [&] { return s.Leads(0) && s.Leads(1) && s.Leads(2); });
}

// Returns the topics, in the order of a scan.
std::vector<std::string> WriteRetainedPages(Scene& s) {
  constexpr int kTopics = 260;
  constexpr int kTopicsAtOnce = 20;
  Actor& writer = s.Enter("writer", 0);
  std::vector<std::string> topics;
  for (int number = 1; number <= kTopics; ++number) {
    topics.push_back("merged/" + std::to_string(1000 + number));
    writer.Says(topics.back(), 1, true);
    if (number % kTopicsAtOnce == 0) s.Until("they are stored", [&] { return writer.heard(); });
  }
  return topics;
}

void KillLeaderInMergedScan(Scene& s) {
  AwaitThreeLeaders(s);
  const std::vector<std::string> topics = WriteRetainedPages(s);
  std::vector<Actor*> readers{&s.Enter("ephemeral-0", 0), &s.Enter("ephemeral-1", 1)};
  for (Scene::Place number = 0; number < 4; ++number) {
    readers.push_back(
        &s.Enter("durable-" + std::to_string(number), number % 2, Scene::Session::kDurable));
  }
  s.Until("all are there", [&] { return std::ranges::all_of(readers, &Actor::up); });
  for (Actor* reader : readers) reader->Wants(std::string(kMergedScanFilter), 1);
  s.Until("a page has come", [&] { return readers[0]->got() + readers[1]->got() > 0; });
  s.Kill(2, 10 * kSecond);
  for (const Actor* reader : readers) {
    s.Expect(reader->got() < std::ssize(topics) / 2, "the scans are under way");
  }
  for (const Actor* reader : readers) {
    s.Promise("G7", reader->name() + " gets every retained message once and in order", [&] {
      return reader->got() >= std::ssize(topics) && s.ListTopicsGot(*reader) == topics;
    });
  }
}

// Whichever set has the topic, its log stands still while its leader answers reads.
void ReadWhileSetsCannotCommit(Scene& s) {
  AwaitThreeLeaders(s);
  Actor& writer = s.Enter("writer", 0);
  writer.Says("r", 1, true);
  s.Until("there is a value", [&] { return writer.heard(); });
  s.Run(200 * kMillisecond);
  for (Scene::Place from = 0; from < 3; ++from) {
    for (const Scene::Place step : {1U, 2U})
      s.Hold(from, (from + step) % 3, peer::LaneClass::kAppend);
  }
  writer.Says("r", 1, true);
  s.Run(50 * kMillisecond);
  Actor& reader = s.Enter("reader", 1);
  reader.Wants("r");
  s.Until("the reader has a value", [&] { return reader.got() > 0; });
  s.Release();
  s.Until("the newer value is stored", [&] { return writer.heard(); });
  s.Run(300 * kMillisecond);
  reader.Remembers("r");
}

}  // namespace

std::vector<Scenario> RetainedScenarios() {
  return {
      {"leader-dies-in-merged-scan",
       "two of six shards lose their leader between two pages of a wildcard's retained messages",
       3,
       {{Fault::kScanNotRepeated, "every retained message"}},
       KillLeaderInMergedScan,
       UseSixShards},
      {"spread-retained-between-match-and-fetch",
       "a value is on its way to the log of its topic's shard when a reader comes (32)",
       3,
       {{Fault::kRetainedUnstored, "G7 stale retained"}},
       ReadWhileSetsCannotCommit,
       UseSixShards},
  };
}

}  // namespace tern::sim::cluster
