// A reader of a stream or a member of a queue. Until the run drains it stalls, disconnects and
// moves between nodes, and a member also fails and rejects jobs.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "tests/sim/cluster/stream_history.h"
#include "tests/sim/mqtt/cast.h"

namespace tern::sim::cluster {

class StreamConsumer final : public mqtt::Client {
 public:
  StreamConsumer(mqtt::Stage& stage, Rng rng, std::string name, ConsumerOptions options,
                 const mqtt::Pace& pace, StreamHistory& history);

  [[nodiscard]] bool Idle() const override;
  // Ends ConsumerOptions::holds_jobs, which lasts through a drain.
  void StopHolding();

 private:
  struct Unanswered {
    StreamDelivery* delivery = nullptr;
    std::uint16_t packet_id = 0;
    Micros due = 0;
  };

  void Act() override;
  void OnUp() override;
  void Take(mqtt::Wire& wire, const tern::mqtt::Frame& frame) override;
  void SendSubscribe();
  void TakeDelivery(const tern::mqtt::Frame& frame);
  void SendAnswer(const Unanswered& unanswered);

  const ConsumerOptions options_;
  const mqtt::Pace pace_;
  const double failure_chance_;
  StreamHistory& history_;
  ConsumerConnection* connection_ = nullptr;
  bool is_subscribed_ = false;
  std::deque<Unanswered> unanswered_;
  bool holds_jobs_ = options_.holds_jobs;
  std::optional<Unanswered> held_;
  std::deque<Micros> free_slots_;  // of the window: since when
  mqtt::Place ping_ = kNoPlace;    // when the unanswered PINGREQ was sent
  Micros busy_until_ = 0;
};

}  // namespace tern::sim::cluster
