// Publishes and wills on their way through hooks that intercept them.

#include "tests/session/hook_rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using mqtt::Version;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

using PublishAction = hook::PublishResult::Action;

class HookIntercept : public HookFixture {
 protected:
  HookIntercept() { AddHook().intercept.topics = {"in/#"}; }

  void Begin() {
    Start();
    watcher_ = &rig_->Connect("watcher");
    watcher_->Subscribe("#", QoS::k0);
  }
  Texts Watched() { return TakeMessages(*watcher_); }
  auto& calls(std::size_t hook = 0) { return service(hook).publishes; }
  void PassAll() {
    while (calls().size() > 0) calls().Answer(MakePass());
  }
  Peer& OpenWithWill(std::string_view topic, Version version = Version::k5) {
    mqtt::Connect connect;
    connect.version = version;
    connect.client_id = "p";
    mqtt::Will& will = connect.will.emplace();
    will.topic = topic;
    will.payload = mqtt::AsBytes("gone");
    will.qos = QoS::k1;
    Peer& peer = rig_->Open(version);
    peer.Send(connect);
    return peer;
  }

  Peer* watcher_ = nullptr;
};

TEST_F(HookIntercept, EachActionTakesEffectInOrderAndOnlyAfterTheAnswer_G1_G4) {
  Begin();
  Peer& p = rig_->Connect("p");
  PacketBytes()
      .Publish("in/a", "1", 1)
      .Publish("free", "2", 2)
      .Publish("in/a", "3", 3)
      .Publish("$SYS/x", "4", 4)
      .Publish("in/a", "5", 5)
      .Publish("in/a", "6", 6)
      .Publish("in/a", "7", 7)
      .SendTo(p);
  ASSERT_EQ(calls().size(), 1U);
  EXPECT_EQ(calls().first().client->client_id, "p");
  EXPECT_THAT(TakeAcks(p), IsEmpty());
  EXPECT_THAT(Watched(), IsEmpty());
  EXPECT_GT(status().queued_bytes, 0U);

  calls().Reply({MakePass(), MakeReplacement("out", "three"), MakeAction(PublishAction::kDrop),
                 MakeAction(PublishAction::kRefuse, Reason::kPayloadFormatInvalid),
                 hook::Failure{}});
  EXPECT_THAT(TakeAcks(p), ElementsAre("1", "2", "3", "4:135", "5", "6:153", "7:128"));
  EXPECT_THAT(Watched(), ElementsAre("in/a=1", "free=2", "out=three"));
  EXPECT_EQ(Dropped(DropReason::kNotAuthorized), 1U);
  EXPECT_EQ(Dropped(DropReason::kHookDropped), 1U);
  EXPECT_EQ(Dropped(DropReason::kHookRefused), 1U);
  EXPECT_EQ(Dropped(DropReason::kHookFailed), 1U);
  EXPECT_THAT(status().calls[2].items, ElementsAre(1, 1, 0, 1, 1, 1));
  EXPECT_EQ(status().queued_bytes, 0U);
}

TEST_F(HookIntercept, OtherClientsAreNotDelayedAndCallsMayEndInAnyOrder) {
  Begin();
  Peer& a = rig_->Connect("a");
  Peer& b = rig_->Connect("b");
  Peer& other = rig_->Connect("other");
  a.Publish("in/a", "1", QoS::k1);
  b.Publish("in/b", "2", QoS::k1);
  other.Publish("free", "3", QoS::k1);
  EXPECT_THAT(TakeAcks(other), ElementsAre("1"));
  calls().Answer(MakePass(), 1);
  EXPECT_THAT(Watched(), ElementsAre("free=3", "in/b=2"));
  EXPECT_THAT(TakeAcks(a), IsEmpty());
}

