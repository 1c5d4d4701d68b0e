// Page selection and the merge of a search, with nodes that are scripted.
#include <gmock/gmock.h>

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include "broker/admin/search/coordinator.h"
#include "broker/admin/search/top_rows.h"
#include "broker/net/connection_handle.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using testing::ElementsAre;
using testing::HasSubstr;

using RankedIds = std::vector<std::pair<std::uint32_t, std::string>>;  // queue depth, identifier

// Pages through `all`, which is spread over three nodes.
RankedIds ReadAllPages(const RankedIds& all, std::uint32_t limit, std::size_t& pages) {
  v1::SearchClientsRequest request;
  request.set_sort("queued");
  request.set_limit(limit);
  RankedIds listed;
  for (pages = 1; pages <= all.size(); ++pages) {
    SearchQuery query;
    EXPECT_TRUE(ParseSearchQuery(request, query).done());
    TopRows merged(query);
    bool has_more = false;
    for (std::size_t node = 0; node < 3; ++node) {
      TopRows top(query);
      for (std::size_t i = node; i < all.size(); i += 3) {
        top.Offer(all[i].second, {.queued = all[i].first});
      }
      for (const TopRows::Row& row : top.rows()) merged.Offer(row.client_id, row.counters);
      has_more = has_more || top.has_more();
    }
    EXPECT_LE(merged.rows().size(), limit);
    for (const TopRows::Row& row : merged.rows()) {
      listed.emplace_back(row.counters.queued, row.client_id);
    }
    if (!has_more && !merged.has_more()) break;
    request.set_cursor(MakeSearchCursor(query.order, merged.rows().rbegin()->key()));
  }
  return listed;
}

