// What happens when a reactor is behind with what another gives it: QoS 0 is dropped and counted,
// QoS above 0 is taken and its publishers wait (G9).

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/net/worker_loop.h"
#include "broker/session/route/outbox.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Version;
using net::PauseCause;

class Sink final : public HandoffReceiver {
 public:
  void Receive(const HandoffBatch& batch) override {
    HandoffReader reader(batch);
    HandoffRecord record;
    while (reader.Next(record)) ++received;
  }
  std::size_t received = 0;
};

class OutboxTest : public testing::Test {
 protected:
  OutboxTest() { outbox_.AddReactor(loop_, sink_); }

  bool Append(std::size_t payload_size, QoS qos) {
    const std::vector<std::uint8_t> payload(payload_size);
    mqtt::MessageView message;
    message.topic = "t";
    message.payload = payload;
    message.qos = qos;
    const SlotPick slot{routing::Slot(0), SlotPick::kEverybody};
    return outbox_.Append(routing::Destination::Reactor(0), message, SharedBytes::Copy(payload), {},
                          {&slot, 1}, {});
  }

  net::WorkerLoop loop_{0, "receiver"};
  Sink sink_;
  static constexpr std::uint64_t kBytesMax = 1 << 20;
  Outbox outbox_{kBytesMax};
};

TEST_F(OutboxTest, DropsQos0OnlyAboveItsLimit_G9) {
  ASSERT_TRUE(Append(kBytesMax - 200, QoS::k0));
  EXPECT_FALSE(outbox_.over_limit());
  ASSERT_TRUE(Append(4096, QoS::k0)) << "the message that passes the limit is the last one taken";
  EXPECT_TRUE(outbox_.over_limit());
  EXPECT_FALSE(Append(0, QoS::k0));
  EXPECT_TRUE(Append(0, QoS::k1));
  EXPECT_TRUE(Append(0, QoS::k2));
  outbox_.Flush();
  EXPECT_TRUE(outbox_.over_limit()) << "what is posted and not yet run still counts";
  EXPECT_FALSE(Append(0, QoS::k0));
  loop_.RunTurn(0);
  EXPECT_EQ(sink_.received, 4u);
  EXPECT_FALSE(outbox_.over_limit());
  EXPECT_TRUE(Append(0, QoS::k0));
}

TEST_F(OutboxTest, CutsMoreSlotsThanARecordHolds) {
  const std::vector<SlotPick> slots(kHandoffSlotsMax + 1, {routing::Slot(0), SlotPick::kEverybody});
  mqtt::MessageView message;
  message.topic = "t";
  EXPECT_TRUE(outbox_.Append(routing::Destination::Reactor(0), message, {}, {}, slots, {}));
  outbox_.Flush();
  loop_.RunTurn(0);
  EXPECT_EQ(sink_.received, 2u);
}

class HandoffLimit : public testing::Test {
 protected:
  static constexpr std::size_t kPayload = 20'000;
  static constexpr std::uint64_t kBytesMax = 1 << 20;

  HandoffLimit() : rig_({.settings = {}, .reactors = 2, .handoff_bytes_max = kBytesMax}) {
    subscriber_.Subscribe("t", QoS::k1);
  }

  [[nodiscard]] std::uint64_t Pauses() const {
    return rig_.net_counters(0).paused[static_cast<std::size_t>(PauseCause::kOverload)].Value();
  }
  // Publishes until the broker reads no more; returns how many.
  int PublishUntilPaused(QoS qos) {
    for (int i = 0; i < 200; ++i) {
      if (Pauses() > 0) return i;
      publisher_.Publish("t", std::to_string(i) + std::string(kPayload, 'x'), qos);
      if (qos == QoS::k1) acknowledged_ += publisher_.TakeAck().has_value() ? 1 : 0;
    }
    return 200;
  }
  // Everything that comes, in order; the numbers in front of the payloads.
  std::vector<int> Receive() {
    std::vector<int> numbers;
    for (;;) {
      const auto received = subscriber_.TakePublishes();
      if (received.empty()) return numbers;
      for (const Received& publish : received) numbers.push_back(std::stoi(publish.payload));
      subscriber_.Acknowledge(received);
    }
  }

  Rig rig_;
  Peer& subscriber_ = rig_.Connect("s", Version::k5, true, 0, 1);
  Peer& publisher_ = rig_.Connect("p", Version::k311, true, 0, 0);
  int acknowledged_ = 0;
};

TEST_F(HandoffLimit, Qos0IsDroppedAndThePublisherWaitsUntilTheReceiverHasCaughtUp_G9) {
  rig_.Hold(1);
  const int published = PublishUntilPaused(QoS::k0);
  EXPECT_EQ(published, static_cast<int>(kBytesMax / kPayload) + 2);
  EXPECT_EQ(Pauses(), 1u);
  EXPECT_EQ(rig_.Dropped(DropReason::kHandoffFull), 1u);
  rig_.GoOn();
  (void)Receive();
  publisher_.Publish("t", "1000", QoS::k0);
  EXPECT_EQ(Receive(), std::vector<int>{1000});
  EXPECT_EQ(rig_.Dropped(DropReason::kHandoffFull), 1u);
}

TEST_F(HandoffLimit, Qos1IsTakenInFullAndThePublisherWaits_G4_G9) {
  rig_.Hold(1);
  const int published = PublishUntilPaused(QoS::k1);
  EXPECT_LT(published, 200);
  EXPECT_EQ(acknowledged_, published);
  rig_.GoOn();
  std::vector<int> all;
  for (int i = 0; i < published; ++i) all.push_back(i);
  EXPECT_EQ(Receive(), all);
  EXPECT_EQ(rig_.Dropped(DropReason::kHandoffFull), 0u);
}

}  // namespace
}  // namespace tern::session