TEST_F(HookIntercept, OneTurnIsOneBatchAndAConnectionIsInOneCall) {
  settings_[0].batch = 3;
  Begin();
  Peer& a = rig_->Connect("a");
  Peer& b = rig_->Connect("b");
  rig_->Hold(0);
  a.Publish("in/a", "1");
  b.Publish("in/b", "2");
  rig_->GoOn();
  for (int i = 0; i < 5; ++i) a.Publish("in/a", "more");
  for (const std::size_t size : {2U, 3U, 2U}) {
    ASSERT_EQ(calls().size(), 1U);
    EXPECT_EQ(calls().call().requests->size(), size);
    calls().Answer(MakePass());
  }
  EXPECT_EQ(Watched().size(), 7U);
}

TEST_F(HookIntercept, OnePublisherCanFillABatchButHoldsABoundedNumber_G9) {
  settings_[0].batch = 10'000;
  Begin();
  for (const auto& [qos, held] : {std::pair{QoS::k1, 256U}, {QoS::k0, 1024U}}) {
    PacketBytes bytes;
    for (mqtt::PacketId id = 1; id <= 1100; ++id) bytes.Publish("in/a", "x", id, qos);
    bytes.SendTo(rig_->Connect("p"));
    EXPECT_EQ(calls().call().requests->size(), held);
    PassAll();
    EXPECT_EQ(Watched().size(), 1100U);
  }
}

