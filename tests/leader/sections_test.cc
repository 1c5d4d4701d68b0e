// The leader of one section of a store that has two: retained messages, which the first section
// has, and members of shared groups who are clients of the other one.

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/replica/leader/placement.h"
#include "broker/replica/leader/store_leader.h"
#include "tests/leader/instant_hosting.h"
#include "tests/replica/store_rig.h"

namespace tern::replica {
namespace {

using mqtt::QoS;

constexpr std::uint32_t kShards = 4;
constexpr std::uint32_t kSection = 1;
constexpr std::uint32_t kSections = 2;

// Keeps what it is asked, for the test to answer.
class OtherSection final : public OtherSections, public LeaderObserver {
 public:
  struct Published {
    std::uint32_t section;
    std::vector<std::string> groups;
    std::uint64_t number;
    session::Ticket ticket;
  };

  void PublishToGroups(std::uint32_t section, const mqtt::MessageView&,
                       const SharedBytes& shared_payload, const session::Origin&,
                       std::span<const std::string_view> groups, const Source& source,
                       const session::Ticket& ticket) override {
    published.push_back({section, {groups.begin(), groups.end()}, source.number, ticket});
    payloads.push_back(shared_payload);
  }
  void Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload, const Source&,
              const session::Ticket& ticket) override {
    retained.emplace_back(message.topic);
    retain_ticket = ticket;
    payloads.push_back(shared_payload);
  }
  void ScanRetained(std::uint32_t scan, std::string_view filter, std::string_view cursor,
                    std::uint32_t) override {
    last_scan = scan;
    scans.push_back(std::string(filter) + " " + std::string(cursor));
  }
  [[nodiscard]] std::string GetGroupName(routing::Slot) const override { return "g/t"; }

  std::vector<Published> published;
  std::vector<std::string> retained;
  std::vector<SharedBytes> payloads;  // of both kinds of request
  session::Ticket retain_ticket;
  std::uint32_t last_scan = 0;
  std::vector<std::string> scans;
};

class SectionStore final : public TestedStore {
 public:
  SectionStore(const Environment& environment, std::uint32_t retained_stride)
      : environment_(environment),
        retained_stride_(retained_stride),
        publisher_(StoreLeader::Self(kSection), environment.index,
                   routing::SharedStrategy::kRoundRobin, 1, outbox_, environment.counters) {
    Start();
  }

  session::Store& store() override { return *leader_; }
  session::Subscribers& subscribers() override { return *leader_; }
  const StoreCounters& store_counters() const override { return leader_->store_counters(); }
  void Advance(std::int64_t now_ms) override { leader_->Advance(now_ms); }
  std::optional<std::int64_t> NextDeadline() const override { return leader_->NextDeadline(); }
  void Settle() override {
    do {
      leader_->Flush();
    } while (host_.ApplyOne());
  }

  void ApplyOne() {
    leader_->Flush();
    EXPECT_TRUE(host_.ApplyOne());
    leader_->Flush();
  }
  // The leader dies, and the next one goes on with what is committed.
  void Restart() {
    host_.Die();
    Start();
  }
  [[nodiscard]] StoreLeader& leader() { return *leader_; }
  [[nodiscard]] routing::Index& index() { return environment_.index; }
  // Of all shards.
  [[nodiscard]] std::size_t OutboxItems() const {
    return leader_->shard(kSection).outbox().items().size() +
           leader_->shard(kSection + kSections).outbox().items().size();
  }

  OtherSection other;

 private:
  void Start() {
    LeaderEnvironment environment{environment_.events,
                                  environment_.index,
                                  environment_.settings,
                                  publisher_,
                                  environment_.frames,
                                  environment_.counters,
                                  host_,
                                  kShards,
                                  Incarnation(1)};
    environment.section = kSection;
    environment.sections = kSections;
    environment.retained_stride = retained_stride_;
    leader_.emplace(environment);
    leader_->Know(other);
    leader_->Observe(other);
    publisher_.Wire(*leader_, *leader_);
    leader_->Advance(0);
    for (std::uint32_t shard = kSection; shard < kShards; shard += kSections) {
      host_.Add(shard, leader_->MakeMachine(shard));
    }
    host_.Receive(0);
  }

  const Environment environment_;
  const std::uint32_t retained_stride_;
  session::Outbox outbox_;
  session::Publisher publisher_;
  InstantHosting host_{kShards};
  std::optional<StoreLeader> leader_;
};

class Sections : public ::testing::Test {
 protected:
  explicit Sections(std::uint32_t retained_stride = kSections)
      : retained_stride_(retained_stride) {}

