// Nodes with empty disks become one cluster, whatever they hear in which order.
#include "cluster/life/founding.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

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

Card VotingCardOf(int number) {
  Card card = CardOf(number);
  card.vote.emplace();
  return card;
}

// The first node knows the result of the vote, so these tests cover the consent alone;
// bootstrap_sim_test.cc covers the vote.
std::vector<Founding> Nodes(int count) {
  Card first = VotingCardOf(0);
  Record& decision = first.vote->proposal.emplace(Record{ClusterOf(0), 16, {}});
  for (int i = 0; i < count; ++i) decision.founders.push_back(CardOf(i).self);
  first.vote->decided = true;
  std::vector<Founding> nodes;
  for (int i = 0; i < count; ++i) nodes.emplace_back(i == 0 ? first : CardOf(i), ClusterOf(i));
  return nodes;
}

void Ask(Founding& from, Founding& to) {
  const Card shown = from.card();
  EXPECT_THAT(to.Heard(shown), IsEmpty());
  EXPECT_THAT(from.Heard(to.card()), IsEmpty());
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

TEST(Founding, ANodeOfAnOlderReleaseIsRefused) {
  Founding node(CardOf(0), ClusterOf(0));
  EXPECT_THAT(node.Heard(CardOf(1)), HasSubstr("run different versions")) << "it does not vote";
  Card other = VotingCardOf(1);
  other.sections = 3;
  EXPECT_THAT(node.Heard(other), HasSubstr("run different versions"));
}

TEST(Founding, NobodyGoesOnBeforeAllHaveConsented) {
  std::vector<Founding> nodes = Nodes(3);
  Ask(nodes[1], nodes[2]);
  EXPECT_FALSE(nodes[1].card().record);
  Ask(nodes[0], nodes[2]);
  ASSERT_TRUE(nodes[0].card().record);
  EXPECT_FALSE(nodes[0].card().complete) << "tern-1 has not been heard to agree";
  EXPECT_THAT(nodes[0].Missing(), HasSubstr("tern-1"));
  Ask(nodes[0], nodes[1]);
  EXPECT_TRUE(nodes[0].card().complete);
  EXPECT_FALSE(nodes[1].card().complete) << "it has not heard tern-2 agree";
}

TEST(Founding, AConsentIsForEver) {
  std::vector<Founding> nodes = Nodes(3);
  Ask(nodes[0], nodes[1]);
  Ask(nodes[0], nodes[2]);
  Ask(nodes[0], nodes[2]);
  const Record agreed = *nodes[2].card().record;
  // tern-2 is started again with what it kept.
  Founding again(nodes[2].card(), ClusterOf(9));
  Card other = VotingCardOf(3);
  other.record = Record{ClusterOf(8), 16, {CardOf(2).self, CardOf(3).self, CardOf(4).self}};
  EXPECT_THAT(again.Heard(other), HasSubstr("different clusters"));
  EXPECT_EQ(*again.card().record, agreed);
}

TEST(Founding, NodesThatDoNotFitAreRefusedWithASentenceThatNamesBoth) {
  Founding node(CardOf(0), ClusterOf(0));
  Card other = VotingCardOf(1);
  other.expect = 5;
  EXPECT_THAT(node.Heard(other), testing::AllOf(HasSubstr("tern-0"), HasSubstr("tern-1"),
                                                HasSubstr("cluster.expect"), HasSubstr("5")));
  other = VotingCardOf(1);
  other.shards = 8;
  EXPECT_THAT(node.Heard(other), HasSubstr("cluster.shards"));
  other = VotingCardOf(1);
  other.self.name = "tern-0";
  EXPECT_THAT(node.Heard(other), HasSubstr("the same name"));
  other = VotingCardOf(1);
  other.record = Record{ClusterOf(1), 16, {CardOf(0).self, CardOf(1).self}};
  other.record->founders[0].disk[1] = 1;
  EXPECT_THAT(node.Heard(other), HasSubstr("had a different data directory"));
}

TEST(Founding, ANodeOutsideTheRecordWaitsToJoin) {
  Founding node(CardOf(0), ClusterOf(0));
  Card other = VotingCardOf(1);
  other.record = Record{ClusterOf(1), 16, {CardOf(1).self, CardOf(2).self}};
  EXPECT_THAT(node.Heard(other), IsEmpty());
  EXPECT_THAT(node.Heard(VotingCardOf(3)), IsEmpty());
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
