// Shared subscriptions across reactors and kinds of sessions: whoever leaves with messages that it
// has not acknowledged, somebody of the group gets them.

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <vector>

#include "tests/routing/random_topics.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using config::SharedStrategy;
using mqtt::QoS;
using mqtt::Version;

constexpr std::string_view kGroup = "$share/g/jobs/#";
constexpr std::uint16_t kWindow = 3;

class GroupAtRandom {
 public:
  GroupAtRandom(SharedStrategy strategy, std::uint64_t seed)
      : random_(seed), rig_({.settings = With(strategy), .reactors = 2, .workers = 1 + seed % 4}) {
    // One member is always there; without any the message is dropped, and counted.
    Join(true);
  }

  void Step() {
    switch (Below(8)) {
      case 0:
      case 1:
      case 2:
        publisher_.Publish("jobs/" + std::to_string(Below(5)), std::to_string(published_++),
                           Below(2) == 0 ? QoS::k1 : QoS::k2);
        return FinishPublish();
      case 3:
      case 4:
        return Take(members_[Below(members_.size())], false);
      case 5:
        if (members_.size() < 6) Join(Below(2) == 0);
        return;
      default:
        return Leave(Below(members_.size()));
    }
  }

  void Check() {
    for (Member& member : members_) {
      if (member.peer == nullptr) Connect(member);
      Take(member, true);
    }
    // What was passed on while others were drained.
    for (Member& member : members_) Take(member, true);
    ASSERT_EQ(acknowledged_.size(), static_cast<std::size_t>(published_));
    for (const auto& [payload, times] : acknowledged_) ASSERT_EQ(times, 1) << payload;
  }

 private:
  struct Member {
    std::string id;
    bool durable = false;
    Peer* peer = nullptr;
    std::vector<Received> open;  // received and not acknowledged
  };

  static config::Mqtt With(SharedStrategy strategy) {
    config::Mqtt settings;
    settings.shared_subscriptions.strategy = strategy;
    settings.max_inflight = kWindow;
    settings.max_grown_inflight = 0;
    return settings;
  }
  std::size_t Below(std::size_t n) { return random_() % n; }

  void Connect(Member& member) {
    const auto reactor = static_cast<std::uint32_t>(Below(2));
    member.peer = &rig_.Connect(member.id, Version::k5, !member.durable,
                                member.durable ? 100'000 : 0, reactor);
    member.open.clear();
    if (!rig_.session_present()) member.peer->Subscribe(kGroup, QoS::k2);
  }
  void Join(bool durable) {
    Member member;
    member.id = "m" + std::to_string(joined_++);
    member.durable = durable;
    Connect(member);
    members_.push_back(member);
  }
  void Leave(std::size_t at) {
    if (members_[at].peer == nullptr) return Connect(members_[at]);
    if (members_[at].durable) {
      members_[at].peer->Close();
      members_[at].peer = nullptr;
    } else if (at != 0) {
      members_[at].peer->Close();
      members_.erase(members_.begin() + static_cast<std::ptrdiff_t>(at));
    }
    rig_.Settle();
  }
  void FinishPublish() {
    const auto ack = publisher_.TakeAck();
    ASSERT_TRUE(ack.has_value());
    if (ack->type != mqtt::PacketType::kPubrec) return;
    publisher_.Ack(mqtt::PacketType::kPubrel, ack->packet_id);
    ASSERT_TRUE(publisher_.TakeAck().has_value());
  }
  void Take(Member& member, bool all) {
    if (member.peer == nullptr) return;
    for (;;) {
      for (Received& publish : member.peer->TakePublishes()) member.open.push_back(publish);
      if (member.open.empty()) return;
      std::vector<Received> finish;
      for (const Received& publish : std::exchange(member.open, {})) {
        (all || Below(3) != 0 ? finish : member.open).push_back(publish);
      }
      for (const Received& publish : finish) {
        ++acknowledged_[publish.payload];
        Acknowledge(member, publish);
      }
      if (!all) return;
    }
  }
  static void Acknowledge(Member& member, const Received& publish) {
    if (publish.qos == QoS::k1)
      return member.peer->Ack(mqtt::PacketType::kPuback, publish.packet_id);
    member.peer->Ack(mqtt::PacketType::kPubrec, publish.packet_id);
    // Deliveries that the acknowledgement made room for may stand before the PUBREL.
    for (Received& more : member.peer->TakePublishes()) member.open.push_back(more);
    ASSERT_TRUE(member.peer->TakeAck().has_value());
    member.peer->Ack(mqtt::PacketType::kPubcomp, publish.packet_id);
  }

  std::mt19937_64 random_;
  Rig rig_;
  Peer& publisher_ = rig_.Connect("p");
  std::vector<Member> members_;
  std::map<std::string, int> acknowledged_;
  int published_ = 0;
  int joined_ = 0;
};

class SharedGroup : public testing::TestWithParam<SharedStrategy> {};

TEST_P(SharedGroup, LosesAndRepeatsNothingAtRandom_MQTT_4_8_2_5) {
  const std::uint64_t seed = routing::TestSeed();
  for (std::uint64_t round = 0; round < 4; ++round) {
    SCOPED_TRACE("seed " + std::to_string(seed) + " round " + std::to_string(round));
    GroupAtRandom group(GetParam(), seed + round);
    for (int step = 0; step < 150 && !HasFatalFailure(); ++step) group.Step();
    group.Check();
    if (HasFatalFailure()) return;
  }
}

std::string StrategyName(const testing::TestParamInfo<SharedStrategy>& info) {
  std::string name;
  for (const char c : routing::Name(static_cast<routing::SharedStrategy>(info.param))) {
    if (c != '_') name += c;
  }
  return name;
}

INSTANTIATE_TEST_SUITE_P(Strategies, SharedGroup,
                         testing::Values(SharedStrategy::kRoundRobin, SharedStrategy::kRandom,
                                         SharedStrategy::kSticky, SharedStrategy::kHashClient,
                                         SharedStrategy::kHashTopic, SharedStrategy::kLocalFirst),
                         StrategyName);

}  // namespace
}  // namespace tern::session
