// What a backup has of a session comes into a new one under the packet identifiers that its client
// knows, so that exchanges of QoS 2 go on where they were.
#include "broker/store/leader/session_import.h"

#include <gtest/gtest.h>

#include "broker/session/deliver/inflight.h"
#include "storage/base/fields.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

using mqtt::QoS;

mqtt::MessageView Message(std::string_view payload) {
  mqtt::MessageView message;
  message.topic = "t";
  message.payload = AsBytes(payload);
  message.qos = QoS::k2;
  return message;
}

std::uint16_t PacketIdOf(const Delivered& delivered) {
  return session::Inflight(session::kQueueNumbered).PacketId(delivered.sequence);
}

// The parameter: messages that a queue may have. Few make it harder to pass over numbers.
class SessionImports : public testing::TestWithParam<std::uint32_t> {
 protected:
  SessionImports() : rig_(SettingsFor(GetParam()), MakeLedStore) {
    importer_ = rig_.Claim("c", {.expiry_s = 100, .window = 1});
    rig_.TakeDeliveries(importer_);
  }
  static config::Mqtt SettingsFor(std::uint32_t messages) {
    config::Mqtt settings;
    settings.max_queued_messages = messages;
    return settings;
  }
  SessionImport Import() { return *static_cast<LedStore&>(rig_.tested()).ImportFor(importer_); }
  std::vector<Delivered> Resume(std::uint64_t sent_up_to) {
    rig_.TakeDeliveries(importer_);
    rig_.End(importer_, false, std::nullopt, sent_up_to);
    return rig_.TakeDeliveries(rig_.Claim("c", {.expiry_s = 100}));
  }

  StoreRig rig_;
  ConnectionHandle importer_;
};

TEST_P(SessionImports, KeepTheIdentifiersThatTheClientKnows_G2) {
  SessionImport import = Import();
  import.QueueReceived(7);
  import.Queue(Message("sent"), QoS::k2, false, {}, 9);
  import.Queue(Message("waits"), QoS::k1, false, {}, 0);
  const std::vector<Delivered> got = Resume(import.sent_up_to());
  ASSERT_EQ(got.size(), 3U);
  EXPECT_TRUE(got[0].release);
  EXPECT_EQ(PacketIdOf(got[0]), 7);
  EXPECT_EQ(got[1].payload, "sent");
  EXPECT_TRUE(got[1].duplicate);
  EXPECT_EQ(PacketIdOf(got[1]), 9);
  EXPECT_EQ(got[2].payload, "waits");
  EXPECT_FALSE(got[2].duplicate);
  EXPECT_EQ(rig_.queued(), 3) << "what was passed over is gone";
}

TEST_P(SessionImports, IdentifiersBeginAnewWhereTheyEnd) {
  SessionImport import = Import();
  import.Queue(Message("last"), QoS::k2, false, {}, 32767);
  import.Queue(Message("first"), QoS::k2, false, {}, 1);
  const std::vector<Delivered> got = Resume(import.sent_up_to());
  ASSERT_EQ(got.size(), 2U);
  EXPECT_EQ(PacketIdOf(got[0]), 32767);
  EXPECT_EQ(PacketIdOf(got[1]), 1);
}

TEST_P(SessionImports, GiveNewIdentifiersWhereOthersMayQueue) {
  rig_.Subscribe(importer_, "t", QoS::k2);
  SessionImport import = Import();
  import.QueueReceived(7);
  import.Queue(Message("sent"), QoS::k2, false, {}, 9);
  EXPECT_EQ(import.sent_up_to(), 0U);
  const std::vector<Delivered> got = Resume(import.sent_up_to());
  ASSERT_EQ(got.size(), 1U);
  EXPECT_EQ(got[0].payload, "sent");
  EXPECT_FALSE(got[0].duplicate);
}

TEST_P(SessionImports, Qos1ThatWasSentIsADuplicateUnderAnyIdentifier) {
  SessionImport import = Import();
  import.Queue(Message("sent"), QoS::k1, false, {}, UINT16_MAX);
  import.Queue(Message("waits"), QoS::k1, false, {}, 0);
  const std::vector<Delivered> got = Resume(import.sent_up_to());
  ASSERT_EQ(got.size(), 2U);
  EXPECT_TRUE(got[0].duplicate);
  EXPECT_FALSE(got[1].duplicate);
}

INSTANTIATE_TEST_SUITE_P(Queues, SessionImports, testing::Values(3, 10'000));

}  // namespace
}  // namespace tern::replica
