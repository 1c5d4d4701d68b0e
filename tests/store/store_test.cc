// Two shards: retained messages and members of shared groups that are in the other one.

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/store/leader/shard_leader.h"
#include "broker/store/protocol/shard_map.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/lone_leader.h"
#include "tests/store/leader/store_adapters.h"

namespace tern::replica {
namespace {

using mqtt::QoS;

constexpr std::uint32_t kShards = 2;
constexpr std::uint32_t kSection = 1;

// Keeps what it is asked, for the test to answer.
struct OtherSection {
  struct Published {
    std::uint32_t section;
    Recipients recipients;
    std::uint64_t number;
    session::Ticket ticket;
  };

  void Take(const Request& request) {
    if (const auto* message = FindMessage(request))
      payloads.push_back((*message)->shared_payload());
    if (const auto* publish = std::get_if<request::Publish>(&request)) {
      published.push_back({session::SectionOf(publish->to),
                           publish->recipients == nullptr ? Recipients() : *publish->recipients,
                           publish->number.number, publish->ticket});
    } else if (const auto* write = std::get_if<request::SetRetained>(&request)) {
      retained.emplace_back(write->message->view().topic);
      retain_ticket = write->ticket;
    } else {
      const auto& scan = std::get<request::ScanRetained>(request);
      last_scan = scan.scan;
      scans.push_back(scan.filter + " " + scan.cursor);
    }
  }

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
      : events_(environment.events),
        node_{shared_,
              environment.index,
              environment.settings,
              outbox_,
              environment.counters,
              {kShards, retained_stride},
              {.batch_bytes = 0},
              LiveNodes(NodeNumber(0), /*is_standalone=*/true)} {
    node_.nodes.Add(NodeNumber(0), {{}, Incarnation(1)});
  }

  session::Store& store() override { return requests_; }
  session::Subscribers& subscribers() override { return requests_; }
  const StoreCounters& store_counters() const override { return lone_.leader().view().counters(); }
  void Advance(std::int64_t now_ms) override { leader().Tick(now_ms); }
  std::optional<std::int64_t> NextDeadline() const override { return std::nullopt; }
  void Settle() override {
    do {
      Flush();
    } while (lone_.ApplyOne());
  }

  void ApplyOne() {
    Flush();
    EXPECT_TRUE(lone_.ApplyOne());
    Flush();
  }
  // The responses of the other shard.
  void TakePage(std::uint32_t scan, std::span<const session::MessageRef> messages,
                const std::optional<std::string>& next) {
    leader().Receive({{}, event::RetainedPage{scan, {messages.begin(), messages.end()}, next}});
    Flush();
  }
  void CompleteRetain() { leader().Receive({{}, event::RetainedSet{other.retain_ticket.number}}); }
  void CompletePublish(const session::Ticket& ticket) {
    leader().Receive({{}, event::Published{ticket.number, true}});
  }
  // The leader dies, and the next one goes on with what is committed.
  void Restart() { lone_.Restart(); }
  [[nodiscard]] ShardLeader& leader() { return lone_.leader(); }
  [[nodiscard]] routing::Index& index() { return node_.index; }
  void Define(streams::Definitions definitions) {
    shared_.catalog_source.Publish(std::move(definitions));
    node_.catalog = shared_.catalog_source.Get();
  }
  [[nodiscard]] std::size_t OutboxItems() const { return lone_.state().outbox().items().size(); }

  OtherSection other;

 private:
  void Flush() {
    lone_.Flush();
    if (lone_.output.route_barrier != 0) {
      leader().ConfirmRoutes(lone_.output.route_barrier);
      lone_.Flush();
    }
    LeaderOutput output = std::exchange(lone_.output, {});
    for (Event& event : output.events) DispatchEvent(event, events_);
    for (const Request& request : output.requests) other.Take(request);
  }

  session::StoreEvents& events_;
  RequestAdapter requests_{[this](Request&& request) { leader().Step(request); }};
  session::Outbox outbox_;
  SharedByLeaders shared_{ShardMap{kShards}};
  NodeContext node_;
  LoneLeader lone_{node_, kSection};
};

constexpr routing::Destination kOther = session::DestinationOf(0, session::SectionName::kElsewhere);

class Sections : public ::testing::Test {
 protected:
  explicit Sections(std::uint32_t retained_stride = kShards) : retained_stride_(retained_stride) {}

