// A broker on virtual time with the stream "s" on "s/#" and the queue "q" on "q/#".

#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/auth/acl_file.h"
#include "tests/session/rig.h"

namespace tern::session {

class StreamRig : public testing::Test {
 protected:
  using Texts = std::vector<std::string>;

  StreamRig() {
    const streams::Retention retention{streams::kNever, 1U << 30U};
    using Role = streams::Stream::Role;
    defined.last_id = 3;
    defined.streams[1] = {.id = 1, .name = "s", .filters = {"s/#"}, .retention = retention};
    defined.streams[2] = {2, "q", Role::kOfQueue, 1, 0, 0, {"q/#"}, retention, true};
    defined.streams[3] = {3, "q.dead", Role::kDeadLetters, 1, 0, 0, {}, retention};
    defined.queues[2] = {.id = 2, .name = "q", .stream = 2, .filter = "q/#", .attempts = 3};
  }

  streams::Stream& stream() { return defined.streams[1]; }
  streams::Queue& queue() { return defined.queues[2]; }
  void Define(std::uint32_t partitions = 1) {
    for (auto& [id, each] : defined.streams) each.partitions = partitions;
    rig.store().shared().catalog_source.Publish(defined);
    rig.Settle();
    Pass(20);
  }
  // It begins in small steps, because members pace their calls.
  void Pass(int ms) {
    for (int step = 0; step < 10 && ms > 10; ++step, ms -= 10)
      rig.Pass(std::chrono::milliseconds(10));
    rig.Pass(std::chrono::milliseconds(ms));
  }
  void UseAcl(const std::string& rules) {
    auth::AccessSet set;
    set.acl = auth::ParseAcl("topic write #\n" + rules).file;
    rig.UseAccess(set);
    Pass(20);
  }

  Peer& Connect(std::string_view id, std::uint16_t window = 1000, bool durable = false) {
    mqtt::Connect connect;
    connect.version = mqtt::Version::k5;
    connect.client_id = id;
    connect.clean_start = !durable;
    connect.properties.session_expiry_s = durable ? 1000 : 0;
    connect.properties.receive_maximum = window;
    connect.properties.maximum_packet_size = packet_size_max;
    return rig.Connect(connect, connected++ % 2);
  }
  Peer& Join(std::string_view id, std::string_view filter, std::uint16_t window = 1000,
             bool durable = false) {
    Peer& peer = Connect(id, window, durable);
    peer.Subscribe(filter, mqtt::QoS::k1);
    return peer;
  }
  // Returns the code of the SUBACK.
  static int TrySubscribe(Peer& peer, std::string_view filter, mqtt::QoS qos = mqtt::QoS::k1,
                          std::string_view start = "latest") {
    const mqtt::Subscription wanted{filter, qos, false, false, 0};
    const mqtt::UserProperty property{"stream-offset", start};
    peer.Send(mqtt::Subscribe{1, 0, mqtt::UserProperties(std::span(&property, 1)),
                              mqtt::Subscriptions(std::span(&wanted, 1))});
    return peer.TakeSuback().at(0);
  }
  static void Unsubscribe(Peer& peer, std::string_view filter) {
    peer.Send(mqtt::Unsubscribe{1, {}, mqtt::TopicFilters(std::span(&filter, 1))});
    EXPECT_THAT(peer.TakeUnsuback(), testing::ElementsAre(0));
  }

  // Returns the code of the PUBACK.
  mqtt::Reason Publish(std::string_view topic, std::string_view payload,
                       std::optional<std::uint32_t> expiry_s = {}) {
    mqtt::Publish publish;
    publish.topic = topic;
    publish.payload = AsBytes(payload);
    publish.qos = mqtt::QoS::k1;
    publish.packet_id = 1;
    publish.properties.message_expiry_s = expiry_s;
    source.Send(publish);
    return source.TakeAck().value().reason;
  }
  // Publishes the next numbers, to `topics` topics in turn.
  Texts PublishNumbers(const std::string& prefix, int count, int topics = 1) {
    Texts payloads;
    for (int i = 0; i < count; ++i) {
      EXPECT_EQ(Publish(prefix + std::to_string(i % topics),
                        payloads.emplace_back(std::to_string(published++))),
                mqtt::Reason::kSuccess);
    }
    return payloads;
  }

  // The payloads, or the values of a user property.
  static Texts List(const std::vector<Received>& all, std::string_view property = {}) {
    Texts texts;
    for (const Received& each : all) {
      if (property.empty()) texts.push_back(each.payload);
      for (const auto& [key, value] : each.user_properties) {
        if (key == property) texts.push_back(value);
      }
    }
    return texts;
  }
  // Acknowledges until nothing more comes.
  static Texts Drain(Peer& peer, std::string_view property = {}) {
    std::vector<Received> all;
    for (auto some = peer.TakePublishes(); !some.empty(); some = peer.TakePublishes()) {
      all.insert(all.end(), some.begin(), some.end());
      peer.Acknowledge(some);
    }
    return List(all, property);
  }
  Texts ReadAll(const std::string& name, std::string_view property = {}) {
    return Drain(Join("all", "$stream/" + name + "@earliest"), property);
  }
  // The shard of each first partition.
  const replica::StreamState& state() { return rig.store().first().view().shard(0).streams(); }

  // Sends a call of the admin API to the shard of each first partition.
  void CallLeader(decltype(streams::Call::body) body) {
    rig.store().first().store().router().CallStream({0, 99, 1}, {++calls, 0, std::move(body)});
    Pass(20);
  }
  static std::uint64_t ReadWallUs() {
    return static_cast<std::uint64_t>(wall_offset_us) + Rig::ReadClock() / 1000;
  }

  static inline std::int64_t wall_offset_us = 0;
  // The virtual clock runs on from test to test, but each broker starts at the same wall time.
  struct WallClockReset {
    WallClockReset() {
      wall_offset_us = 1'750'000'000'000'000 - static_cast<std::int64_t>(Rig::ReadClock() / 1000);
    }
  } wall_clock_reset;
  std::uint64_t calls = 0;
  admission::PressureGauge pressure;
  Rig rig{{.settings = {},
           .reactors = 2,
           .pressure = &pressure,
           .workers = 2,
           .read_wall_us = &ReadWallUs}};
  Peer& source = rig.Connect("source");
  streams::Definitions defined;
  std::uint32_t packet_size_max = mqtt::kMaxPacketSize;
  std::uint32_t connected = 0;
  int published = 0;
};

}  // namespace tern::session
