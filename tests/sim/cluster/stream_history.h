// What the readers and queue members of a run saw. Places refer to the run's mqtt::Story.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "broker/mqtt/protocol.h"
#include "tests/sim/mqtt/story.h"

namespace tern::sim::cluster {

inline constexpr mqtt::Place kNoPlace = SIZE_MAX;

struct ConsumerOptions {
  std::string source;  // the name of a stream or queue
  std::string filter = "#";
  bool is_member = false;
  bool holds_jobs = false;  // keeps one job at a time open for long
  bool uses_share = false;  // a member that subscribes to $share/NAME/FILTER
  bool is_durable = false;
  bool starts_at_latest = false;
  bool waits_for_end = false;  // connects only after the last fault
  tern::mqtt::QoS qos = tern::mqtt::QoS::k1;
};

struct ConsumerConnection {
  std::string client;
  ConsumerOptions options;
  mqtt::Place suback = kNoPlace;
  // The broker has answered a PINGREQ that was sent after all earlier places.
  mqtt::Place live_before = 0;
};

struct StreamDelivery {
  enum class Answer : std::uint8_t { kNone, kFinished, kFailed, kRejected };

  const ConsumerConnection* connection = nullptr;
  mqtt::Place place = 0;
  mqtt::Message message;  // only the topic if the payload is empty
  std::uint64_t partition = 0;
  std::uint64_t offset = 0;
  std::uint64_t time_us = 0;
  std::uint64_t attempt = 0;
  std::string reason;     // of a dead letter
  Micros room_since = 0;  // when the client's window got room for it
  Answer answer = Answer::kNone;
  mqtt::Place answered = kNoPlace;
};

struct StreamHistory {
  std::deque<ConsumerConnection> connections;
  std::deque<StreamDelivery> deliveries;
};

}  // namespace tern::sim::cluster
