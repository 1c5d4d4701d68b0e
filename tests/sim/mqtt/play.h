// What every run has, whatever its brokers are: clients on a stage, steps of virtual time, and an
// end at which everybody finishes what he began.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/mqtt/client.h"
#include "tests/sim/mqtt/tallies.h"

namespace tern::sim::mqtt {

class Play : public Stage {
 public:
  // Prints events as they happen if `trace`.
  explicit Play(bool trace) : trace_(trace) {}

  [[nodiscard]] Micros now() const override { return now_; }
  [[nodiscard]] bool draining() const override { return draining_; }
  // Adds what this run has seen so far.
  void Count(Tallies& tallies) const;

 protected:
  // One small thing after the other, at the time that now_ says.
  virtual void Step() = 0;

  // Steps until every client is idle and nothing has come to any of them for `quiet`.
  void Drain(Micros quiet);
  // A crash, or the end of the run.
  Event& Tell(Kind kind, const std::string& who, const std::string& words = {});
  void Show();

  std::vector<std::unique_ptr<Client>> clients_;
  Micros now_ = 0;
  std::uint64_t steps_ = 0;
  std::uint64_t crashes_ = 0;
  // A long drain still delivers messages. Time then passes slowly, so that the deadline catches a
  // broker that waits for timers, and not one whose queue needs many round trips.
  bool is_emptying_queue_ = false;

 private:
  [[nodiscard]] bool AllIdle() const;

  bool draining_ = false;
  const bool trace_;
  Place shown_ = 0;
};

}  // namespace tern::sim::mqtt