TEST(Search, PagesOfSeveralNodesEqualOneSortAlsoWithHugeIdentifiers) {
  std::mt19937 random(7);
  RankedIds all;
  for (int i = 0; i < 200; ++i) {
    const auto queued = static_cast<std::uint32_t>(random() % 10);
    all.emplace_back(queued, std::to_string(i) + std::string(random() % 8 == 0 ? 60'000 : 0, 'x'));
  }
  RankedIds sorted = all;
  std::ranges::sort(sorted, [](const auto& a, const auto& b) {
    return a.first != b.first ? a.first > b.first : a.second < b.second;
  });
  for (const std::uint32_t limit : {1U, 7U, 1000U}) {
    std::size_t pages = 0;
    EXPECT_TRUE(ReadAllPages(all, limit, pages) == sorted) << limit;
    EXPECT_GT(pages, 2U) << "the size of the identifiers must end a page";
  }
}

TEST(Search, RejectsATruncatedCursorAndOneOfAnotherOrder) {
  const std::string cursor = MakeSearchCursor(SortOrder::kQueued, {5, "meter"});
  const auto accepts = [](const char* sort, const std::string& text) {
    v1::SearchClientsRequest request;
    request.set_sort(sort);
    request.set_cursor(text);
    SearchQuery query;
    return ParseSearchQuery(request, query).done();
  };
  EXPECT_TRUE(accepts("queued", cursor));
  EXPECT_FALSE(accepts("dropped", cursor));
  for (std::size_t size = 1; size < cursor.size(); ++size) {
    EXPECT_FALSE(accepts("queued", cursor.substr(0, size))) << size;
  }
}

// Node "a" leads shard 0, with a session whose client is on node "b", which leads shard 1.
class ScriptedSearch : public testing::Test {
 protected:
  Outcome Search() {
    const auto run = [this](std::vector<ScanCall>& calls) {
      for (ScanCall& call : calls) Respond(call);
    };
    return SearchClients({{"a", "up", true}, {"b", "up", true}, {"c", "down", false}}, run, {},
                         response);
  }

  void Respond(ScanCall& call) {
    called.push_back(call.node + std::to_string(call.request.step()));
    if (std::ranges::count(failing, called.back()) > 0) {
      call.outcome = {Outcome::Kind::kUnavailable, "it may run an older version"};
      return;
    }
    const bool is_a = call.node == "a";
    call.response.mutable_reactors()->set_first(is_a ? 0 : 32);
    call.response.mutable_reactors()->set_count(2);
    if (call.request.step() == v1::ScanRequest::SESSIONS) {
      call.response.set_shards(2);
      (*call.response.mutable_matched_by_shard())[is_a || both_lead_shard_0 ? 0 : 1] =
          is_a || both_lead_shard_0 ? 1 : 0;
      if (!is_a && !both_lead_shard_0) return;
      v1::ScanRow& row = *call.response.add_rows();
      row.set_client_id("meter");
      row.set_durable(true);
      row.set_connection(net::ConnectionHandle(33, 0, 1).raw());
      row.set_queued(9);
    }
    if (call.request.client_ids_size() > 0) call.response.add_sessions()->set_client_id("meter");
    if (call.request.connections_size() > 0 && is_connected) {
      v1::Client& client = *call.response.add_clients();
      client.set_client_id("meter");
      client.set_node(call.node);
      client.set_inflight(2);
    }
  }

  std::vector<std::string> failing;  // node and step
  bool both_lead_shard_0 = false;
  bool is_connected = true;
  std::vector<std::string> called;
  v1::SearchClientsResponse response;
};

TEST_F(ScriptedSearch, JoinsASessionWithItsConnectionOnAnotherNode) {
  ASSERT_TRUE(Search().done());
  ASSERT_EQ(response.clients_size(), 1);
  EXPECT_EQ(response.clients(0).node(), "b");
  EXPECT_EQ(response.clients(0).queued(), 9U);
  EXPECT_EQ(response.clients(0).connection().queued(), 7U);
  EXPECT_EQ(response.missing_size(), 0);
}

TEST_F(ScriptedSearch, ReportsAFailedNodeAndItsShardsAndDoesNotCallItAgain) {
  failing = {"b0"};
  ASSERT_TRUE(Search().done());
  EXPECT_THAT(called, ElementsAre("a0", "b0", "a1", "a2"));
  ASSERT_EQ(response.missing_size(), 2);
  EXPECT_EQ(response.missing(0).node(), "b");
  EXPECT_THAT(response.missing(1).reason(), HasSubstr("shards 1;"));
  ASSERT_EQ(response.clients_size(), 1);
  EXPECT_TRUE(response.clients(0).connected());
  EXPECT_FALSE(response.clients(0).has_connection());
}

TEST_F(ScriptedSearch, ReportsANodeThatFailsInTheLastStep) {
  failing = {"a2"};
  ASSERT_TRUE(Search().done());
  ASSERT_EQ(response.missing_size(), 1);
  EXPECT_EQ(response.missing(0).node(), "a");
}

TEST_F(ScriptedSearch, FailsIfNoNodeResponds) {
  failing = {"a0", "b0"};
  EXPECT_EQ(Search().kind(), Outcome::Kind::kUnavailable);
}

TEST_F(ScriptedSearch, IsPartialIfNoNodeScansSessions) {
  failing = {"a1", "b1"};
  ASSERT_TRUE(Search().done());
  EXPECT_EQ(response.missing_size(), 2);
}

TEST_F(ScriptedSearch, CountsAShardOnceWhileItsLeadershipMoves) {
  both_lead_shard_0 = true;
  ASSERT_TRUE(Search().done());
  EXPECT_EQ(response.clients_size(), 1);
  EXPECT_EQ(response.matched(), 1U);
}

TEST_F(ScriptedSearch, ShowsASessionAsOfflineIfItsClientLeavesDuringTheSearch) {
  is_connected = false;
  ASSERT_TRUE(Search().done());
  ASSERT_EQ(response.clients_size(), 1);
  EXPECT_FALSE(response.clients(0).connected());
}

}  // namespace
}  // namespace tern::admin
