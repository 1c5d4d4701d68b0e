// Nodes with empty disks become one cluster, whatever they hear in which order.
#include "cluster/life/founding.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <random>
#include <vector>

namespace tern::life {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

Card CardOf(int number, std::uint16_t expect = 3) {
  Card card;
  card.self.name = "tern-" + std::to_string(number);
  card.self.disk[0] = static_cast<std::uint8_t>(number + 1);
  card.self.address = "host-" + std::to_string(number) + ":7883";
  card.expect = expect;
  card.shards = 16;
  return card;
}

directory::ClusterId ClusterOf(int number) {
  directory::ClusterId cluster{};
  cluster[0] = static_cast<std::uint8_t>(number);
  return cluster;
}

std::vector<Founding> Nodes(int count, std::uint16_t expect = 3) {
  std::vector<Founding> nodes;
  for (int i = 0; i < count; ++i) nodes.emplace_back(CardOf(i, expect), ClusterOf(i));
  return nodes;
}

// The card as version 1 has it. Nodes that receive such cards agree without a vote, so these tests
// cover the consent alone; bootstrap_sim_test.cc covers the vote.
Card StripVote(Card card) {
  card.vote.reset();
  return card;
}

void Ask(Founding& from, Founding& to) {
  const Card shown = StripVote(from.card());
  EXPECT_THAT(to.Heard(shown), IsEmpty());
  EXPECT_THAT(from.Heard(StripVote(to.card())), IsEmpty());
  from.RecordAnswer(to.card().self.address, to.card().self.name, shown);
}

TEST(Founding, ThreeNodesAgreeWhateverTheOrder) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    std::vector<Founding> nodes = Nodes(3);
    for (int i = 0; i < 200; ++i) {
      const std::size_t from = random() % 3;
      const std::size_t to = random() % 3;
      if (from != to) Ask(nodes[from], nodes[to]);
    }
    for (const Founding& node : nodes) {
      ASSERT_TRUE(node.card().complete);
      EXPECT_TRUE(node.Done());
      EXPECT_EQ(node.card().record, nodes[0].card().record);
      EXPECT_EQ(node.card().record->founders.size(), 3U);
    }
  }
}

TEST(Founding, RetainedMessagesAreSpreadOnlyIfAllFoundersAcceptIt) {
  for (const int older : {-1, 0, 2}) {
    std::vector<Founding> nodes;
    for (int i = 0; i < 3; ++i) {
      Card card = CardOf(i);
      card.sections = 3;
      card.spreads_retained = i != older;
      nodes.emplace_back(card, ClusterOf(i));
    }
    for (std::size_t i = 0; i < 9; ++i) Ask(nodes[i % 3], nodes[(i + 1) % 3]);
    for (const Founding& node : nodes) {
      ASSERT_TRUE(node.card().complete);
      EXPECT_EQ(node.card().record->retained_stride(), older < 0 ? 1 : 3);
      EXPECT_EQ(node.card().spreads_retained, older < 0);
      EXPECT_EQ(DecodeCard(EncodeCard(node.card())), node.card());
    }
  }
}

TEST(Founding, NobodyGoesOnBeforeAllHaveConsented) {
  std::vector<Founding> nodes = Nodes(3);
  Ask(nodes[0], nodes[1]);
  EXPECT_FALSE(nodes[0].card().record);
  Ask(nodes[0], nodes[2]);
  ASSERT_TRUE(nodes[0].card().record);
  EXPECT_FALSE(nodes[0].card().complete) << "tern-1 has not been heard to agree";
  EXPECT_THAT(nodes[0].Missing(), HasSubstr("tern-1"));
  Ask(nodes[0], nodes[2]);
  Ask(nodes[0], nodes[1]);
  EXPECT_TRUE(nodes[0].card().complete);
  EXPECT_FALSE(nodes[1].card().complete) << "it has not heard tern-2";
}

// ATTACKS 36: six empty nodes that expect three, a bad moment of DNS, and restarts. In how many of
// 300 runs a node belongs to two clusters.
int RunsWithANodeInTwoClusters(bool consent_is_kept) {
  int runs = 0;
  for (unsigned seed = 0; seed < 300; ++seed) {
    std::mt19937 random(seed);
    std::vector<std::optional<Founding>> nodes(6);
    for (int i = 0; i < 6; ++i) nodes[i].emplace(CardOf(i), ClusterOf(i));
    for (int i = 0; i < 300; ++i) {
      const int from = static_cast<int>(random() % 6);
      const int to = static_cast<int>(random() % 6);
      const Card card = nodes[from]->card();
      if (from != to) {
        static_cast<void>(nodes[to]->Heard(StripVote(card)));
        static_cast<void>(nodes[from]->Heard(StripVote(nodes[to]->card())));
      } else if (!card.complete) {
        nodes[from].emplace(consent_is_kept ? card : CardOf(from), ClusterOf(from));
      }
    }
    std::map<std::string, Record> cluster_of;
    bool twice = false;
    for (const auto& node : nodes) {
      if (!node->card().complete) continue;
      const Record& record = *node->card().record;
      for (const Founder& founder : record.founders) {
        twice |= cluster_of.try_emplace(founder.name, record).first->second != record;
      }
    }
    runs += twice ? 1 : 0;
  }
  return runs;
}

