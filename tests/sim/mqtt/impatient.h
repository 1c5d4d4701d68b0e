// Publishers that do not behave like the rest of the cast: one leaves without waiting for answers,
// one provokes refusals.
#pragma once

#include <cstdint>
#include <string>

#include "tests/sim/mqtt/client.h"

namespace tern::sim::mqtt {

// A short script, run again and again: it connects, pipelines a burst with one retained message,
// and closes. It never resends.
class FireAndLeave final : public Client {
 public:
  // `rerun`: the chance in a turn that it runs again.
  FireAndLeave(Stage& stage, Rng rng, const std::string& name, bool durable, double rerun)
      : Client(stage, rng, name, durable), rerun_(rerun) {}

  [[nodiscard]] bool Idle() const override { return state_ == State::kAway; }

 private:
  // Above the broker's receive maximum, so that part of the burst waits unparsed.
  static constexpr std::uint64_t kLongBurst = 70;
  static constexpr std::uint32_t kRetainedTopics = 8;

  void Act() override {
    if (state_ == State::kAway && !stage_.draining() && rng_.Chance(rerun_)) Connect();
    if (state_ != State::kUp) return;
    const std::uint64_t count = rng_.Chance(0.05) ? kLongBurst : rng_.Between(1, 4);
    const std::uint64_t retained = rng_.Below(count);
    for (std::uint64_t i = 0; i < count; ++i) {
      Outgoing out{static_cast<std::uint16_t>(i + 1), {name_, "x/" + GetId(), 1, ++sent_}};
      out.retain = i == retained;
      if (out.retain) out.message.topic += "/" + std::to_string(++runs_ % kRetainedTopics);
      SendPublish(*wire_, out, false).unanswered = true;
    }
    if (rng_.Chance(0.5)) Leave();
    Drop();
  }

  const double rerun_;
  std::uint32_t runs_ = 0;
  std::uint32_t sent_ = 0;
};

// A durable QoS 2 publisher that often breaks its connection and reuses its packet identifiers at
// once. Half of its repeats, and some new messages, give the broker a reason to refuse them.
class OftenRefused final : public Client {
 public:
  // `publish`: the chance in a turn that it publishes.
  OftenRefused(Stage& stage, Rng rng, const std::string& name, double publish)
      : Client(stage, rng, name, true), publish_(publish) {
    packet_ids_ = 2;
  }

  [[nodiscard]] bool Idle() const override { return state_ == State::kUp && Client::Idle(); }

 private:
  void Act() override {
    if (state_ == State::kAway) Connect();
    if (state_ != State::kUp || stage_.draining() || !flow_.empty()) return;
    if (!rng_.Chance(publish_)) return;
    Publish("n/" + GetId() + "/0", 2);
    if (rng_.Chance(0.3)) Drop();
  }
  [[nodiscard]] bool ProvokesRefusal(bool dup) override { return rng_.Chance(dup ? 0.5 : 0.1); }

  const double publish_;
};

}  // namespace tern::sim::mqtt
