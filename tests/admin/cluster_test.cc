// The ways to run a method on other nodes, with three tables that answer each other's bytes.
#include "broker/admin/nodes/cluster.h"

#include <gmock/gmock.h>

#include <map>

#include "broker/admin/nodes/in_force.h"
#include "broker/admin/nodes/routes.h"
#include "ternmq/admin/v1/accounts.pb.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Property;

class ThreeNodes : public testing::Test {
 protected:
  class Links final : public NodeList {
   public:
    explicit Links(ThreeNodes& test) : test_(test) {}

    Outcome ListMembers(std::vector<Member>& members) override {
      members = test_.members_;
      return test_.listing_;
    }
    Outcome FindLeaders(const std::vector<std::uint32_t>& shards,
                        std::vector<std::string>& leaders) override {
      leaders.assign(shards.size(), test_.leaderless_lookups_-- > 0 ? "" : test_.shard_leader_);
      return {};
    }
    std::vector<question::Reply> Send(const std::vector<question::Question>& questions,
                                      std::chrono::seconds /*timeout*/) override {
      std::vector<question::Reply> replies;
      for (const auto& [node, bytes] : questions) {
        const bool is_cut = node == test_.cut_;
        replies.push_back(
            {is_cut ? question::Reply::Kind::kUnreached : question::Reply::Kind::kAnswered,
             test_.nodes_.at(node).Answer(bytes), is_cut});
      }
      return replies;
    }
    [[nodiscard]] std::size_t GetBytesMax() const override { return question::kBytesMax; }

   private:
    ThreeNodes& test_;
  };

  ThreeNodes() {
    for (const auto& member : members_) {
      nodes_.try_emplace(member.name, member.name, replica::ShardMap{4}, shards_,
                         std::make_unique<Links>(*this));
    }
  }
  // `on_node` takes the node's name first.
  void Add(auto method, auto on_node, auto on_cluster) {
    for (auto& [name, node] : nodes_) node.Add(method, std::bind_front(on_node, name), on_cluster);
  }
  const Cluster& a() { return nodes_.at("a"); }

  std::vector<NodeList::Member> members_ = {
      {"a", "up", true}, {"b", "up", true}, {"c", "up", true, true}};
  Outcome listing_;
  std::string shard_leader_ = "b";
  int leaderless_lookups_ = 0;
  std::string cut_;  // It runs calls, but its replies are lost.
  const std::atomic<std::uint32_t> shards_ = 4;
  std::map<std::string, Cluster> nodes_;
};

TEST_F(ThreeNodes, AListHasTheRowsOfAllThatRespondAndFailsIfNoneDoes) {
  Outcome outcome;
  Add(
      rpc::ListHooks,
      [&outcome](const std::string& name, const auto&, auto& response) {
        response.add_hooks()->set_node(name);
        return outcome;
      },
      OnAllNodes());
  cut_ = "b";
  v1::ListHooksResponse list;
  ASSERT_TRUE(a().Call(rpc::ListHooks, {}, list).done());
  EXPECT_THAT(list.hooks(),
              ElementsAre(Property(&v1::Hook::node, "a"), Property(&v1::Hook::node, "c")));
  EXPECT_THAT(list.missing(), ElementsAre(Property(&v1::MissingNode::node, "b")));

  outcome = {Kind::kInvalid, "wrong"};
  cut_ = "c";
  EXPECT_EQ(a().Call(rpc::ListHooks, {}, list).sentence(), "wrong");
  members_.clear();
  listing_ = {Kind::kTimeout, "busy"};
  EXPECT_EQ(a().Call(rpc::ListHooks, {}, list).sentence(), "busy");
}

TEST_F(ThreeNodes, NotFoundIsCertainOnlyIfAllHaveResponded) {
  Add(
      rpc::GetSession, [](const auto&...) { return Outcome(Kind::kNotFound, "none"); },
      OnShardLeader());
  EXPECT_EQ(a().CallAll(rpc::GetSession, {}).ExplainNotFound("x").kind(), Kind::kNotFound);
  cut_ = "c";
  const Outcome outcome = a().CallAll(rpc::GetSession, {}).ExplainNotFound("x");
  EXPECT_EQ(outcome.kind(), Kind::kUnavailable);
  EXPECT_THAT(outcome.sentence(), HasSubstr("node c could not be queried"));
}

