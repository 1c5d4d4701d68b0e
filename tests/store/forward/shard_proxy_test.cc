// What a node asks the store's leader, whoever that is, and what it makes of the answers.
#include "broker/store/forward/shard_proxy.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/store/forward/event_codec.h"
#include "broker/store/forward/request_codec.h"
#include "tests/store/forward/event_sinks.h"

namespace tern::replica {
namespace {

using testing::ElementsAre;

constexpr net::ConnectionHandle kClient(0, 1, 1);

class Clients final : public session::StoreEvents {
 public:
  void OnClaimed(net::ConnectionHandle, const session::ClaimAnswer& answer) override {
    unreleased = answer.unreleased;
    last_answer = answer;
    Tell("claimed");
  }
  void OnTakenOver(net::ConnectionHandle) override { Tell("taken over"); }
  void OnEnded(net::ConnectionHandle) override { Tell("ended"); }
  void OnSubscribed(net::ConnectionHandle, std::span<const mqtt::Reason>) override {}
  void OnUnsubscribed(net::ConnectionHandle, std::span<const mqtt::Reason>) override {}
  void OnPublished(session::Ticket, bool) override { Tell("published"); }
  void OnRetainedSet(session::Ticket, mqtt::Reason) override { Tell("retained"); }
  void OnQos2Released(net::ConnectionHandle, std::uint16_t, mqtt::Reason) override {}
  void OnDelivery(net::ConnectionHandle, const session::Delivery&) override {}
  void OnRelease(net::ConnectionHandle, std::uint64_t) override {}
  void OnRetainedPage(net::ConnectionHandle, std::uint32_t, std::span<const session::MessageRef>,
                      const std::optional<std::string>&) override {
    Tell("page");
  }
  std::vector<std::string> told;
  std::vector<std::uint16_t> unreleased;
  session::ClaimAnswer last_answer;

