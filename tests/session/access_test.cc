// The matrix of rights: each way in which a message can leave or reach a client, with and without
// the right to it, and after a reload that changed the rights.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using mqtt::Version;
using testing::ElementsAre;
using testing::IsEmpty;

auth::AccessSet With(std::string_view acl) {
  auth::AccessSet set;
  set.acl = auth::ParseAcl(acl).file;
  return set;
}

constexpr const char* kAll = "topic #\n";
// Clients are told apart by their identifiers, so that none needs a password here.
constexpr const char* kByClient =
    "pattern readwrite open/#\n"
    "pattern readwrite %c/#\n";

class AccessTest : public testing::Test {
 protected:
  void Start(std::string_view acl, config::Denied denied = config::Denied::kDrop,
             std::uint32_t reactors = 1) {
    Rig::Options options;
    options.access = With(acl);
    options.auth.deny_3_1_1 = denied;
    options.reactors = reactors;
    rig_ = std::make_unique<Rig>(options);
  }

  Peer& Durable(std::string_view id) { return rig_->Connect(id, Version::k5, false, 1000); }
  std::vector<std::string> Payloads(Peer& peer) {
    std::vector<std::string> payloads;
    const auto received = peer.TakePublishes();
    for (const Received& publish : received) payloads.push_back(publish.payload);
    peer.Acknowledge(received);
    return payloads;
  }
  std::uint8_t SubscribeCode(Peer& peer, std::string_view filter) {
    const mqtt::Subscription wanted{filter, QoS::k1, false, false, 0};
    mqtt::Subscribe subscribe;
    subscribe.packet_id = 77;
    subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
    peer.Send(subscribe);
    const auto codes = peer.TakeSuback();
    return codes.size() == 1 ? codes[0] : 0xFF;
  }

  std::unique_ptr<Rig> rig_;
};

TEST_F(AccessTest, ADeniedPublishIsAnsweredAsTheVersionCan) {
  Start(kByClient);
  Peer& five = rig_->Connect("five");
  for (const QoS qos : {QoS::k1, QoS::k2}) {
    five.Publish("other/x", "no", qos);
    EXPECT_EQ(five.TakeAck()->reason, Reason::kNotAuthorized);
  }
  five.Publish("other/x", "no", QoS::k0);
  Peer& three = rig_->Connect("three", Version::k311);
  three.Publish("other/x", "no", QoS::k1);
  EXPECT_EQ(three.TakeAck()->type, mqtt::PacketType::kPuback);
  three.Publish("other/x", "no", QoS::k2);
  EXPECT_EQ(three.TakeAck()->type, mqtt::PacketType::kPubrec);
  EXPECT_FALSE(three.closed());
  EXPECT_EQ(rig_->Dropped(DropReason::kNotAuthorized), 5u);
}

TEST_F(AccessTest, ADeniedPublishEndsAnOldConnectionWhereTheSettingSaysSo) {
  Start(kByClient, config::Denied::kClose);
  Peer& three = rig_->Connect("three", Version::k311);
  three.Publish("three/x", "yes", QoS::k1);
  EXPECT_TRUE(three.TakeAck().has_value());
  three.Publish("other/x", "no", QoS::k0);
  EXPECT_TRUE(three.closed());
  Peer& five = rig_->Connect("five");
  five.Publish("other/x", "no", QoS::k1);
  EXPECT_EQ(five.TakeAck()->reason, Reason::kNotAuthorized);
  EXPECT_FALSE(five.closed());
}

TEST_F(AccessTest, ASubscriptionToWhatMayNotBeReadIsRefused) {
  Start(kByClient);
  Peer& five = rig_->Connect("five");
  Peer& three = rig_->Connect("three", Version::k311);
  EXPECT_EQ(SubscribeCode(five, "five/#"), 1);
  EXPECT_EQ(SubscribeCode(five, "#"), 1) << "some of it may be read";
  EXPECT_EQ(SubscribeCode(five, "other/#"), 0x87);
  EXPECT_EQ(SubscribeCode(five, "$share/g/other/#"), 0x87);
  EXPECT_EQ(SubscribeCode(five, "$share/g/five/#"), 1);
  EXPECT_EQ(SubscribeCode(five, "$SYS/#"), 0x87) << "the rules do not name it";
  EXPECT_EQ(SubscribeCode(three, "other/#"), 0x80);
}