TEST_F(ThreeNodes, ALeaderTransferIsWaitedOutForALimitedTime) {
  std::vector<std::string> leaders;
  leaderless_lookups_ = 2;
  EXPECT_TRUE(a().AwaitLeaders({0}, 1, leaders).done());
  EXPECT_THAT(leaders, ElementsAre("b"));

  shard_leader_.clear();
  const auto start = std::chrono::steady_clock::now();
  EXPECT_EQ(a().AwaitLeaders({0}, 1, leaders).kind(), Kind::kUnavailable);
  EXPECT_GE(std::chrono::steady_clock::now() - start, std::chrono::seconds(1));
}

TEST_F(ThreeNodes, ASessionIsReadOnItsShardLeader) {
  Add(
      rpc::GetSession,
      [](const std::string& name, const auto&, auto& session) {
        session.set_user_name(name);
        return Outcome();
      },
      OnShardLeader());
  v1::Session session;
  ASSERT_TRUE(a().Call(rpc::GetSession, {}, session).done());
  EXPECT_EQ(session.user_name(), "b");
  shard_leader_ = "";
  EXPECT_EQ(a().Call(rpc::GetSession, {}, session).kind(), Kind::kUnavailable);
}

TEST_F(ThreeNodes, ACallFollowsAShardLeaderThatMovesMeanwhileForALimitedTime) {
  std::string called;
  Add(
      rpc::GetSession,
      [&](const std::string& name, const auto&, auto&) {
        called += name;
        if (name == "c") return Outcome();
        if (name == "b") shard_leader_ = "c";
        return ReportNoShardLeader();
      },
      OnShardLeader());
  v1::Session session;
  EXPECT_TRUE(a().Call(rpc::GetSession, {}, session).done());
  EXPECT_EQ(called, "bc");

  cut_ = "c";
  EXPECT_EQ(a().Call(rpc::GetSession, {}, session).kind(), Kind::kUnavailable);
  EXPECT_EQ(called, "bcc") << "a call whose reply is lost may have changed something";

  shard_leader_ = "a";
  EXPECT_THAT(a().Call(rpc::GetSession, {}, session).sentence(), HasSubstr("has no leader"));
}

TEST_F(ThreeNodes, APeerReachesNoClusterHandler) {
  nodes_.at("b").Add(rpc::ListHooks, nullptr,
                     [](Cluster&, const auto&, auto&) { return Outcome(); });
  v1::ListHooksResponse list;
  EXPECT_TRUE(nodes_.at("b").Call(rpc::ListHooks, {}, list).done());
  EXPECT_THAT(a().CallNode("b", rpc::ListHooks, {}, list).sentence(),
              HasSubstr("does not support"));
}

TEST_F(ThreeNodes, AChangeFollowsTheLeaderButIsNotRepeatedAfterALostReply) {
  std::vector<std::string> called;
  Add(
      rpc::CreateRole,
      [&](const std::string& name, const auto&, auto&) {
        called.push_back(name);
        if (name == "b") return Outcome();
        std::swap(members_[1].leads_directory, members_[2].leads_directory);
        return Outcome(Kind::kUnavailable, "not the leader");
      },
      [](const auto&...) { return Outcome(); });
  v1::AccountRevision revision;
  EXPECT_TRUE(a().CallDirectoryLeader(rpc::CreateRole, {}, revision).done());
  cut_ = "b";
  EXPECT_EQ(a().CallDirectoryLeader(rpc::CreateRole, {}, revision).kind(), Kind::kTimeout);
  EXPECT_THAT(called, ElementsAre("c", "b", "b"));
}

TEST_F(ThreeNodes, AChangeIsInForceWhenThisNodeAndThenAllThatAreUpHaveIt) {
  std::string called;
  Add(
      rpc::GetAccountStatus,
      [&called](const std::string& name, const auto&, auto& status) {
        status.set_revision(called.contains(name) ? 7 : 6);
        called += name;
        return Outcome();
      },
      [](const auto&...) { return Outcome(); });
  members_[1].is_up = false;
  EXPECT_TRUE(AwaitInForce(a(), rpc::GetAccountStatus, {}, 7).done());
  EXPECT_EQ(called, "aacac");
}

}  // namespace
}  // namespace tern::admin
