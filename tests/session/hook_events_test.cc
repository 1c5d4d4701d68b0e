// The events that hooks observe.

#include "tests/session/captured_log.h"
#include "tests/session/hook_rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Version;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

class HookEvents : public HookFixture {
 protected:
  // "NUMBER KIND DETAILS" of everything that waits, confirmed.
  Texts TakeEvents(std::size_t hook = 0) {
    constexpr const char* kKinds[] = {"connected",    "disconnected", "subscribed",
                                      "unsubscribed", "dropped",      "published"};
    Texts texts;
    while (service(hook).events.size() > 0) {
      for (const hook::Event& event : *service(hook).events.call().requests) {
        EXPECT_GT(event.unix_ms, 0);
        std::string& text = texts.emplace_back(std::to_string(event.number));
        const auto add = [&text](std::string_view word) {
          if (!word.empty()) text.append(" ").append(word);
        };
        add(kKinds[static_cast<std::size_t>(event.kind)]);
        add(event.client != nullptr ? event.client->client_id : std::to_string(event.count));
        add(event.durable ? "durable" : "");
        add(event.reason);
        add(event.message.payload);
        for (const auto& access : event.topics) {
          add(access.topic + ":" + std::to_string(static_cast<int>(access.qos)));
        }
      }
      service(hook).events.Answer(hook::Received{});
    }
    return texts;
  }
};

TEST_F(HookEvents, EachHookGetsItsKindsNumberedFromOne) {
  AddHook().events = {"connected", "disconnected", "subscribed", "unsubscribed", "published"};
  AddHook().events = {"disconnected"};
  UseAcl("topic a\n");
  Start();
  Peer& peer = rig_->Connect("c", Version::k311, false);
  const std::vector<std::string_view> filters = {"never", "a"};
  mqtt::Unsubscribe unsubscribe;
  unsubscribe.packet_id = 1;
  unsubscribe.filters = mqtt::TopicFilters(std::span(filters));
  PacketBytes(Version::k311)
      .Subscribe({{"secret"}, {"a", QoS::k1}})
      .Subscribe({{"secret"}})
      .Publish("secret", "no", 2)
      .Publish("a", "yes", 3)
      .Add(unsubscribe)
      .Add(mqtt::Disconnect{})
      .SendTo(peer);
  EXPECT_TRUE(peer.closed());
  rig_->Open().Close();
  EXPECT_THAT(TakeEvents(), ElementsAre("1 connected c durable", "2 subscribed c a:1",
                                        "3 published c yes", "4 unsubscribed c a:0",
                                        "5 disconnected c durable the client disconnected"));
  EXPECT_THAT(TakeEvents(1), ElementsAre("1 disconnected c durable the client disconnected"));
  EXPECT_EQ(status().queued_bytes, 0U);
}

TEST_F(HookEvents, ATakeoverAcrossReactorsIsReportedInOrder) {
  AddHook().events = {"connected", "disconnected"};
  options_.reactors = 2;
  Start();
  rig_->Connect("c", Version::k5, true, 0, 1);
  rig_->Connect("c");
  EXPECT_THAT(TakeEvents(),
              ElementsAre("1 connected c", testing::StartsWith("2 disconnected c another"),
                          "3 connected c"));
}

TEST_F(HookEvents, DropsAreCountsByReasonOfTheWholeNode) {
  AddHook().events = {"dropped"};
  options_.reactors = 2;
  Start();
  Peer& a = rig_->Connect("a");
  a.Publish("$SYS/x", "1");
  rig_->Connect("b", Version::k5, true, 0, 1).Publish("$SYS/x", "2");
  rig_->Pass(seconds(3));
  a.Publish("$SYS/x", "3");
  rig_->Pass(seconds(1));
  EXPECT_THAT(TakeEvents(),
              ElementsAre("1 dropped 2 not_authorized", "2 dropped 1 not_authorized"));
}

TEST_F(HookEvents, ASlowServiceDelaysNoClientAndItsGapsShow_G9) {
  const CapturedLog captured;
  config::Hook& settings = AddHook();
  settings.events = {"published"};
  settings.max_queued_bytes = 2000;
  Start();
  Peer& peer = rig_->Connect("c");
  for (int i = 0; i < 10; ++i) peer.Publish("a", std::string(1000, 'x'), QoS::k1);
  EXPECT_EQ(TakeAcks(peer).size(), 10U);
  EXPECT_EQ(status().events_dropped, 8U);
  EXPECT_EQ(TakeEvents().size(), 2U);
  peer.Publish("a", "later");
  EXPECT_THAT(TakeEvents(), ElementsAre("11 published c later"));
  EXPECT_THAT(captured.Await("hook=hook1"), testing::HasSubstr("hook events were dropped"));
}

TEST_F(HookEvents, WaitForAnUnreachableServiceButAreNotRepeatedAfterItsError) {
  AddHook().events = {"connected"};
  Start();
  rig_->Connect("a");
  service().events.Fail(hook::Failure::Kind::kServiceError);
  rig_->Connect("b");
  service().events.Fail(hook::Failure::Kind::kUnreachable);
  rig_->Connect("c");
  EXPECT_THAT(TakeEvents(), IsEmpty());
  rig_->Pass(seconds(1));
  EXPECT_THAT(TakeEvents(), ElementsAre("2 connected b", "3 connected c"));
  EXPECT_EQ(status().events_dropped, 1U);
}

}  // namespace
}  // namespace tern::session
