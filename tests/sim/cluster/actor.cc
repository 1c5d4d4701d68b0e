#include "tests/sim/cluster/actor.h"

#include <utility>

namespace tern::sim::cluster {

void Actor::LeavesWill(const std::string& topic, int qos, bool retain, std::uint32_t delay_s) {
  will_ = WillToGive{{name_, topic, qos, 1}, delay_s, retain};
}

void Actor::Wants(const std::string& filter, int qos) {
  if (up()) return Subscribe(filter, qos);
  filters_[filter] = qos;
}

void Actor::Says(const std::string& topic, int qos, bool retain) {
  to_say_.push_back({topic, qos, retain});
  if (up()) SayAll();
}

void Actor::Deletes(const std::string& topic) {
  to_say_.push_back({topic, 1, true, true});
  if (up()) SayAll();
}

void Actor::SayAll() {
  for (const Saying& saying : std::exchange(to_say_, {})) {
    Publish(saying.topic, saying.qos, saying.retain, saying.empty);
  }
  wire_->Pump();
}

void Actor::Moves() {
  moves_ = !Replace();
}

void Actor::Dies() {
  dead_ = true;
  Drop();
}

void Actor::SaysGoodbye() {
  dead_ = true;
  Leave();
  wire_->Pump();
}

void Actor::Remembers(const std::string& topic) {
  Tell(mqtt::Kind::kRead, *wire_).filter = topic;
}

void Actor::Act() {
  if (dead_) return;
  if (moves_) {
    Moves();
  } else if (state_ == State::kAway) {
    Connect(will_);
  } else if (up() && !to_say_.empty()) {
    SayAll();
  }
}

bool Actor::Idle() const {
  if (dead_) return state_ == State::kAway;
  return heard() && subscribed() && Client::Idle();
}

}  // namespace tern::sim::cluster