TEST_F(AccessTest, DeliveriesAreCheckedOneByOne) {
  Start(std::string(kByClient) + "pattern write #\n");
  Peer& live = rig_->Connect("live");
  Peer& durable = Durable("durable");
  live.Subscribe("#", QoS::k1);
  durable.Subscribe("#", QoS::k1);
  Peer& publisher = rig_->Connect("p");
  for (const QoS qos : {QoS::k0, QoS::k1}) {
    publisher.Publish("live/x", "to live", qos);
    publisher.Publish("durable/x", "to durable", qos);
    publisher.Publish("secret/x", "to nobody", qos);
  }
  EXPECT_THAT(Payloads(live), ElementsAre("to live", "to live"));
  EXPECT_THAT(Payloads(durable), ElementsAre("to durable", "to durable"));
}

TEST_F(AccessTest, AcrossReactorsTheReceiversOwnRightsCount) {
  Start(std::string(kByClient) + "pattern write #\n", config::Denied::kDrop, 2);
  Peer& subscriber = rig_->Connect("s", Version::k5, true, 0, 1);
  subscriber.Subscribe("+/x", QoS::k1);
  Peer& publisher = rig_->Connect("p");
  publisher.Publish("s/x", "yes", QoS::k1);
  publisher.Publish("t/x", "no", QoS::k1);
  EXPECT_THAT(Payloads(subscriber), ElementsAre("yes"));
}

TEST_F(AccessTest, RevokedWhileSubscribed) {
  Start(kAll);
  Peer& live = rig_->Connect("live");
  Peer& durable = Durable("durable");
  live.Subscribe("a/#", QoS::k1);
  durable.Subscribe("a/#", QoS::k1);
  Peer& publisher = rig_->Connect("p");
  publisher.Publish("a/x", "before", QoS::k1);
  EXPECT_THAT(Payloads(live), ElementsAre("before"));
  EXPECT_THAT(Payloads(durable), ElementsAre("before"));
  rig_->UseAccess(With("topic write #\n"));
  publisher.Publish("a/x", "after", QoS::k1);
  publisher.Publish("a/x", "after", QoS::k0);
  EXPECT_THAT(Payloads(live), IsEmpty());
  EXPECT_THAT(Payloads(durable), IsEmpty());
  rig_->UseAccess(With(kAll));
  publisher.Publish("a/x", "again", QoS::k1);
  EXPECT_THAT(Payloads(live), ElementsAre("again"));
  EXPECT_THAT(Payloads(durable), ElementsAre("again"));
}

TEST_F(AccessTest, RestrictedAtRunTimeWhereNothingWasBefore) {
  rig_ = std::make_unique<Rig>();
  Peer& s = rig_->Connect("s");
  s.Subscribe("#", QoS::k0);
  Peer& p = rig_->Connect("p");
  p.Publish("a", "open", QoS::k1);
  EXPECT_TRUE(p.TakeAck().has_value());
  EXPECT_THAT(Payloads(s), ElementsAre("open"));
  rig_->UseAccess(With("pattern read %c/#\npattern write +/x\n"));
  p.Publish("a", "no", QoS::k1);
  EXPECT_EQ(p.TakeAck()->reason, Reason::kNotAuthorized);
  p.Publish("s/x", "mine", QoS::k1);
  p.Publish("t/x", "not mine", QoS::k1);
  EXPECT_THAT(Payloads(s), ElementsAre("mine"));
  rig_->UseAccess({});
  p.Publish("t/x", "open again", QoS::k1);
  EXPECT_THAT(Payloads(s), ElementsAre("open again"));
}

TEST_F(AccessTest, RevokedWhileQueuedForAClientThatIsAway) {
  Start(kAll);
  Peer& away = Durable("away");
  away.Subscribe("+/x", QoS::k1);
  away.Close();
  Peer& publisher = rig_->Connect("p");
  publisher.Publish("secret/x", "queued", QoS::k1);
  publisher.Publish("open/x", "queued", QoS::k1);
  rig_->UseAccess(With("topic #\ntopic deny secret/#\n"));
  Peer& back = Durable("away");
  const auto received = back.TakePublishes();
  ASSERT_EQ(received.size(), 1u);
  EXPECT_EQ(received[0].topic, "open/x");
  back.Acknowledge(received);
  // What was not sent is done with: it does not come when the right is back.
  rig_->UseAccess(With(kAll));
  back.Close();
  EXPECT_THAT(Payloads(Durable("away")), IsEmpty());
}