  // A client identifier whose session is in this section.
  static std::string Client(const std::string& name) {
    std::string id = name;
    while (ShardOf(id, kShards) % kSections != kSection) id += "'";
    return id;
  }
  static session::MessageRef Retained(std::string_view topic, std::string_view payload) {
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = AsBytes(payload);
    message.qos = QoS::k1;
    message.retain = true;
    return session::MessageRef(message);
  }
  std::vector<std::string> Payloads(ConnectionHandle client) {
    std::vector<std::string> payloads;
    for (const Delivered& each : rig_.TakeDeliveries(client)) payloads.push_back(each.payload);
    return payloads;
  }

  const std::uint32_t retained_stride_;
  StoreRig rig_{{}, [this](const TestedStore::Environment& environment) {
                  return std::make_unique<SectionStore>(environment, retained_stride_);
                }};
  SectionStore& store_ = static_cast<SectionStore&>(rig_.tested());
};

TEST_F(Sections, RetainedMessagesComeFromTheFirstOneAPageAtATime) {
  const auto client = rig_.Claim(Client("c"), {.expiry_s = 100});
  rig_.Subscribe(client, "r/+", QoS::k1);
  ASSERT_EQ(store_.other.scans, std::vector<std::string>{"r/+ "});
  const session::MessageRef first[] = {Retained("r/a", "1"), Retained("r/b", "2")};
  store_.leader().TakePage(store_.other.last_scan, first, "r/b");
  EXPECT_EQ(Payloads(client), (std::vector<std::string>{"1", "2"}));
  ASSERT_EQ(store_.other.scans.size(), 2U);
  EXPECT_EQ(store_.other.scans.back(), "r/+ r/b");
  store_.leader().TakePage(store_.other.last_scan, {}, std::nullopt);
  EXPECT_TRUE(Payloads(client).empty());
  EXPECT_EQ(store_.other.scans.size(), 2U);
}

TEST_F(Sections, APageThatIsOlderThanWhatWasSentLiveTakesNothingBack_G7) {
  const auto client = rig_.Claim(Client("c"), {.expiry_s = 100});
  rig_.Subscribe(client, "r/+", QoS::k1);
  // Stored by the first section, and matched after that.
  const session::MessageRef live = Retained("r/a", "new");
  store_.leader().PublishUnmatched(live->view(), {}, {}, {}, {}, {});
  store_.Settle();
  const session::MessageRef page[] = {Retained("r/a", "old"), Retained("r/b", "other")};
  store_.leader().TakePage(store_.other.last_scan, page, std::nullopt);
  EXPECT_EQ(Payloads(client), (std::vector<std::string>{"new", "other"}));
}

TEST_F(Sections, APageForASubscriptionThatHasEndedIsForNobody) {
  const auto client = rig_.Claim(Client("c"), {.expiry_s = 100});
  rig_.Subscribe(client, "r/+", QoS::k1);
  const std::uint32_t before = store_.other.last_scan;
  rig_.Unsubscribe(client, "r/+");
  rig_.Subscribe(client, "s", QoS::k1);
  const session::MessageRef page[] = {Retained("r/a", "1")};
  store_.leader().TakePage(before, page, std::nullopt);
  EXPECT_TRUE(Payloads(client).empty());
  ASSERT_EQ(store_.other.scans.size(), 2U);
  EXPECT_EQ(store_.other.scans.back(), "s ");
}

TEST_F(Sections, ALargeOutboxItemGoesToOtherSetsWithoutACopy_G9) {
  store_.index().Apply(routing::Change::Shared("g", "t", StoreLeader::Elsewhere(0), 1, 1));
  const auto publisher = rig_.Claim(Client("p"), {.expiry_s = 100});
  const SharedBytes payload = SharedBytes::Copy(AsBytes(std::string(2'000'000, 'x')));
  mqtt::MessageView message;
  message.topic = "t";
  message.payload = payload.bytes();
  message.qos = QoS::k2;
  message.retain = true;
  store_.leader().ReceiveQos2({publisher}, 1, message, payload, {publisher, 1});
  store_.Settle();
  store_.leader().outbox().Complete(store_.other.retain_ticket);
  store_.Settle();
  ASSERT_EQ(store_.other.payloads.size(), 2U);
  for (const SharedBytes& passed : store_.other.payloads) {
    EXPECT_EQ(passed.bytes().data(), payload.bytes().data());
  }
}

// Both sets hold retained messages.
class SpreadSets : public Sections {
 protected:
  SpreadSets() : Sections(1) {}

