#include "cluster/directory/serving_set.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/directory/disks.h"

namespace tern::directory {
namespace {

// The first three nodes have all replicas. Node N is bit N - 1 of a set.
class ServingSetTest : public testing::Test {
 protected:
  void Start(std::size_t count) {
    std::vector<std::string> names(count);
    FoundEntry found;
    found.shards = 2;
    found.replicas = 3;
    for (std::size_t place = 0; place < count; ++place) {
      names[place] = "tern-" + std::to_string(place);
      if (place < 3) found.founders.push_back({names[place], Disk(place + 1), "h:1", kFormat});
      graph.running.set(place);
      graph.links[place].set().reset(place);
    }
    Apply(found);
    for (std::size_t place = 0; place < count; ++place) {
      const Registration registration{names[place], Disk(place + 1), "h:1", {1, 1}, kFormat};
      if (place >= 3) Apply(AdmitEntry{registration});
      Apply(RegisterEntry{registration});
      Apply(UpEntry{NodeId(place + 1), Incarnation(1)});
    }
    ASSERT_EQ(directory.nodes().Up().size(), count);
  }
  void Apply(const Entry& entry) {
    Applied applied;
    ASSERT_TRUE(directory.Apply(EncodeEntry(entry), applied).ok());
  }
  void Cut(std::size_t a, std::size_t b) {
    graph.links[a - 1].reset(b - 1);
    graph.links[b - 1].reset(a - 1);
  }
  [[nodiscard]] std::optional<NodeSet> Choose(std::uint64_t leader) const {
    const raft::ReplicaId voters[] = {raft::ReplicaId(1), raft::ReplicaId(2), raft::ReplicaId(3)};
    return ChooseServingSet(graph, directory, voters, NodeId(leader));
  }

  static constexpr FormatVersion kFormat{13};
  Directory directory;
  LinkGraph graph;
};

TEST_F(ServingSetTest, KeepsTheNodesThatAreUpAndThenTheLeader) {
  Start(3);
  EXPECT_EQ(Choose(1), NodeSet(0b111));
  Cut(1, 2);
  EXPECT_EQ(Choose(1), NodeSet(0b101));
  EXPECT_EQ(Choose(2), NodeSet(0b110));
  Apply(DownEntry{NodeId(1), Incarnation(1), DownEntry::Why::kLease});
  EXPECT_EQ(Choose(1), NodeSet(0b110));
}

TEST_F(ServingSetTest, AvoidsAnUnsteadyLinkOnlyIfANodeHasToGoAnyway) {
  Start(3);
  graph.unsteady_links[2] = 0b001;
  EXPECT_EQ(Choose(1), NodeSet(0b111));
  Cut(1, 2);
  Apply(DownEntry{NodeId(2), Incarnation(1), DownEntry::Why::kLease});
  EXPECT_EQ(Choose(1), NodeSet(0b110));
}

TEST_F(ServingSetTest, PrefersAServerToAnArbiter) {
  Start(3);
  Apply(ProfileEntry{NodeId(1), Incarnation(1), {"", true, 3}});
  Cut(1, 2);
  EXPECT_EQ(Choose(3), NodeSet(0b110));
}

TEST_F(ServingSetTest, AQuorumComesBeforeSize) {
  Start(5);
  for (const std::size_t node : {1, 4, 5}) {
    Cut(node, 2);
    Cut(node, 3);
  }
  EXPECT_EQ(Choose(1), NodeSet(0b00110));
}

TEST_F(ServingSetTest, AHungDiskServesButIsNoPartOfAQuorum) {
  Start(3);
  graph.hung_disks = 0b001;
  EXPECT_EQ(Choose(1), NodeSet(0b111));
  Cut(2, 3);
  EXPECT_EQ(Choose(1), std::nullopt);
}

TEST_F(ServingSetTest, FindsOneAmongTensOfThousandsOfCliques) {
  Start(32);
  for (std::size_t node = 1; node < 32; node += 2) Cut(node, node + 1);
  EXPECT_EQ(Choose(3).value().count(), 16U);
}

}  // namespace
}  // namespace tern::directory