TEST_F(AccessTest, RevokedWhileQueuedBehindAFullWindow) {
  Start(kAll);
  mqtt::Connect connect;
  connect.client_id = "slow";
  connect.properties.receive_maximum = 1;
  Peer& slow = rig_->Connect(connect);
  slow.Subscribe("+/x", QoS::k1);
  Peer& publisher = rig_->Connect("p");
  publisher.Publish("open/x", "sent", QoS::k1);
  publisher.Publish("secret/x", "waits", QoS::k1);
  publisher.Publish("open/x", "waits", QoS::k1);
  rig_->UseAccess(With("topic #\ntopic deny secret/#\n"));
  EXPECT_THAT(Payloads(slow), ElementsAre("sent"));
  const auto rest = slow.TakePublishes();
  ASSERT_EQ(rest.size(), 1u);
  EXPECT_EQ(rest[0].topic, "open/x");
}

TEST_F(AccessTest, RevokedWhileInFlight) {
  Start(kAll);
  Peer& first = Durable("s");
  first.Subscribe("a", QoS::k2);
  rig_->Connect("p").Publish("a", "in flight", QoS::k2);
  EXPECT_EQ(first.TakePublishes().size(), 1u);  // not acknowledged
  first.Close();
  rig_->UseAccess(With("topic write #\n"));
  Peer& second = Durable("s");
  EXPECT_THAT(second.TakePublishes(), IsEmpty());
}

TEST_F(AccessTest, RetainedMessagesNeedTheRightToRead) {
  Start(std::string(kByClient) + "pattern write #\n");
  Peer& publisher = rig_->Connect("p");
  for (const char* topic : {"live/r", "durable/r", "secret/r"}) {
    publisher.Publish(topic, topic, QoS::k1, true);
  }
  Peer& live = rig_->Connect("live");
  live.Subscribe("#", QoS::k1);
  EXPECT_THAT(Payloads(live), ElementsAre("live/r"));
  Peer& durable = Durable("durable");
  durable.Subscribe("#", QoS::k1);
  EXPECT_THAT(Payloads(durable), ElementsAre("durable/r"));
}

TEST_F(AccessTest, RetainedMessagesAfterARuleChange) {
  Start(kAll);
  rig_->Connect("p").Publish("a", "retained", QoS::k1, true);
  rig_->UseAccess(With("topic write #\ntopic read b\n"));
  Peer& live = rig_->Connect("live");
  live.Subscribe("+", QoS::k1);
  EXPECT_THAT(Payloads(live), IsEmpty());
  rig_->UseAccess(With(kAll));
  live.Subscribe("+", QoS::k1);
  EXPECT_THAT(Payloads(live), ElementsAre("retained"));
}

// Mosquitto's check_retain_source.
TEST_F(AccessTest, ARetainedMessageIsForNobodyOnceItsPublisherMayNotSayIt) {
  Start(kAll);
  rig_->Connect("p").Publish("a/0", "QoS 0", QoS::k0, true);
  rig_->Connect("p").Publish("a/1", "QoS 1", QoS::k1, true);
  rig_->Connect("p").Publish("a/2", "QoS 2", QoS::k2, true);
  Peer& durable = Durable("p");
  durable.Publish("a/3", "durable QoS 2", QoS::k2, true);
  mqtt::Connect dying;
  dying.client_id = "p";
  dying.will.emplace();
  dying.will->topic = "a/4";
  static constexpr std::uint8_t kPayload[] = {'w'};
  dying.will->payload = kPayload;
  dying.will->retain = true;
  rig_->Connect(dying).Close();
  rig_->Connect("p").Publish("p/x", "its own", QoS::k1, true);

  const auto given_to = [&](Peer& peer) {
    peer.Subscribe("#", QoS::k0);
    std::size_t count = 0;
    for (const Received& message : peer.TakePublishes()) {
      if (message.topic.starts_with("a/")) ++count;
      EXPECT_TRUE(message.retain);
    }
    return count;
  };
  EXPECT_EQ(given_to(rig_->Connect("live")), 5u);
  EXPECT_EQ(given_to(Durable("stays")), 5u);
  rig_->UseAccess(With("topic read #\npattern write %c/#\n"));
  Peer& live = rig_->Connect("live");
  live.Subscribe("#", QoS::k0);
  EXPECT_THAT(Payloads(live), ElementsAre("its own"));
  Peer& stays = Durable("stays");
  stays.Subscribe("#", QoS::k0);
  EXPECT_THAT(Payloads(stays), ElementsAre("its own"));
  rig_->UseAccess(With(kAll));
  EXPECT_EQ(given_to(live), 5u) << "it was kept";
}