  static std::string MakeTopic(std::string topic, std::uint32_t set) {
    while (ShardLayout{kShards, kSections, 1}.SetOfRetained(topic) != set) topic += "'";
    return topic;
  }
};

TEST_F(SpreadSets, OnlyAnExactFilterOfThisSetIsReadLocally) {
  const std::string here = MakeTopic("r/a", kSection);
  rig_.store().SetRetained(Retained(here, "local")->view(), {}, {});
  store_.Settle();
  const auto client = rig_.Claim(Client("c"), {.expiry_s = 100});
  rig_.Subscribe(client, here, QoS::k1);
  EXPECT_EQ(Payloads(client), std::vector<std::string>{"local"});
  EXPECT_TRUE(store_.other.scans.empty());
  rig_.Subscribe(client, "r/+", QoS::k1);
  EXPECT_EQ(store_.other.scans, std::vector<std::string>{"r/+ "});
  EXPECT_TRUE(Payloads(client).empty());
}

TEST_F(SpreadSets, EmptyReplaysDoNotWaitForEachOthersCommits) {
  const auto client = rig_.Claim(Client("c"), {.expiry_s = 100});
  const std::vector<std::string> filters{MakeTopic("a", 0), MakeTopic("b", kSection), "c/#",
                                         MakeTopic("d", 0)};
  for (const std::string& filter : filters) rig_.Subscribe(client, filter, QoS::k1);
  // Nothing is applied in between.
  store_.leader().TakePage(store_.other.last_scan, {}, std::nullopt);
  store_.leader().TakePage(store_.other.last_scan, {}, std::nullopt);
  EXPECT_EQ(store_.other.scans,
            (std::vector<std::string>{filters[0] + " ", "c/# ", filters[3] + " "}));
  const session::MessageRef page[] = {Retained(filters[3], "last")};
  store_.leader().TakePage(store_.other.last_scan, page, std::nullopt);
  EXPECT_EQ(Payloads(client), std::vector<std::string>{"last"});
  EXPECT_TRUE(store_.leader().FindSession(Client("c"))->replays.empty());
  EXPECT_EQ(store_.other.scans.size(), 3U);
}

TEST_F(SpreadSets, ARetainedWillGoesToTheSetOfItsTopic_G6) {
  for (const std::uint32_t set : {kSection, 0U}) {
    const std::string topic = MakeTopic("w", set);
    rig_.End(rig_.Claim(Client("c" + topic), {.will = StoreRig::WillAsked{topic, 0, true}}), true);
  }
  EXPECT_EQ(store_.other.retained, std::vector<std::string>{MakeTopic("w", 0)});
  EXPECT_EQ(store_.store_counters().retained.Value(), 1);
}

TEST_F(SpreadSets, ANewLeaderCountsItsRetainedMessagesAtOnce) {
  const session::MessageRef value = Retained(MakeTopic("r", kSection), "v");
  rig_.store().SetRetained(value->view(), {}, {});
  store_.Settle();
  store_.Restart();
  EXPECT_EQ(store_.store_counters().retained.Value(), 1);
}

TEST_F(SpreadSets, AReadWaitsForAReadIndexThatWasRequestedAfterIt_G7) {
  ReadIndexQueue reads;
  int served = 0;
  for (int i = 0; i < 3; ++i) reads.Add([&served] { ++served; });
  reads.Confirm(raft::ReadId(2));
  reads.RunConfirmed();
  EXPECT_EQ(served, 2);
  reads.Clear();
  reads.Add([&served] { ++served; });
  reads.Confirm(raft::ReadId(3));  // requested by the earlier leadership
  reads.RunConfirmed();
  EXPECT_EQ(served, 2);
  reads.Confirm(raft::ReadId(4));
  reads.RunConfirmed();
  EXPECT_EQ(served, 3);
}

// Another leader must not choose anew: the message would have two members.
TEST_F(Sections, AMemberElsewhereIsInTheLogBeforeItIsAskedAndIsAskedAgain_G2) {
  store_.index().Apply(routing::Change::Shared("g", "t", StoreLeader::Elsewhere(0), 1, 1));
  const auto publisher = rig_.Claim(Client("p"), {.expiry_s = 100});
  mqtt::MessageView message;
  message.topic = "t";
  message.qos = QoS::k2;
  rig_.store().ReceiveQos2({publisher, 0}, 5, message, {}, {publisher, 9});
  store_.ApplyOne();  // The message is in the outbox.
  EXPECT_TRUE(store_.other.published.empty());
  store_.ApplyOne();  // Its pick is there.
  ASSERT_EQ(store_.other.published.size(), 1U);
  EXPECT_EQ(store_.other.published[0].section, 0U);
  EXPECT_EQ(store_.other.published[0].groups, std::vector<std::string>{"g/t"});
  EXPECT_EQ(store_.leader().outbox().ListPickedGroups(store_.other.published[0].ticket),
            std::vector<std::string>{"g/t"})
      << "who does not know that section's filters any more must not ask it for all its groups";

  const auto member = rig_.Claim(Client("m"), {.expiry_s = 100});
  rig_.Subscribe(member, "$share/g/t", QoS::k2);
  store_.Restart();
  store_.Settle();
  ASSERT_EQ(store_.other.published.size(), 2U);
  EXPECT_EQ(store_.other.published[1].section, 0U);
  EXPECT_EQ(store_.other.published[1].number, store_.other.published[0].number);
  EXPECT_EQ(rig_.queued(), 0) << "nobody else has it";
  EXPECT_EQ(store_.OutboxItems(), 1U);
  store_.leader().outbox().Complete(store_.other.published[1].ticket);
  store_.Settle();
  EXPECT_EQ(store_.OutboxItems(), 0U);
}

// A node may lead before others have told it what their clients want.
TEST_F(Sections, WhatAnOutboxHasWaitsForTheRoutesOfAllNodes_G3) {
  const auto publisher = rig_.Claim(Client("p"), {.expiry_s = 100});
  const auto subscriber = rig_.Claim(Client("s"), {.expiry_s = 100});
  rig_.Subscribe(subscriber, "t", QoS::k2);
  store_.leader().KnowRoutes(false);
  mqtt::MessageView message;
  message.topic = "t";
  message.qos = QoS::k2;
  rig_.store().ReceiveQos2({publisher, 0}, 5, message, {}, {publisher, 9});
  store_.Settle();
  EXPECT_TRUE(rig_.published.empty());
  EXPECT_EQ(store_.OutboxItems(), 1U);
  store_.leader().KnowRoutes(true);
  store_.Settle();
  EXPECT_EQ(rig_.published, std::vector<std::uint64_t>{9});
  EXPECT_EQ(rig_.TakeDeliveries(subscriber).size(), 1U);
}

TEST_F(Sections, ARetainedWillIsKeptByTheFirstOneBeforeItIsPublished_G6_G7) {
  const auto client =
      rig_.Claim(Client("c"), {.expiry_s = 100, .will = StoreRig::WillAsked{"w", 0, true}});
  const auto subscriber = rig_.Claim(Client("s"), {.expiry_s = 100});
  rig_.Subscribe(subscriber, "w", QoS::k1);
  rig_.End(client, true);
  ASSERT_EQ(store_.other.retained, std::vector<std::string>{"w"});
  EXPECT_TRUE(Payloads(subscriber).empty());
  store_.leader().outbox().Complete(store_.other.retain_ticket);
  EXPECT_EQ(Payloads(subscriber), std::vector<std::string>{"will"});
}

TEST_F(Sections, AMessageForAGroupThatHasNobodyHereAnyMoreLooksForAnotherMember_G1) {
  store_.index().Apply(routing::Change::Shared("g", "t", StoreLeader::Elsewhere(0), 1, 1));
  mqtt::MessageView message;
  message.topic = "t";
  message.qos = QoS::k1;
  const std::string_view groups[] = {"g/t"};
  store_.leader().PublishUnmatched(message, {}, {ConnectionHandle(0, 0, 1), 0}, {groups},
                                   {ConnectionHandle(0, 0, 1), 7}, {});
  store_.Settle();
  EXPECT_EQ(rig_.published, std::vector<std::uint64_t>{7}) << "it is in the log";
  ASSERT_EQ(store_.other.published.size(), 1U);
  EXPECT_EQ(store_.other.published[0].groups, std::vector<std::string>{"g/t"});
}

}  // namespace
}  // namespace tern::replica
