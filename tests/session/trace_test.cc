// What a trace tells of messages, step by step, and that it is bounded.
#include "broker/session/observe/trace.h"

#include <gtest/gtest.h>

#include <thread>

#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Version;
using std::chrono::seconds;

using Steps = std::vector<std::string>;

const char* NameOf(TraceStep step) {
  constexpr const char* kNames[] = {"received",     "matched", "queued",  "sent",
                                    "acknowledged", "dropped", "answered"};
  return kNames[static_cast<std::size_t>(step)];
}

// "sent s", "dropped s: queue_full", "matched 2".
Steps Told(const Trace& trace) {
  Steps steps;
  for (std::uint32_t i = 0; const TraceEvent* event = trace.At(i); ++i) {
    std::string text = NameOf(event->step);
    if (!event->client_id.empty()) text += " " + event->client_id;
    if (event->filters != 0) text += " " + std::to_string(event->filters);
    if (!event->reason.empty()) text.append(": ").append(event->reason);
    steps.push_back(std::move(text));
  }
  return steps;
}

std::shared_ptr<Trace> Begin(Rig& rig, const std::string& client_id, const std::string& filter,
                             std::uint32_t events_max = 100, std::uint32_t reactors = 1) {
  auto trace = std::make_shared<Trace>(client_id, filter, events_max);
  for (std::uint32_t reactor = 0; reactor < reactors; ++reactor) {
    rig.sessions(reactor).recorder().tracer().Use({trace});
  }
  for (replica::Store* const store : rig.store().shared().stores) {
    for (const auto& shard : store->own_shards()) shard->leader().Edit().tracer().Use({trace});
  }
  return trace;
}

TEST(Tracing, FollowsAMessageFromItsPublisherToItsSubscribers) {
  Rig rig({.settings = {}, .reactors = 2});
  Peer& near = rig.Connect("near", Version::k5, true, 0, 0);
  Peer& far = rig.Connect("far", Version::k5, true, 0, 1);
  near.Subscribe("a/#", QoS::k1);
  far.Subscribe("a/+", QoS::k0);
  Peer& publisher = rig.Connect("p");
  const auto trace = Begin(rig, "", "a/b", 100, 2);
  publisher.Publish("a/b", "x", QoS::k1);
  publisher.Publish("a/c", "not asked for", QoS::k1);
  near.Acknowledge(near.TakePublishes());
  EXPECT_EQ(Told(*trace), (Steps{"received p", "matched 2", "sent near", "answered p: success",
                                 "sent far", "acknowledged near: success"}));
  const TraceEvent& sent = *trace->At(2);
  EXPECT_EQ(sent.topic, "a/b");
  EXPECT_EQ(sent.payload_bytes, 1U);
  EXPECT_EQ(sent.qos, QoS::k1);
  EXPECT_EQ(sent.packet_id, trace->At(5)->packet_id);
}

TEST(Tracing, OfAClientTellsWhatItPublishesAndWhatItGets) {
  Rig rig;
  Peer& both = rig.Connect("both");
  both.Subscribe("in", QoS::k0);
  Peer& other = rig.Connect("other");
  other.Subscribe("#", QoS::k0);
  const auto trace = Begin(rig, "both", "");
  both.Publish("out", "x");
  other.Publish("in", "y");
  other.Publish("elsewhere", "z");
  // Its own message is followed to the subscriber, what is for others is not.
  EXPECT_EQ(Told(*trace), (Steps{"received both", "matched 1", "sent other", "sent both"}));
}

TEST(Tracing, SaysWhyAMessageWasDropped) {
  Rig::Options options;
  options.settings.max_queued_messages = 1;
  options.settings.max_user_properties = 0;
  Rig rig(options);
  mqtt::Connect connect;
  connect.client_id = "s";
  connect.properties.receive_maximum = 1;
  connect.properties.maximum_packet_size = 100;
  Peer& subscriber = rig.Connect(connect);
  subscriber.Subscribe("t", QoS::k1);
  Peer& publisher = rig.Connect("p");
  const auto trace = Begin(rig, "s", "");
  publisher.Publish("t", std::string(200, 'x'), QoS::k1);
  for (int i = 0; i < 3; ++i) publisher.Publish("t", "x", QoS::k1);
  subscriber.Close();
  rig.Settle();
  EXPECT_EQ(Told(*trace), (Steps{"dropped s: too_large", "sent s", "queued s",
                                 "dropped s: queue_full", "dropped s: session_ended"}));

  const auto topic = Begin(rig, "", "nobody");
  publisher.Publish("nobody", "x");
  mqtt::Publish refused;
  refused.topic = "nobody";
  refused.qos = QoS::k1;
  refused.packet_id = 7;
  const mqtt::UserProperty user{"a", "b"};
  refused.properties.user_properties = mqtt::UserProperties({&user, 1});
  publisher.Send(refused);
  EXPECT_EQ(Told(*topic), (Steps{"received p", "dropped: no_subscriber", "received p",
                                 "dropped p: quota", "answered p: quota exceeded"}));
}

TEST(Tracing, FollowsTheQueueOfADurableSession) {
  Rig::Options options;
  options.settings.max_queued_messages = 1;
  Rig rig(options);
  rig.Connect("d", Version::k5, false, 3600).Subscribe("t", QoS::k1);
  Peer& publisher = rig.Connect("p");
  const auto trace = Begin(rig, "d", "");
  Peer& first = rig.Connect("d", Version::k5, false, 3600);
  first.Close();
  rig.Settle();
  publisher.Publish("t", "zero", QoS::k0);
  publisher.Publish("t", "one", QoS::k1);
  publisher.Publish("t", "two", QoS::k1);
  Peer& again = rig.Connect("d", Version::k5, false, 3600);
  again.Acknowledge(again.TakePublishes());
  EXPECT_EQ(Told(*trace), (Steps{"dropped d: offline_qos0", "queued d", "dropped d: queue_full",
                                 "sent d", "acknowledged d: success"}));
}

TEST(Tracing, IsSilentWhenNobodyAsks) {
  Rig rig;
  Peer& subscriber = rig.Connect("s");
  subscriber.Subscribe("t", QoS::k1);
  const auto trace = Begin(rig, "", "t");
  rig.sessions().recorder().tracer().Use({});
  EXPECT_FALSE(rig.sessions().recorder().tracer().on());
  rig.Connect("p").Publish("t", "x", QoS::k1);
  EXPECT_EQ(Told(*trace), Steps());
}

TEST(Tracing, EndsWithTheLastEventThatItHasRoomFor) {
  Rig rig;
  const auto trace = Begin(rig, "", "t", 3);
  Peer& publisher = rig.Connect("p");
  for (int i = 0; i < 5; ++i) publisher.Publish("t", "x");
  EXPECT_TRUE(trace->full());
  EXPECT_EQ(Told(*trace), (Steps{"received p", "dropped: no_subscriber", "received p"}));
}

TEST(Tracing, LoopsMayTellAtOnce) {
  constexpr std::uint32_t kEvents = 1000;
  Trace trace("", "t", kEvents);
  const auto tell = [&] {
    TraceEvent event;
    event.topic = "t";
    for (std::uint32_t i = 0; i < kEvents; ++i) trace.Add(event);
  };
  std::thread other(tell);
  tell();
  other.join();
  for (std::uint32_t i = 0; i < kEvents; ++i) ASSERT_NE(trace.At(i), nullptr);
  EXPECT_EQ(trace.At(kEvents), nullptr);
}

}  // namespace
}  // namespace tern::session