TEST_F(AccessTest, WhatWaitsOfARetainedMessageIsAskedAboutWhenItIsSent) {
  Start(kAll);
  Peer& publisher = rig_->Connect("p");
  publisher.Publish("a/1", "first", QoS::k1, true);
  publisher.Publish("a/2", "second", QoS::k1, true);
  mqtt::Connect connect;
  connect.client_id = "slow";
  connect.properties.receive_maximum = 1;
  Peer& slow = rig_->Connect(connect);
  slow.Subscribe("#", QoS::k1);
  const auto first = slow.TakePublishes();
  ASSERT_EQ(first.size(), 1u);
  rig_->UseAccess(With("topic read #\n"));
  slow.Acknowledge(first);
  EXPECT_THAT(slow.TakePublishes(), IsEmpty());
}

TEST_F(AccessTest, AMemberOfAGroupThatMayNotReadDoesNotSwallowMessages) {
  Start(
      "topic readwrite #\n"
      "topic deny secret/#\n");
  // Both may subscribe to "#", only what is not secret reaches them.
  Peer& one = rig_->Connect("one");
  one.Subscribe("$share/g/#", QoS::k1);
  Peer& two = rig_->Connect("two");
  two.Subscribe("$share/g/#", QoS::k1);
  rig_->UseAccess(With("pattern write #\npattern read %c/#\n"));
  Peer& publisher = rig_->Connect("p");
  for (int i = 0; i < 6; ++i) publisher.Publish("two/x", "for two", QoS::k1);
  EXPECT_THAT(Payloads(one), IsEmpty());
  EXPECT_EQ(Payloads(two).size(), 6u);
  publisher.Publish("nobody/x", "for nobody", QoS::k1);
  EXPECT_THAT(Payloads(one), IsEmpty());
  EXPECT_THAT(Payloads(two), IsEmpty());
}

mqtt::Connect WithWillOn(std::string_view topic, Version version = Version::k5) {
  mqtt::Connect connect;
  connect.version = version;
  connect.client_id = "w";
  connect.will.emplace();
  connect.will->topic = topic;
  return connect;
}

TEST_F(AccessTest, AWillToWhatMayNotBeWrittenIsRefusedWithItsConnect) {
  Start(kByClient);
  for (const auto& [version, code] :
       {std::pair{Version::k5, Reason::kNotAuthorized}, {Version::k311, Reason::kNotAuthorized}}) {
    Peer& peer = rig_->Open(version);
    peer.Send(WithWillOn("other/will", version));
    const auto connack = peer.TakeConnack();
    ASSERT_TRUE(connack.has_value());
    EXPECT_EQ(connack->reason, code);
    EXPECT_TRUE(peer.closed());
  }
  rig_->Connect(WithWillOn("w/will"));
}

TEST_F(AccessTest, AWillIsAskedAboutAgainWhenItIsPublished) {
  Start(kAll);
  Peer& watcher = rig_->Connect("watcher");
  watcher.Subscribe("#", QoS::k0);
  Peer& dying = rig_->Connect(WithWillOn("will"));
  rig_->UseAccess(With("topic read #\n"));
  dying.Close();
  EXPECT_THAT(watcher.TakePublishes(), IsEmpty());
  rig_->UseAccess(With(kAll));
  rig_->Connect(WithWillOn("will")).Close();
  EXPECT_EQ(watcher.TakePublishes().size(), 1u);
}

TEST_F(AccessTest, AReaderOfWillsNeedsTheRightToo) {
  Start(std::string(kByClient) + "pattern write #\n");
  Peer& watcher = rig_->Connect("watcher");
  watcher.Subscribe("#", QoS::k0);
  rig_->Connect(WithWillOn("secret/will")).Close();
  EXPECT_THAT(watcher.TakePublishes(), IsEmpty());
  rig_->Connect(WithWillOn("watcher/will")).Close();
  EXPECT_EQ(watcher.TakePublishes().size(), 1u);
}

// Users of a password file.
class UsersTest : public AccessTest {
 protected:
  // The password of everybody is "secret"; written by mosquitto_passwd.
  static constexpr const char* kHash =
      "$7$101$GYZnANdOfYUfTD1d$duKN1qulKcu4gewx4TCt/qRSVznV5X0A1EiB7ekzyEMtxaeovcEy6Z1Oo4r5Pwg84C/"
      "E1OekYMQHzCLhuCDo+Q==";

  static auth::AccessSet Users(std::initializer_list<const char*> names,
                               std::string_view acl = "pattern readwrite home/%u/#\n") {
    auth::AccessSet set = With(acl);
    std::string text;
    for (const char* name : names) text += std::string(name) + ":" + kHash + "\n";
    set.passwords = auth::ParsePasswords(text).file;
    return set;
  }