  // A client identifier whose session is in this section.
  static std::string Client(const std::string& name) {
    std::string id = name;
    while (ShardOf(id, kShards) != kSection) id += "'";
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
  store_.TakePage(store_.other.last_scan, first, "r/b");
  EXPECT_EQ(Payloads(client), (std::vector<std::string>{"1", "2"}));
  ASSERT_EQ(store_.other.scans.size(), 2U);
  EXPECT_EQ(store_.other.scans.back(), "r/+ r/b");
  store_.TakePage(store_.other.last_scan, {}, std::nullopt);
  EXPECT_TRUE(Payloads(client).empty());
  EXPECT_EQ(store_.other.scans.size(), 2U);
}

TEST_F(Sections, APageThatIsOlderThanWhatWasSentLiveTakesNothingBack_G7) {
  const auto client = rig_.Claim(Client("c"), {.expiry_s = 100});
  rig_.Subscribe(client, "r/+", QoS::k1);
  // Stored by the first section, and matched after that.
  const session::MessageRef live = Retained("r/a", "new");
  store_.leader().Step(MakeUnmatchedPublish(kSection, live->view()));
  store_.Settle();
  const session::MessageRef page[] = {Retained("r/a", "old"), Retained("r/b", "other")};
  store_.TakePage(store_.other.last_scan, page, std::nullopt);
  EXPECT_EQ(Payloads(client), (std::vector<std::string>{"new", "other"}));
}

TEST_F(Sections, AValueThatWasSentLiveBetweenTwoReplaysIsInTheSecond) {
  const auto client = rig_.Claim(Client("c"), {.expiry_s = 100});
  rig_.Subscribe(client, "r/+", QoS::k1);
  store_.leader().Step(MakeUnmatchedPublish(kSection, Retained("r/b", "other")->view()));
  store_.Settle();
  // The first replay ends while an acknowledgement of the client is in the log.
  const std::uint64_t sequence = rig_.TakeDeliveries(client).at(0).sequence;
  store_.TakePage(store_.other.last_scan, {}, std::nullopt);
  store_.store().Finished(client, sequence);
  store_.Settle();

  const session::MessageRef value[] = {Retained("r/a", "1")};
  store_.leader().Step(MakeUnmatchedPublish(kSection, value[0]->view()));
  rig_.Subscribe(client, "r/a", QoS::k1);
  ASSERT_EQ(Payloads(client), std::vector<std::string>{"1"});
  store_.TakePage(store_.other.last_scan, value, std::nullopt);
  EXPECT_EQ(Payloads(client), std::vector<std::string>{"1"});
}

TEST_F(Sections, APageForASubscriptionThatHasEndedIsForNobody) {
  const auto client = rig_.Claim(Client("c"), {.expiry_s = 100});
  rig_.Subscribe(client, "r/+", QoS::k1);
  const std::uint32_t before = store_.other.last_scan;
  rig_.Unsubscribe(client, "r/+");
  rig_.Subscribe(client, "s", QoS::k1);
  const session::MessageRef page[] = {Retained("r/a", "1")};
  store_.TakePage(before, page, std::nullopt);
  EXPECT_TRUE(Payloads(client).empty());
  ASSERT_EQ(store_.other.scans.size(), 2U);
  EXPECT_EQ(store_.other.scans.back(), "s ");
}

TEST_F(Sections, ALargeOutboxItemGoesToOtherShardsWithoutACopy_G9) {
  store_.index().Apply(routing::Change::Shared("g", "t", kOther, 1, 1));
  const auto publisher = rig_.Claim(Client("p"), {.expiry_s = 100});
  const SharedBytes payload = SharedBytes::Copy(AsBytes(std::string(2'000'000, 'x')));
  mqtt::MessageView message;
  message.topic = "t";
  message.payload = payload.bytes();
  message.qos = QoS::k2;
  message.retain = true;
  rig_.store().ReceiveQos2({publisher}, 1, message, payload, {publisher, 1});
  store_.Settle();
  store_.CompleteRetain();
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
    while (ShardMap{kShards, 1}.ShardOfRetained(topic) != set) topic += "'";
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
  store_.TakePage(store_.other.last_scan, {}, std::nullopt);
  store_.TakePage(store_.other.last_scan, {}, std::nullopt);
  EXPECT_EQ(store_.other.scans,
            (std::vector<std::string>{filters[0] + " ", "c/# ", filters[3] + " "}));
  const session::MessageRef page[] = {Retained(filters[3], "last")};
  store_.TakePage(store_.other.last_scan, page, std::nullopt);
  EXPECT_EQ(Payloads(client), std::vector<std::string>{"last"});
  EXPECT_TRUE(store_.leader().view().FindSession(Client("c"))->replays.empty());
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
  store_.index().Apply(routing::Change::Shared("g", "t", kOther, 1, 1));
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
  EXPECT_EQ(store_.other.published[0].recipients.groups, std::vector<std::string>{"g/t"});

  const auto member = rig_.Claim(Client("m"), {.expiry_s = 100});
  rig_.Subscribe(member, "$share/g/t", QoS::k2);
  store_.Restart();
  store_.Settle();
  ASSERT_EQ(store_.other.published.size(), 2U);
  EXPECT_EQ(store_.other.published[1].section, 0U);
  EXPECT_EQ(store_.other.published[1].number, store_.other.published[0].number);
  EXPECT_EQ(rig_.queued(), 0) << "nobody else has it";
  EXPECT_EQ(store_.OutboxItems(), 1U);
  store_.CompletePublish(store_.other.published[1].ticket);
  store_.Settle();
  EXPECT_EQ(store_.OutboxItems(), 0U);
}

// Who does not know that shard's filters any more must not ask it for all its groups.
TEST_F(Sections, ACatchAllSkipsTheGroupsThatArePicked_G2) {
  store_.index().Apply(routing::Change::Shared("g", "t", kOther, 1, 1));
  store_.index().Apply(
      routing::Change::Add("#", session::DestinationOf(0, session::SectionName::kCatchAll)));
  const auto publisher = rig_.Claim(Client("p"), {.expiry_s = 100});
  mqtt::MessageView message;
  message.topic = "t";
  message.qos = QoS::k2;
  rig_.store().ReceiveQos2({publisher, 0}, 5, message, {}, {publisher, 9});
  store_.Settle();
  ASSERT_EQ(store_.other.published.size(), 2U);
  EXPECT_EQ(store_.other.published[0].recipients.skipped, std::vector<std::string>{"g/t"});
  EXPECT_EQ(store_.other.published[1].recipients.groups, std::vector<std::string>{"g/t"});
}

TEST_F(Sections, ACatchAllSkipsAnUnknownGroupWhoseQueueGetsTheMessage_G11) {
  store_.index().Apply(
      routing::Change::Add("#", session::DestinationOf(0, session::SectionName::kCatchAll)));
  store_.Define(
      {.streams = {{1, {.id = 1, .name = "s", .first_shard = kSection, .filters = {"t"}}}},
       .queues = {{2, {.id = 2, .name = "g", .stream = 1, .filter = "t"}}}});
  const auto publisher = rig_.Claim(Client("p"), {.expiry_s = 100});
  mqtt::MessageView message;
  message.topic = "t";
  message.qos = QoS::k2;
  rig_.store().ReceiveQos2({publisher, 0}, 5, message, {}, {publisher, 9});
  store_.Settle();
  ASSERT_EQ(store_.other.published.size(), 1U);
  EXPECT_EQ(store_.other.published[0].recipients.skipped, std::vector<std::string>{"g/t"});
}

// A node may lead before others have told it what their clients want.
TEST_F(Sections, WhatAnOutboxHasWaitsForTheRoutesOfAllNodes_G3) {
  const auto publisher = rig_.Claim(Client("p"), {.expiry_s = 100});
  const auto subscriber = rig_.Claim(Client("s"), {.expiry_s = 100});
  rig_.Subscribe(subscriber, "t", QoS::k2);
  store_.leader().SetConditions({.knows_routes = false});
  mqtt::MessageView message;
  message.topic = "t";
  message.qos = QoS::k2;
  rig_.store().ReceiveQos2({publisher, 0}, 5, message, {}, {publisher, 9});
  store_.Settle();
  EXPECT_TRUE(rig_.published.empty());
  EXPECT_EQ(store_.OutboxItems(), 1U);
  store_.leader().SetConditions({.knows_routes = true});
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
  store_.CompleteRetain();
  EXPECT_EQ(Payloads(subscriber), std::vector<std::string>{"will"});
}

TEST_F(Sections, AMessageForAGroupThatHasNobodyHereAnyMoreLooksForAnotherMember_G1) {
  store_.index().Apply(routing::Change::Shared("g", "t", kOther, 1, 1));
  mqtt::MessageView message;
  message.topic = "t";
  message.qos = QoS::k1;
  request::Publish publish =
      MakeUnmatchedPublish(kSection, message, {ConnectionHandle(0, 0, 1), 7});
  publish.recipients = std::make_shared<const Recipients>(Recipients{.groups = {"g/t"}});
  store_.leader().Step(publish);
  store_.Settle();
  EXPECT_EQ(rig_.published, std::vector<std::uint64_t>{7}) << "it is in the log";
  ASSERT_EQ(store_.other.published.size(), 1U);
  EXPECT_EQ(store_.other.published[0].recipients.groups, std::vector<std::string>{"g/t"});
}

}  // namespace
}  // namespace tern::replica
