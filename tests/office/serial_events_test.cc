#include "broker/replica/office/serial_events.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

namespace tern::replica {
namespace {

// Ends must stay in order, and takeovers need not.
class BatchingTarget final : public EventSink {
 public:
  [[nodiscard]] Relay ChooseRelay(const StoreEvent& event) const override {
    if (std::holds_alternative<event::Ended>(event.body)) return Relay::kInOrder;
    return std::holds_alternative<event::TakenOver>(event.body) ? Relay::kUnordered
                                                                : Relay::kBatched;
  }
  void Submit(StoreEvent&& event) override {
    calls_.push_back(std::to_string(event.connection.slot()));
  }
  void SubmitBatch(std::vector<StoreEvent> events) override {
    std::string& call = calls_.emplace_back("batch");
    for (const StoreEvent& event : events) {
      call += " " + std::to_string(event.connection.slot());
      if (const auto* const sent = std::get_if<event::Delivery>(&event.body))
        messages_.push_back(sent->delivery.message);
    }
  }

  // Each with the slots of its events.
  [[nodiscard]] const std::vector<std::string>& calls() const { return calls_; }
  [[nodiscard]] const std::vector<session::MessageRef>& messages() const { return messages_; }

 private:
  std::vector<std::string> calls_;
  std::vector<session::MessageRef> messages_;
};

void RunForked(const WorkerPool::Job& job) {
  WorkerPool(2, "test").Fork(std::array<std::size_t, 1>{1}, job);
}

TEST(SerialEvents, BatchesByReactorUntilAnEventMustStayInOrder) {
  BatchingTarget target;
  SerialEvents events(target);
  RunForked([&](std::size_t) {
    events.OnRelease({33, 1, 1}, 1);
    events.OnTakenOver({32, 2, 1});
    events.OnRelease({32, 3, 1}, 1);
    events.OnRelease({33, 4, 1}, 1);
    events.OnEnded({33, 5, 1});
    events.OnRelease({33, 6, 1}, 1);
    EXPECT_TRUE(target.calls().empty());
  });
  events.OnRelease({33, 7, 1}, 1);
  RunForked([&](std::size_t) { events.OnRelease({33, 8, 1}, 1); });
  EXPECT_THAT(target.calls(),
              testing::ElementsAre("batch 3", "batch 1 4", "2", "5", "6", "7", "batch 8"));
}

TEST(SerialEvents, EachReactorGetsOneCopyOfAMessage) {
  BatchingTarget target;
  SerialEvents events(target);
  session::Delivery delivery;
  delivery.message = session::MessageRef(mqtt::MessageView());
  RunForked([&](std::size_t) {
    for (const std::uint32_t reactor : {0, 1, 0}) events.OnDelivery({reactor, 1, 1}, delivery);
  });
  ASSERT_EQ(target.messages().size(), 3U);
  EXPECT_EQ(target.messages()[0].get(), target.messages()[1].get());
  EXPECT_TRUE(target.messages()[2].is_unique());
  EXPECT_TRUE(delivery.message.is_unique());
}

}  // namespace
}  // namespace tern::replica
