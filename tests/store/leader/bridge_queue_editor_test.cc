#include "broker/store/leader/bridge_queue_editor.h"

#include <gmock/gmock.h>

#include <memory>
#include <optional>
#include <utility>

#include "storage/base/fields.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

class BridgeQueueEditing : public testing::Test {
 protected:
  using Result = BridgeQueueEditor::SkipResult;
  static constexpr std::string_view kId = "$bridge/b";

  BridgeQueueEditing() : rig_(MakeSettings(), MakeLedStore), parked_(ClaimBridge(0)) {
    rig_.Subscribe(parked_, "t", mqtt::QoS::k2);
    for (const char* payload : {"1", "2", "3"}) rig_.Publish("t", payload, mqtt::QoS::k2);
  }
  static config::Mqtt MakeSettings() {
    config::Mqtt settings;
    settings.max_queued_messages = 2;
    return settings;
  }
  ConnectionHandle ClaimBridge(std::uint32_t window, std::uint32_t reactor = 0,
                               bool clean = false) {
    const ConnectionHandle connection(reactor, ++slot_, 1);
    session::ClaimRequest request;
    request.connection = connection;
    request.client_id = SharedText(kId);
    request.clean_start = clean;
    request.expiry_s = mqtt::kSessionNeverExpires;
    request.window = window;
    request.bridge = session::BridgeClaim{};
    rig_.store().Claim(std::move(request));
    rig_.tested().Settle();
    return connection;
  }
  ConnectionHandle Connect(ConnectionHandle previous) {
    rig_.End(previous);
    return ClaimBridge(8);
  }
  LedStore& GetStore() { return static_cast<LedStore&>(rig_.tested()); }
  std::optional<BridgeQueueEditor> TryEdit(std::string_view client_id) {
    return GetStore().node_store().EditShardOf(client_id).EditBridgeQueue(client_id);
  }
  BridgeQueueEditor Edit() { return TryEdit(kId).value(); }
  const SessionRecord& GetRecord() { return *GetStore().view().FindSession(kId); }
  Result Skip(std::uint64_t sequence, bool disconnect) {
    const Result result = Edit().Skip(GetRecord().id, sequence, disconnect);
    GetStore().Flush();
    return result;
  }

  StoreRig rig_;
  std::uint32_t slot_ = 100;
  const ConnectionHandle parked_;
};

TEST_F(BridgeQueueEditing, SkipsWithoutDisturbingADisconnectedBridge) {
  ASSERT_EQ(Skip(1, false), Result::kProposed);
  EXPECT_EQ(Skip(1, false), Result::kBusy);
  std::size_t left_at_commit = 0;
  Edit().AwaitCommit([&] { left_at_commit = GetRecord().queue.messages().size(); });
  EXPECT_EQ(rig_.queued(), 2);
  EXPECT_EQ(left_at_commit, 2U);
  EXPECT_EQ(Skip(1, false), Result::kNotFirst);
  EXPECT_FALSE(rig_.taken_over(parked_));
  EXPECT_THAT(rig_.Drain(Connect(parked_)), testing::ElementsAre("2", "3"));
  EXPECT_EQ(rig_.queued(), 0);
}

TEST_F(BridgeQueueEditing, ClosesTheConnectionThatHasTheMessageInFlight) {
  const ConnectionHandle connection = Connect(parked_);
  ASSERT_EQ(rig_.TakeDeliveries(connection).size(), 3U);
  EXPECT_EQ(Skip(1, false), Result::kSending);
  EXPECT_FALSE(rig_.taken_over(connection));
  ASSERT_EQ(Skip(1, true), Result::kProposed);
  EXPECT_TRUE(rig_.taken_over(connection));
  rig_.store().Finished(connection, 1);
  EXPECT_EQ(rig_.queued(), 2) << "a late acknowledgement is not counted again";
  EXPECT_THAT(rig_.Drain(Connect(connection)), testing::ElementsAre("2", "3"));
  EXPECT_EQ(rig_.queued(), 0);
}

TEST_F(BridgeQueueEditing, NeverSkipsAMessageThatOnlyAwaitsPubcomp) {
  const ConnectionHandle connection = Connect(parked_);
  rig_.TakeDeliveries(connection);
  rig_.store().Received(connection, 1);
  rig_.End(connection);
  EXPECT_EQ(FindFirstUndelivered(GetRecord())->sequence, 2U);
  EXPECT_EQ(Skip(1, true), Result::kNotFirst);
  EXPECT_EQ(Skip(2, true), Result::kProposed);
}

TEST_F(BridgeQueueEditing, DoesNotSkipInASessionThatReplacedTheInspectedOne) {
  EXPECT_EQ(Edit().Skip(SessionId(GetRecord().id.raw() + 1), 1, true), Result::kNotFirst);
}

TEST_F(BridgeQueueEditing, DropsTheCommitCallbackWithTheLeader) {
  const auto called = std::make_shared<bool>(false);
  Edit().AwaitCommit([called] { *called = true; });
  GetStore().Restart();
  EXPECT_FALSE(*called);
  EXPECT_EQ(called.use_count(), 1);
}

TEST_F(BridgeQueueEditing, AppendsToAConnectedBridge) {
  const ConnectionHandle connection = Connect(parked_);
  mqtt::MessageView message;
  message.topic = "t";
  message.payload = AsBytes(std::string_view("4"));
  message.qos = mqtt::QoS::k1;
  Edit().BeginAppend().Queue(message, mqtt::QoS::k1, false, {}, 0);
  EXPECT_THAT(rig_.Drain(connection), testing::ElementsAre("1", "2", "3", "4"));
  EXPECT_FALSE(rig_.taken_over(connection));
}

TEST_F(BridgeQueueEditing, ARestoreTakesTheSessionOverAndKeepsIt) {
  const ConnectionHandle restore = ClaimBridge(1, 1, true);
  ASSERT_TRUE(rig_.taken_over(parked_));
  rig_.End(parked_);
  ClaimBridge(0);
  EXPECT_FALSE(rig_.taken_over(restore));

  // Packet identifiers are kept beyond mqtt.max_queued_messages.
  SessionImport import = GetStore().ImportFor(restore).value();
  for (std::uint16_t id = 5; id < 10; ++id) import.QueueReceived(id);
  EXPECT_EQ(rig_.queued(), 5);
}

TEST_F(BridgeQueueEditing, RefusesOtherSessions) {
  rig_.Claim("$bridge/client", {.expiry_s = 100});
  EXPECT_FALSE(TryEdit("$bridge/client"));
  EXPECT_FALSE(TryEdit("$bridge/none"));
}

}  // namespace
}  // namespace tern::replica