TEST_F(HookIntercept, ABatchIsBoundedInBytes) {
  Begin();
  Peer& p = rig_->Connect("p");
  p.Publish("in/a", "first");
  for (int i = 0; i < 3; ++i) p.Publish("in/a", std::string(400'000, 'x'));
  calls().Answer(MakePass());
  EXPECT_EQ(calls().call().requests->size(), 2U);
}

TEST_F(HookIntercept, AFailureBefore5ClosesUnacknowledgedAndNothingOvertakes_G1_G4) {
  Begin();
  Peer& p = rig_->Connect("p", Version::k311);
  p.Publish("in/a", "0", QoS::k0);
  calls().Fail();
  EXPECT_FALSE(p.closed());
  PacketBytes(Version::k311)
      .Publish("in/a", "1", 1)
      .Publish("in/a", "2", 2)
      .Publish("in/a", "3", 3)
      .Add(mqtt::Pingreq{})
      .Subscribe({{"x"}})
      .Publish("free", "4", 4)
      .SendTo(p);
  calls().Reply({MakePass(), hook::Failure{}, MakePass()});
  EXPECT_TRUE(p.closed());
  EXPECT_THAT(Watched(), ElementsAre("in/a=1"));
  EXPECT_EQ(Dropped(DropReason::kHookFailed), 2U);
  EXPECT_EQ(Dropped(DropReason::kUnprocessed), 1U);  // the last was never parsed
  EXPECT_EQ(rig_->counters().malformed.Value(), 0U);
}

TEST_F(HookIntercept, NothingOvertakesAFailureThatADurableClientWillNotHearOf_G4) {
  Begin();
  Peer& p = rig_->Connect("p", Version::k5, false, 100);
  PacketBytes().Publish("in/a", "1", 1).Publish("in/a", "2", 2).SendTo(p);
  p.Close();
  calls().Reply({hook::Failure{}, MakePass()});
  EXPECT_THAT(Watched(), IsEmpty());
  EXPECT_EQ(FindClient("p"), nullptr);
}

TEST_F(HookIntercept, ARefusalBefore5FollowsTheSettingForDenials) {
  for (const config::Denied denied : {config::Denied::kDrop, config::Denied::kClose}) {
    options_.auth.deny_3_1_1 = denied;
    rig_.reset();
    services_.clear();
    Begin();
    Peer& p = rig_->Connect("p", Version::k311);
    p.Publish("in/a", "1", QoS::k1);
    calls().Answer(MakeAction(PublishAction::kRefuse));
    EXPECT_EQ(TakeAcks(p).size(), denied == config::Denied::kDrop ? 1U : 0U);
    EXPECT_EQ(p.closed(), denied == config::Denied::kClose);
    EXPECT_THAT(Watched(), IsEmpty());
  }
}

TEST_F(HookIntercept, OnFailurePassLetsTheOriginalThrough) {
  settings_[0].intercept.on_failure = config::HookOnFailure::kPass;
  Begin();
  Peer& p = rig_->Connect("p", Version::k311);
  PacketBytes(Version::k311).Publish("in/a", "1", 1).Publish("in/a", "2", 2).SendTo(p);
  calls().Reply({hook::Failure{}, MakeReplacement("bad/#", "x")});
  EXPECT_THAT(TakeAcks(p), ElementsAre("1", "2"));
  EXPECT_THAT(Watched(), ElementsAre("in/a=1", "in/a=2"));
}

TEST_F(HookIntercept, AnInvalidAnswerIsAFailureOfTheHook) {
  options_.settings.max_packet_size = 1000;
  options_.settings.max_topic_levels = 3;
  options_.settings.max_user_properties = 1;
  options_.settings.retain_available = false;
  Begin();
  std::vector<hook::PublishResult> answers = {
      MakeReplacement("", "x"),
      MakeReplacement("a/+", "x"),
      MakeReplacement("\xFF", "x"),
      MakeReplacement("$SYS/broker/connection/p/state", "x"),
      MakeReplacement("a/b/c/d", "x"),
      MakeReplacement("a", std::string(1000, 'x')),
      MakeReplacement("a", "x", QoS::k0),
      MakeAction(PublishAction::kRefuse, Reason::kSuccess),
      MakeAction(PublishAction::kRefuse, Reason::kServerMoved),
      MakeAction(static_cast<PublishAction>(9))};
  answers.emplace_back(MakeReplacement("a", "x")).replacement.retain = true;
  answers.emplace_back(MakeReplacement("a", "\xFF")).replacement.properties = "\x01\x01";
  const std::string pair("\x26\0\1k\0\1v", 7);
  for (const std::string& properties : {std::string("\x03"), std::string("\x23\0\1", 3),
                                        std::string("\x08\0\1#", 4), pair + pair}) {
    answers.emplace_back(MakeReplacement("a", "x")).replacement.properties = properties;
  }
  Peer& p = rig_->Connect("p");
  for (std::size_t i = 0; i <= answers.size(); ++i) {
    PacketBytes().Publish("in/a", "x", 1).SendTo(p);
    if (i < answers.size()) {
      calls().Answer(answers[i]);
    } else {
      calls().Reply({MakePass(), MakePass()});
    }
    EXPECT_THAT(TakeAcks(p), ElementsAre("1:128")) << i;
  }
  EXPECT_THAT(Watched(), IsEmpty());
  EXPECT_EQ(status().calls[2].failures[3], answers.size() + 1);
  EXPECT_THAT(status().last_failure,
              testing::StartsWith("intercept: invalid_response: the number"));
  EXPECT_FALSE(status().breaker_open);
}

TEST_F(HookIntercept, AChangedMessageIsRetainedWithItsPropertiesAndALargePayload) {
  Begin();
  rig_->Connect("p").Publish("in/a", "1", QoS::k1, true);
  hook::PublishResult result = MakeReplacement("out", std::string(10'000, 'x'));
  result.replacement.retain = true;
  result.replacement.expiry_s = 50;
  result.replacement.properties.assign("\x26\0\1k\0\1v", 7);
  calls().Answer(result);
  Peer& late = rig_->Connect("late");
  late.Subscribe("#", QoS::k0);
  const auto retained = late.TakePublishes();
  ASSERT_EQ(retained.size(), 1U);
  EXPECT_EQ(retained[0].topic, "out");
  EXPECT_EQ(retained[0].payload, result.replacement.payload);
  EXPECT_EQ(retained[0].expiry_s, 50U);
}

TEST_F(HookIntercept, ANewTopicIsAuthorizedAgainAndNeverSilentlyLost) {
  UseAcl("topic read #\ntopic in/#\ntopic cmd/#\n");
  AddHook().authorize.publish = {"cmd/#"};
  Begin();
  Peer& p = rig_->Connect("p");
  PacketBytes().Publish("in/a", "1", 1).Publish("in/a", "2", 2).Publish("in/a", "3", 3).SendTo(p);
  calls().Reply({MakeReplacement("secret", "1"), MakeReplacement("cmd/no", "2"),
                 MakeReplacement("cmd/yes", "3")});
  EXPECT_EQ(service(1).accesses.first().topics[0].topic, "cmd/no");
  service(1).accesses.Reply({MakeDecision(false), MakeDecision(true)});
  EXPECT_THAT(TakeAcks(p), ElementsAre("1:135", "2:135", "3"));

  Peer& old = rig_->Connect("old", Version::k311);
  old.Publish("in/a", "4", QoS::k1);
  calls().Answer(MakeReplacement("secret", "4"));
  EXPECT_THAT(TakeAcks(old), IsEmpty());
  EXPECT_TRUE(old.closed());
  EXPECT_THAT(Watched(), ElementsAre("cmd/yes=3"));
}

TEST_F(HookIntercept, ARightThatIsLostDuringTheCallIsLost) {
  Begin();
  Peer& p = rig_->Connect("p");
  p.Publish("in/a", "1", QoS::k1);
  UseAcl("topic read #\n");
  rig_->UseAccess(options_.access);
  PassAll();
  EXPECT_THAT(TakeAcks(p), ElementsAre("1:135"));
}

TEST_F(HookIntercept, HooksAreAskedInTheirOrderAndSeeEarlierChangesInOrder) {
  AddHook().intercept.topics = {"mid/#"};
  Begin();
  Peer& p = rig_->Connect("p");
  PacketBytes().Publish("mid/a", "1", 1).Publish("in/a", "2", 2).Publish("mid/a", "3", 3).SendTo(p);
  calls(1).Reply({MakePass()});
  calls(0).Answer(MakeReplacement("mid/a", "two"));
  EXPECT_EQ(calls(1).first().message.payload, "two");
  calls(1).Reply({MakeReplacement("in/again", "TWO"), MakePass()});
  EXPECT_THAT(Watched(), ElementsAre("mid/a=1", "in/again=TWO", "mid/a=3"));
  EXPECT_EQ(calls(0).size(), 0U);
}

TEST_F(HookIntercept, NoOpinionPassesOnlyWhatRulesOrALaterHookAllow) {
  settings_[0].intercept.topics = {""};
  AddHook().intercept.topics = {"later"};
  Begin();
  hook::PublishResult next = MakeAction(PublishAction::kRefuse);
  next.no_opinion = true;
  Peer& p = rig_->Connect("p");
  PacketBytes()
      .Publish("$SYS/broker/connection/p/state", "1", 1)
      .Publish("later", "2", 2)
      .SendTo(p);
  calls().Reply({next, next});
  calls(1).Answer(MakePass());
  UseAcl("topic #\n");
  rig_->UseAccess(options_.access);
  PacketBytes().Publish("a", "3", 3).SendTo(p);
  calls().Answer(next);
  EXPECT_THAT(TakeAcks(p), ElementsAre("1:135", "2", "3"));
}

TEST_F(HookIntercept, AnAliasMeansWhatItMeantWhenThePublishCame) {
  Begin();
  Peer& p = rig_->Connect("p");
  PacketBytes()
      .Publish("in/a", "1", 1, QoS::k1, 1)
      .Publish("", "2", 2, QoS::k1, 1)
      .Publish("free", "3", 3, QoS::k1, 1)
      .SendTo(p);
  calls().Reply({MakeReplacement("out", "1"), MakePass()});
  PacketBytes().Publish("", "4", 4, QoS::k1, 1).SendTo(p);
  EXPECT_THAT(Watched(), ElementsAre("out=1", "in/a=2", "free=3", "free=4"));
}

TEST_F(HookIntercept, PingsAndAcknowledgementsPassButASubscribeWaits) {
  Begin();
  Peer& p = rig_->Connect("p");
  p.Subscribe("news", QoS::k2);
  watcher_->Publish("news", "n", QoS::k2);
  const auto news = p.TakePublishes();
  p.Publish("in/a", "1");
  p.Acknowledge(news);
  PacketBytes().Subscribe({{"in/#"}}).Publish("in/a", "2", 0, QoS::k0).SendTo(p);
  EXPECT_FALSE(p.NextType().has_value());
  PassAll();
  EXPECT_THAT(p.TakeSuback(), ElementsAre(0));
  EXPECT_THAT(TakeMessages(p), ElementsAre("in/a=2"));
  p.Publish("in/a", "3");
  p.Send(mqtt::Pingreq{});
  EXPECT_EQ(p.NextType(), mqtt::PacketType::kPingresp);
}

TEST_F(HookIntercept, TheReceiveMaximumPausesAndKeepAliveWaits) {
  options_.settings.receive_maximum = 2;
  settings_[0].timeout = seconds(60);
  Begin();
  mqtt::Connect connect;
  connect.client_id = "p";
  connect.keep_alive_s = 2;
  Peer& p = rig_->Connect(connect);
  PacketBytes().Publish("in/a", "1", 1).Publish("in/a", "2", 2).Publish("in/a", "3", 3).SendTo(p);
  EXPECT_EQ(calls().call().requests->size(), 2U);
  rig_->Pass(seconds(15));
  PassAll();
  EXPECT_THAT(TakeAcks(p), ElementsAre("1", "2", "3"));
  EXPECT_FALSE(p.closed());
  rig_->Pass(seconds(7));
  EXPECT_TRUE(p.closed());
}

TEST_F(HookIntercept, AFullQueuePausesOnlyItsPublishersAndDropsNothing_G9) {
  settings_[0].max_queued_bytes = 5000;
  options_.reactors = 2;
  Begin();
  Peer& a = rig_->Connect("a");
  Peer& b = rig_->Connect("b", Version::k5, true, 0, 1);
  for (int i = 0; i < 20; ++i) {
    a.Publish("in/a", std::string(1000, 'a'));
    b.Publish("in/b", std::string(1000, 'b'));
  }
  EXPECT_LT(status().queued_bytes, 5000U + 2 * 1300);
  EXPECT_EQ(status().pauses, 2U);
  rig_->Connect("other").Publish("free", "x");
  EXPECT_THAT(Watched(), ElementsAre("free=x"));
  PassAll();
  EXPECT_EQ(Watched().size(), 40U);
  EXPECT_EQ(status().queued_bytes, 0U);
}

TEST_F(HookIntercept, AQos2RepeatIsAskedAndDeliveredOnce_G2) {
  Begin();
  for (const std::uint32_t expiry_s : {0U, 100U}) {
    Peer& p = rig_->Connect("p", Version::k5, true, expiry_s);
    const mqtt::Ack release{mqtt::PacketType::kPubrel, 7, Reason::kSuccess, {}};
    PacketBytes()
        .Publish("in/a", "1", 7, QoS::k2)
        .Publish("in/a", "1", 7, QoS::k2)
        .Publish("in/a", "2", 8, QoS::k2)
        .Publish("in/a", "1", 7, QoS::k2)
        .Add(release)
        .Publish("in/a", "3", 7, QoS::k2)
        .Add(release)
        .SendTo(p);
    for (const char* payload : {"1", "2", "3"}) {
      EXPECT_EQ(calls().first().message.payload, payload);
      calls().Reply({MakePass()});
    }
    EXPECT_THAT(TakeAcks(p), testing::UnorderedElementsAre("7", "7", "8", "7", "7", "7", "7"));
    EXPECT_THAT(Watched(), ElementsAre("in/a=1", "in/a=2", "in/a=3"));
  }
}

TEST_F(HookIntercept, AQos2RepeatAfterAReconnectIsNotRefusedByAHookThatIsDown_G2) {
  Begin();
  Peer& first = rig_->Connect("p", Version::k5, false, 100);
  PacketBytes().Publish("in/a", "1", 7, QoS::k2).SendTo(first);
  first.Close();
  PassAll();
  Peer& second = rig_->Connect("p", Version::k5, false, 100);
  PacketBytes().Publish("in/a", "1", 7, QoS::k2).SendTo(second);
  EXPECT_THAT(TakeAcks(second), ElementsAre("7"));
  EXPECT_EQ(calls().size(), 0U);
  EXPECT_THAT(Watched(), ElementsAre("in/a=1"));
}

TEST_F(HookIntercept, ADroppedQos2MessageCompletesItsExchangeAndFreesItsIdentifier) {
  Begin();
  for (const std::uint32_t expiry_s : {0U, 100U}) {
    Peer& p = rig_->Connect("p", Version::k5, true, expiry_s);
    PacketBytes().Publish("in/a", "1", 7, QoS::k2).Publish("in/a", "1", 7, QoS::k2).SendTo(p);
    calls().Answer(MakeAction(PublishAction::kDrop));
    p.Ack(mqtt::PacketType::kPubrel, 7);
    EXPECT_THAT(TakeAcks(p), ElementsAre("7", "7", "7"));
    PacketBytes().Publish("in/a", "2", 7, QoS::k2).SendTo(p);
    PassAll();
    EXPECT_THAT(Watched(), ElementsAre("in/a=2"));
  }
}

TEST_F(HookIntercept, PublishAndLeaveTakesEffectBeforeTheWill_G4_G6) {
  Begin();
  for (const bool disconnects : {true, false}) {
    Peer& p = OpenWithWill("will");
    ASSERT_EQ(TakeConnackReason(p), Reason::kSuccess);
    PacketBytes bytes;
    bytes.Publish("in/a", "1", 1, QoS::k0).Publish("free", "2", 2);
    if (disconnects) bytes.Add(mqtt::Disconnect{});
    bytes.SendTo(p);
    p.Close();
    EXPECT_THAT(Watched(), IsEmpty());
    PassAll();
    Texts expected = {"in/a=1", "free=2"};
    if (!disconnects) expected.emplace_back("will=gone");
    EXPECT_EQ(Watched(), expected);
    EXPECT_EQ(FindClient("p"), nullptr);
  }
}

TEST_F(HookIntercept, ATakeoverWaitsForTheOldConnectionsMessages_G4_G5) {
  Begin();
  rig_->Connect("p").Publish("in/a", "old", QoS::k1);
  Peer& next = OpenWithWill("will");
  next.Publish("free", "new");
  EXPECT_FALSE(next.NextType().has_value());
  PassAll();
  EXPECT_EQ(TakeConnackReason(next), Reason::kSuccess);
  EXPECT_THAT(Watched(), ElementsAre("in/a=old", "free=new"));
}

TEST_F(HookIntercept, AnAnswerAfterTheEndOfTheCloseDelayHasNoEffect_G5) {
  settings_[0].timeout = seconds(60);
  Begin();
  rig_->Connect("p").Publish("in/a", "old", QoS::k1);
  Peer& next = OpenWithWill("will");
  rig_->Pass(seconds(11));
  EXPECT_EQ(TakeConnackReason(next), Reason::kSuccess);
  PassAll();
  EXPECT_THAT(Watched(), IsEmpty());
  EXPECT_EQ(Dropped(DropReason::kUnprocessed), 1U);
  EXPECT_EQ(status().queued_bytes, 0U);
}

TEST_F(HookIntercept, ADrainWaitsForTheAnswer) {
  Begin();
  Peer& p = rig_->Connect("p");
  p.Publish("in/a", "1", QoS::k1);
  FindClient("p")->ending().SendAway(Reason::kUseAnotherServer, "drained");
  EXPECT_EQ(p.TakeDisconnect(), Reason::kUseAnotherServer);
  PassAll();
  EXPECT_THAT(Watched(), ElementsAre("in/a=1"));
}

TEST_F(HookIntercept, AShutdownGivesUpUnacknowledgedAndHonoursAWaitingDisconnect_G1_G6) {
  options_.reactors = 2;
  settings_[0].timeout = seconds(60);
  Start();
  watcher_ = &rig_->Connect("watcher", Version::k5, true, 0, 1);
  watcher_->Subscribe("#", QoS::k0);
  Peer& p = OpenWithWill("will");
  ASSERT_EQ(TakeConnackReason(p), Reason::kSuccess);
  PacketBytes().Publish("in/a", "1", 1).Add(mqtt::Disconnect{}).SendTo(p);
  rig_->sessions().reactor().RequestStop();
  rig_->Pass(seconds(3));
  EXPECT_THAT(TakeAcks(p), IsEmpty());
  EXPECT_EQ(FindClient("p"), nullptr);
  hooks_->Stop({});
  calls().Answer(MakePass());
  EXPECT_THAT(Watched(), IsEmpty());
}

TEST_F(HookIntercept, AnAnswerHasNoEffectWithoutALease_G8) {
  static net::Licence licence;
  licence.SetUntil(UINT64_MAX);
  options_.licence = &licence;
  Begin();
  Peer& p = rig_->Connect("p");
  for (const bool returns : {true, false}) {
    p.Publish("in/a", "1", QoS::k1);
    licence.SetUntil(0);
    PassAll();
    EXPECT_GT(status().queued_bytes, 0U);
    if (!returns) FindClient("p")->ending().Drop("cut off");
    licence.SetUntil(UINT64_MAX);
    EXPECT_EQ(TakeAcks(p).size(), returns ? 1U : 0U);
    EXPECT_EQ(Watched().size(), returns ? 1U : 0U);
  }
}

TEST_F(HookIntercept, DropsAreTraced) {
  Begin();
  const auto trace = std::make_shared<Trace>("p", "", 10);
  rig_->sessions().recorder().tracer().Use({trace});
  rig_->Connect("p").Publish("in/a", "1");
  calls().Answer(MakeAction(PublishAction::kDrop));
  rig_->Settle();
  ASSERT_NE(trace->At(1), nullptr);
  EXPECT_EQ(trace->At(1)->reason, "hook_dropped");
}

TEST_F(HookIntercept, AWillIsInterceptedOnceAtConnect) {
  Begin();
  const auto connect = [&](const hook::OrFailure<hook::PublishResult>& answer) {
    Peer& p = OpenWithWill("in/will");
    EXPECT_FALSE(p.NextType().has_value());
    EXPECT_TRUE(calls().first().will);
    calls().Answer(answer);
    const auto reason = TakeConnackReason(p);
    p.Close();
    rig_->Settle();
    return reason;
  };
  EXPECT_EQ(connect(MakePass()), Reason::kSuccess);
  EXPECT_EQ(connect(MakeReplacement("out", "changed")), Reason::kSuccess);
  EXPECT_EQ(connect(MakeAction(PublishAction::kDrop)), Reason::kSuccess);
  EXPECT_EQ(connect(MakeAction(PublishAction::kRefuse)), Reason::kNotAuthorized);
  EXPECT_EQ(connect(hook::Failure{}), Reason::kServerUnavailable);
  EXPECT_EQ(connect(MakeReplacement("out", std::string(70'000, 'x'))), Reason::kServerUnavailable);
  UseAcl("topic read #\ntopic in/#\n");
  rig_->UseAccess(options_.access);
  EXPECT_EQ(connect(MakeReplacement("secret", "x")), Reason::kNotAuthorized);
  EXPECT_THAT(Watched(), ElementsAre("in/will=gone", "out=changed"));
  EXPECT_EQ(calls().size(), 0U);
}

// The bridge acknowledges "not authorized" to the remote broker, and nothing after a close.
TEST_F(HookIntercept, ABridgeIsInterceptedAndClosedByAFailure_G1_G4) {
  Begin();
  Peer& bridge = rig_->Open();
  auto identity = std::make_shared<auth::Identity>();
  identity->client_id = "$bridge/up";
  FindClient("")->handshake()->LogInBridge({identity, {}, 10, 10});
  PacketBytes()
      .Publish("in/a", "1", 1)
      .Publish("in/a", "2", 2)
      .Publish("in/a", "3", 3)
      .SendTo(bridge);
  EXPECT_EQ(calls().first().client->client_id, "$bridge/up");
  calls().Reply(
      {MakeAction(PublishAction::kRefuse, Reason::kQuotaExceeded), hook::Failure{}, MakePass()});
  EXPECT_THAT(TakeAcks(bridge), ElementsAre("1:135"));
  EXPECT_TRUE(bridge.closed());
  EXPECT_THAT(Watched(), IsEmpty());
}

}  // namespace
}  // namespace tern::session