 private:
  void Tell(const char* what) { told.emplace_back(what); }
};

TEST(ClaimedEvent, ListsUnreleasedIdentifiersOnlyWhenThereAreSome) {
  const auto connection = net::ConnectionHandle::FromRaw(0x0000000100000001);
  EventWriter writer;
  writer.OnClaimed(connection, {true, true});
  EXPECT_THAT(writer.Take(), ElementsAre(1, 1, 0, 0, 0, 1, 0, 0, 0, 3));  // as in format 5

  writer.OnClaimed(connection, {true, true, {7, 0x1234}});
  std::vector<std::uint8_t> bytes = writer.Take();
  EXPECT_THAT(bytes, testing::ElementsAreArray<std::uint8_t>(
                         {1, 1, 0, 0, 0, 1, 0, 0, 0, 7, 2, 0, 0, 0, 7, 0, 0x34, 0x12}));
  Clients clients;
  EventCaller caller(clients);
  ASSERT_TRUE(ReadEvents(bytes, caller));
  EXPECT_THAT(clients.unreleased, ElementsAre(7, 0x1234));
  bytes.pop_back();
  EXPECT_FALSE(ReadEvents(bytes, caller));
}

TEST(ClaimedEvent, CarriesABridgesFiltersOrItsRefusal) {
  EventWriter writer;
  Clients clients;
  EventCaller caller(clients);
  writer.OnClaimed(kClient, {true, true, {7}, {{"a/#", mqtt::QoS::k2}}});
  std::vector<std::uint8_t> bytes = writer.Take();
  ASSERT_TRUE(ReadEvents(bytes, caller));
  ASSERT_EQ(clients.last_answer.filters.size(), 1U);
  EXPECT_EQ(clients.last_answer.filters[0].text, "a/#");
  EXPECT_EQ(clients.last_answer.filters[0].qos, mqtt::QoS::k2);
  EXPECT_FALSE(clients.last_answer.runner_definition);
  bytes.back() = 3;
  EXPECT_FALSE(ReadEvents(bytes, caller));

  writer.OnClaimed(kClient, {.runner_definition = 0});
  ASSERT_TRUE(ReadEvents(writer.Take(), caller));
  EXPECT_EQ(clients.last_answer.runner_definition, 0U);
}

class Leader final : public ShardProxy::Transport {
 public:
  void Send(const Request& request) override {
    OperationWriter out;
    EncodeRequest(out, request);
    const std::vector<std::uint8_t> encoded = out.Take();
    bytes.insert(bytes.end(), encoded.begin(), encoded.end());
  }
  [[nodiscard]] std::size_t GetBacklog(const SharedBytes&) override { return bytes.size(); }
  std::vector<std::uint8_t> bytes;
};

class ShardProxyTest : public testing::Test {
 protected:
  ShardProxyTest() { proxy_.SetLeader(&leader_); }
  void Accept(Event&& event) {
    if (proxy_.Accept(event)) client_events_.push_back(std::move(event));
  }
  // All that the clients have got, from a leader or from the proxy itself.
  const std::vector<std::string>& DeliverEvents() {
    for (Event& event : std::exchange(client_events_, {})) DispatchEvent(event, clients_);
    return clients_.told;
  }
  void Claim() {
    session::ClaimRequest claim;
    claim.connection = kClient;
    claim.client_id = SharedText("c");
    proxy_.Submit(request::Claim{std::move(claim)});
    responses_.OnClaimed(kClient, {});
  }
  void End() {
    session::EndRequest end;
    end.connection = kClient;
    proxy_.Submit(request::End{end});
  }
  void Publish(mqtt::QoS qos, std::uint64_t ticket, std::span<const std::uint8_t> payload = {}) {
    mqtt::MessageView message;
    message.topic = "t";
    message.qos = qos;
    message.payload = payload;
    proxy_.Submit(
        request::Publish{{}, {}, session::MessageRef(message), {kClient}, {}, {kClient, ticket}});
  }
  // Megabytes of QoS 0 that are taken until the first one is dropped, twice the limit at most.
  std::size_t Flood() {
    const std::vector<std::uint8_t> payload(std::size_t{1} << 20);
    std::size_t taken = 0;
    for (const auto before = Dropped(); taken < 2 * (kBacklogMax >> 20U); ++taken) {
      Publish(mqtt::QoS::k0, 0, payload);
      if (Dropped() != before) break;
    }
    return taken;
  }
  [[nodiscard]] std::uint64_t Dropped(
      session::DropReason reason = session::DropReason::kHandoffFull) const {
    return counters_.dropped[static_cast<std::size_t>(reason)].Value();
  }

