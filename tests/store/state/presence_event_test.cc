#include "broker/store/state/presence_event.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "broker/store/state/shard.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

session::MessageRef MakeConnectedEvent(std::string_view client_id) {
  return MakePresenceMessage({client_id, "", {"unix", false}, {}, 1});
}

OpenEntry MakePresenceOpen(std::uint64_t connection) {
  OpenEntry open{"c", ConnectionId(connection), true, 0, 0, {}, "ann", Incarnation(1)};
  open.wall_time_ms = 7;
  open.presence = session::PresenceClaim{"a", true};
  return open;
}

void ApplyFields(Shard& shard, const EntryFields& fields) {
  Applied applied;
  ASSERT_TRUE(shard.Apply(EncodeEntry({1, fields}), applied).ok());
}

TEST(PresenceEvent, HasTheDocumentedFields) {
  const session::MessageRef message = MakePresenceMessage(
      {"dev-7", "ann", {"[::1]:5", true}, session::DisconnectReason::kNodeLost, 1'709'210'096'007});
  EXPECT_EQ(message->view().topic, "$events/clients/dev-7");
  EXPECT_EQ(AsText(message->view().payload),
            R"({"event":"disconnected","client_id":"dev-7","user_name":"ann","address":"[::1]:5",)"
            R"("reason":"node_lost","time":"2024-02-29T12:34:56.007Z"})");
  EXPECT_EQ(message->view().qos, mqtt::QoS::k1);
  EXPECT_TRUE(message->view().retain);
}

TEST(PresenceEvent, ClientTextStaysData) {
  const session::MessageRef message =
      MakeConnectedEvent("/+#%\"\\\n\u00e4\xc2\x85\xef\xbf\xbf\xff\xe2");
  EXPECT_EQ(message->view().topic,
            "$events/clients/%2F%2B%23%25\"\\%0A\u00e4%C2%85%EF%BF%BF%FF%E2");
  EXPECT_NE(AsText(message->view().payload)
                .find("\"/+#%\\\"\\\\\\u000A\u00e4\\u0085\xef\xbf\xbf\\uFFFD\\uFFFD\","),
            std::string_view::npos);
}

TEST(PresenceEvent, LongIdsAreCutBetweenCharactersAndStayApart) {
  std::string id;
  while (id.size() < 65'000) id += "\u20ac";
  const session::MessageRef one = MakeConnectedEvent(id + "1");
  EXPECT_NE(one->view().topic, MakeConnectedEvent(id + "2")->view().topic);
  EXPECT_EQ(mqtt::TopicNameRule(one->view().topic), nullptr);
  EXPECT_TRUE(mqtt::ValidUtf8(AsText(one->view().payload)));
  EXPECT_TRUE(AsText(one->view().payload).ends_with(R"("truncated":true})"));
  EXPECT_LT(MakeConnectedEvent(std::string(65'535, '\1'))->cost(), 10'000U);
}

TEST(PresenceEvent, PatternsMatchWholeIds) {
  const std::vector<std::string> patterns = {"dev-*", "exact", "a*bc*c", "*.x"};
  for (const char* id : {"dev-", "dev-1/2", "exact", "abcc", "a-bc-bc", ".x"}) {
    EXPECT_TRUE(session::MatchesAnyPattern(patterns, id)) << id;
  }
  for (const char* id : {"dev", "xdev-1", "exactly", "abc", "a.xy"}) {
    EXPECT_FALSE(session::MatchesAnyPattern(patterns, id)) << id;
  }
}

TEST(PresenceEvent, AnOpenEntryIsEncodedAsTheFormatSays) {
  OpenEntry open = MakePresenceOpen(1);
  const std::vector<std::uint8_t> bytes = EncodeEntry({5, open});
  open.wall_time_ms = 0;
  open.presence.reset();
  const std::vector<std::uint8_t> ordinary = EncodeEntry({5, open});
  EXPECT_EQ(ordinary[0], 1) << "older nodes must still read it";
  std::vector<std::uint8_t> expected = {4, 1, 5, 0, 0,  0, 0, 0, 0, 0,  // header
                                        7, 0, 0, 0, 0,  0, 0, 0,        // wall time
                                        1, 1, 1, 0, 'a'};               // flags, presence
  expected.insert(expected.end(), ordinary.begin() + 10, ordinary.end());
  EXPECT_EQ(bytes, expected);
}

TEST(PresenceEvent, EachConnectionHasTwoAlsoAcrossACheckpoint) {
  Shard before({});
  ApplyFields(before, MakePresenceOpen(1));
  ApplyFields(before, MakePresenceOpen(1));  // repeated after a leader change
  ApplyFields(before, MakePresenceOpen(2));  // the end of the first is unknown

  TableRig tables;
  table::Batch batch = tables.engine().NewBatch(table::ShardId(0));
  before.Checkpoint(batch);
  batch.SetState({3, 1, {}});
  ASSERT_TRUE(tables.engine().Commit(std::move(batch)).ok());
  Shard after({});
  ASSERT_TRUE(after.Load(tables.engine(), table::ShardId(0)).ok());
  EXPECT_EQ(after.Hash(), before.Hash());
  for (int i = 0; i < 2; ++i) ApplyFields(after, LoseConnectionsEntry{Incarnation(1), 10, 9});

  const std::vector<std::string> expected = {R"("connected")", "taken_over", R"("connected")",
                                             "node_lost"};
  ASSERT_EQ(after.outbox().items().size(), expected.size());
  for (std::size_t i = 0; i < expected.size(); ++i) {
    const std::string_view json = AsText(after.outbox().items()[i].message->view().payload);
    EXPECT_NE(json.find(expected[i]), std::string_view::npos) << json;
    EXPECT_NE(json.find(R"("user_name":"ann")"), std::string_view::npos) << json;
  }
  EXPECT_EQ(after.sessions().size(), 0U);
}

}  // namespace
}  // namespace tern::replica