  UsersTest() {
    Rig::Options options;
    options.auth.password_file = "passwd";
    options.allow_anonymous = false;
    options.access = Users({"alice", "bob"});
    rig_ = std::make_unique<Rig>(options);
  }

  Reason Try(Version version, std::optional<std::string_view> user,
             std::optional<std::string_view> password, Peer** out = nullptr,
             bool clean_start = true) {
    mqtt::Connect connect;
    connect.version = version;
    connect.client_id = "c";
    connect.clean_start = clean_start;
    if (version == Version::k5 && !clean_start) connect.properties.session_expiry_s = 1000;
    connect.user_name = user;
    if (password) {
      connect.password = {reinterpret_cast<const std::uint8_t*>(password->data()),
                          password->size()};
    }
    Peer& peer = rig_->Open(version);
    peer.Send(connect);
    const auto connack = peer.TakeConnack();
    if (out != nullptr) *out = &peer;
    if (!connack) return Reason::kUnspecifiedError;
    present_ = connack->session_present;
    EXPECT_EQ(peer.closed(), connack->reason != Reason::kSuccess);
    EXPECT_FALSE(connack->properties.reason_string.has_value() &&
                 connack->reason == Reason::kBadUserNameOrPassword)
        << "says what is wrong: " << *connack->properties.reason_string;
    return connack->reason;
  }

  bool present_ = false;
};

TEST_F(UsersTest, TheRightPasswordLetsIn) {
  EXPECT_EQ(Try(Version::k5, "alice", "secret"), Reason::kSuccess);
  EXPECT_EQ(Try(Version::k311, "bob", "secret"), Reason::kSuccess);
  EXPECT_EQ(Try(Version::k31, "bob", "secret"), Reason::kSuccess);
}

TEST_F(UsersTest, NothingElseDoes) {
  for (const Version version : {Version::k31, Version::k311, Version::k5}) {
    EXPECT_EQ(Try(version, "alice", "wrong"), Reason::kBadUserNameOrPassword);
    EXPECT_EQ(Try(version, "alice", ""), Reason::kBadUserNameOrPassword);
    EXPECT_EQ(Try(version, "alice", std::nullopt), Reason::kBadUserNameOrPassword);
    EXPECT_EQ(Try(version, "carol", "secret"), Reason::kBadUserNameOrPassword);
    EXPECT_EQ(Try(version, std::nullopt, std::nullopt), Reason::kNotAuthorized);
  }
}

TEST_F(UsersTest, EachHasTheRightsOfTheName) {
  Peer* alice = nullptr;
  ASSERT_EQ(Try(Version::k5, "alice", "secret", &alice), Reason::kSuccess);
  alice->Publish("home/alice/x", "mine", QoS::k1);
  EXPECT_EQ(alice->TakeAck()->reason, Reason::kNoMatchingSubscribers);
  alice->Publish("home/bob/x", "his", QoS::k1);
  EXPECT_EQ(alice->TakeAck()->reason, Reason::kNotAuthorized);
}

// CVE-2026-6564: the client identifier alone does not open somebody else's session.
TEST_F(UsersTest, ASessionIsResumedByTheUserWhoBeganItOnly) {
  Peer* alice = nullptr;
  ASSERT_EQ(Try(Version::k5, "alice", "secret", &alice, false), Reason::kSuccess);
  EXPECT_FALSE(present_);
  alice->Subscribe("home/alice/#", QoS::k1);
  alice->Close();
  Peer* other = nullptr;
  ASSERT_EQ(Try(Version::k5, "alice", "secret", &other, false), Reason::kSuccess);
  EXPECT_TRUE(present_);
  other->Close();
  ASSERT_EQ(Try(Version::k5, "bob", "secret", &other, false), Reason::kSuccess);
  EXPECT_FALSE(present_);
  other->Close();
  ASSERT_EQ(Try(Version::k5, "alice", "secret", &other, false), Reason::kSuccess);
  EXPECT_FALSE(present_);
}

TEST_F(UsersTest, WhoIsTakenOutOfTheFileIsLetGo) {
  Peer* alice = nullptr;
  ASSERT_EQ(Try(Version::k5, "alice", "secret", &alice), Reason::kSuccess);
  rig_->UseAccess(Users({"alice"}));
  EXPECT_FALSE(alice->closed()) << "bob was";
  rig_->UseAccess(Users({"bob"}));
  EXPECT_EQ(alice->TakeDisconnect(), Reason::kNotAuthorized);
  EXPECT_TRUE(alice->closed());
}

}  // namespace
}  // namespace tern::session