  Clients clients_;
  session::Counters counters_;
  Leader leader_;
  std::vector<Event> client_events_;
  ShardProxy proxy_{NodeNumber(0), client_events_, counters_};
  EventHandler<ShardProxyTest, &ShardProxyTest::Accept> responses_{*this};
};

// The identifiers that a new leader is asked to release.
std::vector<int> ListRepeatedReleases(ShardProxy& proxy, Leader& leader) {
  leader.bytes.clear();
  proxy.SetLeader(&leader);
  std::vector<int> identifiers;
  EXPECT_TRUE(DecodeRequests(leader.bytes, [&](Request&& request) {
    if (const auto* release = std::get_if<request::ReleaseQos2>(&request))
      identifiers.push_back(release->packet_id);
  }));
  return identifiers;
}

TEST_F(ShardProxyTest, ANewLeaderGetsOnlyTheUnansweredPartOfARangeOfReleases_G2) {
  Claim();
  proxy_.Submit(request::ReleaseQos2{kClient, 65'531, 5});
  proxy_.Submit(request::ReleaseQos2{kClient, 1});
  EXPECT_TRUE(proxy_.Accept({kClient, event::Qos2Released{65'531}}));
  EXPECT_TRUE(proxy_.Accept({kClient, event::Qos2Released{65'532, mqtt::Reason::kSuccess, 2}}));
  EXPECT_THAT(ListRepeatedReleases(proxy_, leader_), ElementsAre(65'534, 65'535, 1));
  EXPECT_TRUE(proxy_.Accept({kClient, event::Qos2Released{65'534, mqtt::Reason::kSuccess, 2}}));
  EXPECT_TRUE(proxy_.Accept({kClient, event::Qos2Released{1}}));
  EXPECT_EQ(proxy_.unanswered().Value(), 0);
  EXPECT_TRUE(proxy_.HasSentAll(kClient));
}

TEST_F(ShardProxyTest, ARepeatedReleaseIsAnsweredButNotSentToANewLeader_G2) {
  Claim();
  proxy_.Submit(request::ReleaseQos2{kClient, 2, 2});
  proxy_.Submit(request::ReleaseQos2{kClient, 1, 4});
  EXPECT_TRUE(proxy_.Accept({kClient, event::Qos2Released{2, mqtt::Reason::kSuccess, 2}}));
  EXPECT_TRUE(proxy_.Accept({kClient, event::Qos2Released{1}}));
  EXPECT_TRUE(proxy_.Accept({kClient, event::Qos2Released{2}}));
  EXPECT_THAT(ListRepeatedReleases(proxy_, leader_), ElementsAre(4));
  EXPECT_FALSE(proxy_.Accept({kClient, event::Qos2Released{3}}));
}

TEST_F(ShardProxyTest, ALateResponseToARepeatDoesNotStrandARangeOfReleases) {
  Claim();
  proxy_.Submit(request::ReleaseQos2{kClient, 2, 2});
  EXPECT_TRUE(proxy_.Accept({kClient, event::Qos2Released{2}}));
  EXPECT_TRUE(proxy_.Accept({kClient, event::Qos2Released{2, mqtt::Reason::kSuccess, 2}}));
  EXPECT_TRUE(proxy_.HasSentAll(kClient));
}

TEST_F(ShardProxyTest, ShrinkingKeepsUnansweredRequests) {
  Claim();
  proxy_.ShrinkToFit();
  Publish(mqtt::QoS::k1, 1);
  Publish(mqtt::QoS::k1, 2);
  responses_.OnPublished({kClient, 1}, true);
  proxy_.ShrinkToFit();
  EXPECT_EQ(proxy_.unanswered().Value(), 1);
  responses_.OnPublished({kClient, 2}, true);
  EXPECT_THAT(DeliverEvents(), ElementsAre("claimed", "published", "published"));
  EXPECT_TRUE(proxy_.HasSentAll(kClient));
}

// The repeat would overwrite a later write of the same client, which the log knows as taken.
TEST_F(ShardProxyTest, RetainedQos0IsAnsweredAndNotRepeatedWhenTheLeaderChanges_G7) {
  Claim();
  mqtt::MessageView message;
  message.topic = "unlogged";
  message.retain = true;
  const auto has_write = [&message](const Leader& leader) {
    return AsText(leader.bytes).find(message.topic) != std::string_view::npos;
  };
  const auto write_once = [&](std::uint64_t ticket) {
    proxy_.Submit(request::SetRetained{
        .message = session::MessageRef(message), .ticket = {kClient, ticket}, .may_repeat = false});
  };
  write_once(1);
  write_once(2);
  responses_.OnRetainedStored({kClient, 1}, {1});
  EXPECT_TRUE(has_write(leader_));
  EXPECT_EQ(proxy_.unanswered().Value(), 1);
  proxy_.SetLeader(nullptr);
  EXPECT_THAT(DeliverEvents(), ElementsAre("claimed", "retained", "retained"));
  write_once(3);
  Leader next;
  proxy_.SetLeader(&next);
  responses_.OnRetainedStored({kClient, 2}, {2});
  EXPECT_THAT(DeliverEvents(), ElementsAre("claimed", "retained", "retained", "retained"));
  EXPECT_FALSE(has_write(next));
  EXPECT_EQ(proxy_.unanswered().Value(), 0);
}

TEST_F(ShardProxyTest, ReasonsAreSentOnlyWithPresence) {
  const auto connect_and_end = [this](bool with_presence) {
    session::ClaimRequest claim;
    claim.connection = kClient;
    claim.client_id = SharedText("c");
    if (with_presence) claim.presence = session::PresenceClaim{"unix", true};
    proxy_.Submit(request::Claim{std::move(claim)});
    responses_.OnClaimed(kClient, {});
    proxy_.Submit(request::End{{kClient, false, {}, 0, session::DisconnectReason::kKicked}});
    responses_.OnEnded(kClient);
    return std::exchange(leader_.bytes, {});
  };
  leader_.bytes.clear();
  Claim();
  End();
  responses_.OnEnded(kClient);
  const std::vector<std::uint8_t> format7 = std::exchange(leader_.bytes, {});
  EXPECT_EQ(connect_and_end(false), format7);
  const std::vector<std::uint8_t> format8 = connect_and_end(true);
  EXPECT_EQ(format8.size(), format7.size() + 7 + 1);
  EXPECT_EQ(format8.back(), 7);
}

// Resumed, it would take the session from the node that runs the bridge.
TEST_F(ShardProxyTest, ARefusedBridgeIsNotResumedAtTheNextLeader_G5) {
  Leader first;
  proxy_.SetLeader(&first);
  session::ClaimRequest claim;
  claim.connection = kClient;
  claim.client_id = SharedText("$bridge/b");
  claim.bridge.emplace();
  proxy_.Submit(request::Claim{std::move(claim)});
  responses_.OnClaimed(kClient, {.runner_definition = 1});
  Leader next;
  proxy_.SetLeader(&next);
  EXPECT_THAT(next.bytes, ElementsAre(13, 0, 0, 0, 0)) << "only 'resumed'";
}

// The node was declared down: its clients are dropped, and their ends come after that.
TEST_F(ShardProxyTest, AnswersForForgottenConnectionsAreTaken_G5) {
  Claim();
  proxy_.Clear();
  responses_.OnClaimed(kClient, {});
  End();
  responses_.OnEnded(kClient);
  responses_.OnEnded(kClient);
  EXPECT_THAT(DeliverEvents(), ElementsAre("claimed", "ended"));
  EXPECT_EQ(proxy_.unanswered().Value(), 0);
}

TEST_F(ShardProxyTest, EndsBeyondTheWindowWaitAndNothingOvertakesThem_G4_G9) {
  constexpr std::uint32_t kWindow = kSliceItems / 2;
  const auto end = [this](std::uint32_t slot) {
    proxy_.Submit(request::End{{{0, slot, 1}, false, {}, 0}});
  };
  for (std::uint32_t slot = 0; slot < kWindow; ++slot) {
    leader_.bytes.clear();
    end(slot);
    ASSERT_FALSE(leader_.bytes.empty());
  }
  const std::size_t of_an_end = std::exchange(leader_.bytes, {}).size();
  end(kWindow);
  proxy_.Submit(request::ReleaseQos2{{0, 5000, 1}, 7});
  end(kWindow + 1);
  EXPECT_TRUE(leader_.bytes.empty());
  responses_.OnEnded({0, 0, 1});
  EXPECT_GT(std::exchange(leader_.bytes, {}).size(), of_an_end) << "and the request behind it";

  Leader next;
  proxy_.SetLeader(&next);
  EXPECT_GE(std::exchange(next.bytes, {}).size(), kWindow * of_an_end);
  responses_.OnEnded({0, 1, 1});
  EXPECT_GT(next.bytes.size(), of_an_end) << "the last end, and that all is resumed";
  EXPECT_TRUE(leader_.bytes.empty());
}

// The admin API does.
TEST_F(ShardProxyTest, WhoHasClaimedNothingMayAsk) {
  proxy_.Submit(request::ScanRetained{kClient, 0, 10, "#", {}});
  EXPECT_EQ(proxy_.unanswered().Value(), 1);
  responses_.OnRetainedPage(kClient, 0, {}, {});
  responses_.OnRetainedPage(kClient, 0, {}, {});
  EXPECT_THAT(DeliverEvents(), ElementsAre("page"));
  EXPECT_EQ(proxy_.unanswered().Value(), 0);
}

TEST_F(ShardProxyTest, TheNextLeaderIsAskedWhatTheLastOneOwed_G1) {
  Claim();
  mqtt::MessageView message;
  message.topic = "t";
  proxy_.Submit(request::SetRetained{session::MessageRef(message), {kClient, 7}});
  leader_.bytes.clear();
  proxy_.SetLeader(nullptr);
  Leader next;
  proxy_.SetLeader(&next);
  EXPECT_FALSE(next.bytes.empty());
  responses_.OnRetainedSet({kClient, 7}, mqtt::Reason::kSuccess);
  EXPECT_THAT(DeliverEvents(), ElementsAre("claimed", "retained"));
}

TEST_F(ShardProxyTest, CountsQos0ThatFindsNoLeader_G3) {
  proxy_.SetLeader(nullptr);
  Publish(mqtt::QoS::k0, 0);
  Publish(mqtt::QoS::k1, 1);
  EXPECT_EQ(Dropped(session::DropReason::kLeaderChanged), 1U);
  EXPECT_EQ(proxy_.unanswered().Value(), 1);
}

TEST_F(ShardProxyTest, TheNextLeaderIsNotAskedForMessagesOfAnEndThatTheLastOneWasTold_G4) {
  Claim();
  Publish(mqtt::QoS::k1, 1);
  proxy_.Submit(request::SetRetained{session::MessageRef(mqtt::MessageView()), {kClient, 2}});
  End();
  Leader next;
  proxy_.SetLeader(&next);
  EXPECT_EQ(proxy_.unanswered().Value(), 1);
  EXPECT_EQ(Dropped(session::DropReason::kLeaderChanged), 2U);
  responses_.OnEnded(kClient);
  EXPECT_THAT(DeliverEvents(), ElementsAre("claimed", "ended"));
}

TEST_F(ShardProxyTest, MessagesOfAnEndThatNobodyWasToldAreKept) {
  Claim();
  Publish(mqtt::QoS::k1, 1);
  proxy_.SetLeader(nullptr);
  End();
  Leader next;
  proxy_.SetLeader(&next);
  responses_.OnPublished({kClient, 1}, true);
  EXPECT_THAT(DeliverEvents(), ElementsAre("claimed", "published"));
}

TEST_F(ShardProxyTest, OnlyQos0IsDroppedForALeaderThatIsBehind_G9) {
  EXPECT_EQ(Flood(), kBacklogMax >> 20U);
  const std::size_t before = leader_.bytes.size();
  Publish(mqtt::QoS::k1, 1);
  EXPECT_GT(leader_.bytes.size(), before);
  leader_.bytes.clear();
  Publish(mqtt::QoS::k0, 0);
  EXPECT_EQ(Dropped(), 1U);
}

TEST_F(ShardProxyTest, WhatWaitsBehindEndsIsBoundedLikewise_G9) {
  for (std::uint32_t slot = 0; slot <= kSliceItems / 2; ++slot) {
    proxy_.Submit(request::End{{{1, slot, 1}, false, {}, 0}});
  }
  EXPECT_EQ(Flood(), kBacklogMax >> 20U);
  responses_.OnEnded({1, 0, 1});
  leader_.bytes.clear();
  EXPECT_EQ(Flood(), kBacklogMax >> 20U) << "what has gone on counts no more";
}

}  // namespace
}  // namespace tern::replica
