// The facts of a story in tables: who was connected and subscribed from when to when, what each
// session got, what became of each message on its publisher's side.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/mqtt/story.h"

namespace tern::sim::mqtt {

struct Subscription {
  std::string filter;
  int qos = 0;
  std::optional<Place> since;    // its first SUBACK
  std::optional<Place> leaving;  // UNSUBSCRIBE
  std::optional<Place> left;     // UNSUBACK

  [[nodiscard]] bool shared() const { return filter.starts_with("$share/"); }
};

using Stream = std::tuple<std::string, std::string, int>;  // publisher, topic, QoS

// What a client is owed: a durable one lives over connections, any other as long as one.
struct Session {
  std::string client;
  bool durable = false;
  Place since = 0;
  std::optional<Place> gone;  // an ephemeral one's end
  std::vector<Subscription> subscriptions;
  std::map<Message, std::vector<Place>> got;
  std::map<Stream, std::vector<Message>> streams;  // in the order of their first copies
};

struct Connection {
  std::uint32_t number = 0;
  std::string client;
  Place opened = 0;
  std::optional<Place> connack, disconnect, gone;
  Session* session = nullptr;
};

// A message on its publisher's side.
struct Sent {
  Place first = 0;
  std::vector<Place> sends;
  std::optional<Place> acked;  // taken over: PUBACK or PUBREC
};

struct Answer {
  Place place = 0;
  const Session* expected = nullptr;
  bool present = false;
};

class Ledger {
 public:
  explicit Ledger(const Story& story);

  // G4 lets such a message be late.
  [[nodiscard]] bool RepeatsRefused(const Message& message) const {
    return story.maybe_refused.contains(message) && sent.at(message).sends.size() > 1;
  }

  const Story& story;
  std::deque<Session> sessions;
  std::map<std::uint32_t, Connection> connections;
  std::map<std::string, std::vector<const Connection*>> of_client;
  std::map<Message, Sent> sent;
  std::vector<Answer> answers;  // to connections that have a session
  std::vector<Place> crashes;
  std::optional<Place> drained;

  // Messages of QoS 1 and 2 that match, sent after one place and taken over before another.
  [[nodiscard]] std::vector<Message> Accepted(const std::string& filter, Place after,
                                              std::optional<Place> before) const;
  [[nodiscard]] std::vector<Place> Told(const Message& message) const;

 private:
  void Connack(Place place, const Event& event);
  void Subscribed(Place place, const Event& event);
  void Got(Place place, const Event& event);

  std::map<std::string, Session*> open_;  // durable ones
};

}  // namespace tern::sim::mqtt
