#include "broker/session/observe/client_history.h"

#include <gtest/gtest.h>

#include <string>

#include "broker/mqtt/utf8.h"

namespace tern::session {
namespace {

TEST(ClientHistory, CountsEqualDropsAndKeepsTheLatestKinds) {
  ClientHistory history(4);
  for (std::uint64_t i = 0; i < 100; ++i) {
    history.RecordDrop("c", Direction::kToClient, DropReason::kQueueFull, "same", i, 2);
    history.RecordDrop("c", Direction::kToClient, DropReason::kExpired, std::to_string(i), i);
  }
  const auto drops = history.Find("c").drops;
  ASSERT_EQ(drops.size(), ClientHistory::kDropsPerClient);
  EXPECT_EQ(drops[0].topic, "99");
  EXPECT_EQ(drops[1].topic, "same");
  EXPECT_EQ(drops[1].count, 200U);
  EXPECT_EQ(drops[1].at_ms, 99U);
  EXPECT_EQ(drops.back().topic, "93");
}

TEST(ClientHistory, ANewClientInheritsNothingFromTheOneThatItEvicts) {
  ClientHistory history(2);
  for (const char* client_id : {"a", "b", "a", "c"}) {
    history.RecordDrop(client_id, Direction::kToClient, DropReason::kQueueFull, "t", 1);
  }
  EXPECT_EQ(history.Find("a").drops.at(0).count, 2U);
  EXPECT_TRUE(history.Find("b").drops.empty());
  ASSERT_EQ(history.Find("c").drops.size(), 1U);
  EXPECT_EQ(history.Find("c").drops[0].count, 1U);
}

TEST(ClientHistory, AFloodOfOneKindEvictsNoOther) {
  ClientHistory history(2);
  history.RecordDisconnect("c", {1, DisconnectReason::kKicked, "kicked"});
  history.RecordDrop("c", Direction::kFromClient, DropReason::kNotAuthorized, "t", 1);
  for (int i = 0; i < 1000; ++i) {
    const std::string stranger = std::to_string(i);
    history.RecordRefusal(stranger, {2, DisconnectReason::kNotAuthorized, "wrong password"});
    history.RecordDrop(stranger, Direction::kFromClient, DropReason::kNoSubscriber, "t", 2);
    history.RecordDrop(stranger, Direction::kToClient, DropReason::kOffline, "t", 2);
  }
  const ClientHistory::Record record = history.Find("c");
  EXPECT_EQ(record.disconnect.value_or(ConnectionEnd()).cause, DisconnectReason::kKicked);
  EXPECT_EQ(record.drops.size(), 1U);
  EXPECT_FALSE(history.Find("0").refusal);
  EXPECT_TRUE(history.Find("999").refusal);
}

TEST(ClientHistory, CutsLongTextsBetweenCharacters) {
  std::string text;
  for (int i = 0; i < 1000; ++i) text += "\u20ac";
  ClientHistory history(1);
  history.RecordDrop("c", Direction::kToClient, DropReason::kQueueFull, text, 1);
  history.RecordRefusal("c", {1, DisconnectReason::kNotAuthorized, "wrong password", {}, text});
  const ClientHistory::Record record = history.Find("c");
  for (const std::string& cut :
       {record.drops.at(0).topic, record.refusal.value_or(ConnectionEnd()).user_name}) {
    EXPECT_EQ(cut.size(), ClientHistory::kTextBytesMax / 3 * 3);
    EXPECT_TRUE(mqtt::ValidUtf8(cut));
  }
}

}  // namespace
}  // namespace tern::session