TEST(Founding, SixEmptyNodesExpect3) {
  EXPECT_EQ(RunsWithANodeInTwoClusters(true), 0);
  EXPECT_GT(RunsWithANodeInTwoClusters(false), 0) << "without the repair";
}

TEST(Founding, AConsentIsForEver) {
  std::vector<Founding> nodes = Nodes(3);
  Ask(nodes[0], nodes[1]);
  Ask(nodes[0], nodes[2]);
  Ask(nodes[0], nodes[2]);
  const Record agreed = *nodes[2].card().record;
  // tern-2 is started again with what it kept.
  Founding again(nodes[2].card(), ClusterOf(9));
  Card other = CardOf(3);
  other.record = Record{ClusterOf(8), 16, {CardOf(2).self, CardOf(3).self, CardOf(4).self}};
  EXPECT_THAT(again.Heard(other), HasSubstr("different clusters"));
  EXPECT_EQ(*again.card().record, agreed);
}

TEST(Founding, NodesThatDoNotFitAreRefusedWithASentenceThatNamesBoth) {
  Founding node(CardOf(0), ClusterOf(0));
  Card other = CardOf(1);
  other.expect = 5;
  EXPECT_THAT(node.Heard(other), testing::AllOf(HasSubstr("tern-0"), HasSubstr("tern-1"),
                                                HasSubstr("cluster.expect"), HasSubstr("5")));
  other = CardOf(1);
  other.shards = 8;
  EXPECT_THAT(node.Heard(other), HasSubstr("cluster.shards"));
  other = CardOf(1);
  other.self.name = "tern-0";
  EXPECT_THAT(node.Heard(other), HasSubstr("the same name"));
  other = CardOf(1);
  other.record = Record{ClusterOf(1), 16, {CardOf(0).self, CardOf(1).self}};
  other.record->founders[0].disk[1] = 1;
  EXPECT_THAT(node.Heard(other), HasSubstr("had a different data directory"));
}

TEST(Founding, ANodeOutsideTheRecordWaitsToJoin) {
  Founding node(CardOf(0), ClusterOf(0));
  Card other = CardOf(1);
  other.record = Record{ClusterOf(1), 16, {CardOf(1).self, CardOf(2).self}};
  EXPECT_THAT(node.Heard(other), IsEmpty());
  EXPECT_THAT(node.Heard(CardOf(3)), IsEmpty());
  EXPECT_FALSE(node.card().record);
  EXPECT_THAT(node.ListFounderAddresses(), testing::ElementsAre("host-1:7883", "host-2:7883"));
}

TEST(Founding, WhoHasGoneOnIsNotWaitedFor) {
  std::vector<Founding> nodes = Nodes(3);
  Ask(nodes[0], nodes[1]);
  Ask(nodes[0], nodes[2]);
  Ask(nodes[0], nodes[2]);
  Ask(nodes[0], nodes[1]);
  ASSERT_TRUE(nodes[0].card().complete);
  Ask(nodes[2], nodes[1]);
  nodes[1].Gone("tern-0");
  EXPECT_TRUE(nodes[1].card().complete);
}

TEST(Cards, ComeBackAsTheyWere) {
  Card card = CardOf(1);
  EXPECT_EQ(DecodeCard(EncodeCard(card)), card);
  card.record = Record{ClusterOf(7), 16, {CardOf(0).self, CardOf(1).self}};
  card.complete = true;
  card.left = "instance";
  const std::vector<std::uint8_t> bytes = EncodeCard(card);
  EXPECT_EQ(DecodeCard(bytes), card);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(DecodeCard(std::span(bytes).first(size)), std::nullopt);
  }
}

TEST(Cards, Version2IsVersion1FollowedByTheVote) {
  Card card = CardOf(1);
  std::vector<std::uint8_t> expected = EncodeCard(card);
  ASSERT_EQ(expected[0], 1);
  expected[0] = 2;
  const std::size_t vote_at = expected.size();
  expected.resize(vote_at + 24 + 24 + 1);
  expected[vote_at] = 7;
  expected[vote_at + 8] = 9;
  Vote& vote = card.vote.emplace();
  vote.promised = {7, {9}};
  EXPECT_EQ(EncodeCard(card), expected);
  EXPECT_EQ(DecodeCard(expected), card);

  vote.accepted = {6, {3}};
  vote.proposal = Record{ClusterOf(7), 16, {CardOf(0).self, CardOf(1).self}};
  const std::vector<std::uint8_t> bytes = EncodeCard(card);
  EXPECT_EQ(DecodeCard(bytes), card);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_EQ(DecodeCard(std::span(bytes).first(size)), std::nullopt);
  }
  vote.accepted.round = 8;
  EXPECT_EQ(DecodeCard(EncodeCard(card)), std::nullopt) << "accepted above its promise";
}

}  // namespace
}  // namespace tern::life
