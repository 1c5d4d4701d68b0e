// Publishers that reconnect and resend, through two hooks that are slow and fail at random.

#include <map>
#include <random>
#include <set>

#include "tests/session/hook_rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Version;

class HookRandom : public HookFixture, public testing::WithParamInterface<std::uint32_t> {
 protected:
  // A message's number is its payload and its packet ID, and decides its topic and QoS.
  struct Publisher {
    std::string id;
    Version version = Version::k5;
    Peer* peer = nullptr;
    bool connected = false;
    std::uint16_t last = 0;
    std::set<std::uint16_t> unanswered = {};
    std::set<std::uint16_t> releasing = {};
    std::set<std::uint16_t> acknowledged = {};
  };
  static QoS QosOf(int number) { return number % 3 == 0 ? QoS::k2 : QoS::k1; }

  std::size_t Pick(std::size_t count) { return random_() % count; }

  static void Send(Publisher& p, std::uint16_t number) {
    const char* const kPrefixes[] = {"one/", "two/", "both/", "free/"};
    PacketBytes(p.version)
        .Publish(kPrefixes[number * number / 7 % 4] + p.id, std::to_string(number), number,
                 QosOf(number))
        .SendTo(*p.peer);
  }

  void Reconnect(Publisher& p) {
    if (p.peer != nullptr && Pick(2) == 0) p.peer->Close();
    mqtt::Connect connect;
    connect.version = p.version;
    connect.client_id = p.id;
    connect.clean_start = false;
    connect.properties.session_expiry_s = 1000;
    p.peer = &rig_->Open(p.version, static_cast<std::uint32_t>(Pick(2)));
    p.connected = false;
    p.peer->Send(connect);
  }

  void Receive(Publisher& p) {
    if (!p.connected && p.peer->TakeConnack()) {
      p.connected = true;
      for (const std::uint16_t number : p.releasing) p.peer->Ack(mqtt::PacketType::kPubrel, number);
      for (const std::uint16_t number : p.unanswered) Send(p, number);
    }
    while (const auto ack = p.peer->TakeAck()) {
      if (ack->type == mqtt::PacketType::kPubcomp) {
        p.releasing.erase(ack->packet_id);
        continue;
      }
      ASSERT_FALSE(p.unanswered.empty());
      ASSERT_EQ(*p.unanswered.begin(), ack->packet_id);
      p.unanswered.erase(ack->packet_id);
      if (mqtt::IsError(ack->reason)) continue;
      p.acknowledged.insert(ack->packet_id);
      if (ack->type == mqtt::PacketType::kPubrec) {
        p.releasing.insert(ack->packet_id);
        p.peer->Ack(mqtt::PacketType::kPubrel, ack->packet_id);
      }
    }
    if (p.peer->closed()) Reconnect(p);
  }

  void AnswerSome(FakeService& fake, bool faults) {
    if (fake.accesses.size() > 0) {
      const std::size_t index = Pick(fake.accesses.size());
      if (faults && Pick(10) == 0) {
        fake.accesses.Fail(hook::Failure::Kind::kUnreachable, index);
      } else {
        fake.accesses.Answer(MakeDecision(true, Pick(8) == 0 ? 1 : 0), index);
      }
    }
    if (fake.publishes.size() == 0) return;
    const std::size_t index = Pick(fake.publishes.size());
    std::vector<hook::OrFailure<hook::PublishResult>> results;
    for (const hook::Publish& publish : *fake.publishes.call(index).requests) {
      const hook::Message& message = publish.message;
      const std::size_t choice = Pick(faults ? 12 : 10);
      if (choice < 5) {
        results.emplace_back(MakePass());
      } else if (choice < 11) {
        results.emplace_back(MakeReplacement(choice == 10 ? "#" : message.topic,
                                             message.payload + "!", message.qos));
      } else {
        results.emplace_back(hook::Failure{});
      }
    }
    fake.publishes.Reply(std::move(results), index);
  }

  std::mt19937 random_{GetParam()};
};

TEST_P(HookRandom, NothingAcknowledgedIsLostRepeatedOrReordered_G1_G2_G4) {
  AddHook().intercept.topics = {"one/#", "both/#"};
  AddHook().intercept.topics = {"two/#", "both/#"};
  settings_[1].authorize.publish = {"both/#"};
  for (config::Hook& settings : settings_) {
    settings.batch = static_cast<std::uint32_t>(1 + Pick(6));
    settings.max_calls = static_cast<std::uint32_t>(1 + Pick(3));
    settings.max_queued_bytes = 500 + Pick(3000);
  }
  options_.reactors = 2;
  Start();
  Peer& watcher = rig_->Connect("watcher", Version::k5, false, 1000);
  watcher.Subscribe("#", QoS::k1);
  std::vector<Publisher> publishers = {
      {"a", Version::k5}, {"b", Version::k311}, {"c", Version::k311}};
  for (Publisher& p : publishers) Reconnect(p);

  for (int step = 0; step < 400; ++step) {
    Publisher& p = publishers[Pick(publishers.size())];
    const std::size_t choice = Pick(100);
    if (choice < 45 && p.connected && p.unanswered.size() < 12) {
      p.unanswered.insert(++p.last);
      Send(p, p.last);
    } else if (choice < 94) {
      AnswerSome(service(Pick(2)), true);
    } else if (choice < 97) {
      Reconnect(p);
    } else {
      rig_->Pass(std::chrono::milliseconds(Pick(700)));
      for (FakeService& fake : services_) {
        fake.accesses.ExpireOverdue();
        fake.publishes.ExpireOverdue();
      }
    }
    Receive(p);
  }
  for (Publisher& p : publishers) {
    for (int step = 0; step < 1000 && !p.unanswered.empty(); ++step) {
      if (status(0).breaker_open || status(1).breaker_open)
        rig_->Pass(std::chrono::milliseconds(200));
      AnswerSome(service(Pick(2)), false);
      Receive(p);
    }
    EXPECT_TRUE(p.unanswered.empty()) << p.id;
  }

  std::map<std::string, std::set<int>> seen;          // by publisher
  std::map<std::pair<std::string, QoS>, int> newest;  // by topic
  for (auto batch = watcher.TakePublishes(); !batch.empty(); batch = watcher.TakePublishes()) {
    for (const Received& message : batch) {
      const int number = std::stoi(message.payload);
      const std::string id = message.topic.substr(message.topic.size() - 1);
      if (!seen[id].insert(number).second) {
        EXPECT_EQ(QosOf(number), QoS::k1) << message.topic << " " << number;
        continue;
      }
      // A 5.0 client that misses a refusal sends the message again, after its successors.
      if (id == "a") continue;
      EXPECT_LT(std::exchange(newest[{message.topic, QosOf(number)}], number), number)
          << message.topic;
    }
    watcher.Acknowledge(batch);
  }
  for (const Publisher& p : publishers) {
    EXPECT_GT(p.acknowledged.size(), 5U);
    for (const std::uint16_t number : p.acknowledged) {
      EXPECT_TRUE(seen[p.id].contains(number)) << p.id << " " << number;
    }
  }
  EXPECT_GT(Dropped(DropReason::kHookFailed), 0U);
}

INSTANTIATE_TEST_SUITE_P(Seeds, HookRandom, testing::Range(1U, 9U));

}  // namespace
}  // namespace tern::session
