// What the clients of a run saw, in one order: everything that the judge judges.
//
// An event stands where it may be relied on: what a client sends is entered before the first byte
// leaves, what it gets when it has read it. So "sent after the SUBACK" is a comparison of places.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "tests/sim/plan.h"

namespace tern::sim::mqtt {

// A tenant's client is named TENANT:ID in the story and in its payloads, and connects as ID.
[[nodiscard]] std::string MakeClientName(std::string_view tenant, std::string_view id);
[[nodiscard]] std::string_view GetTenant(std::string_view name);  // empty: global
[[nodiscard]] std::string_view GetClientId(std::string_view name);

// Names one message of the run; its payload is this in words.
struct Message {
  std::string publisher;
  std::string topic;
  int qos = 0;
  std::uint32_t number = 0;

  [[nodiscard]] std::string Text() const;
  auto operator<=>(const Message&) const = default;
};

enum class Kind : std::uint8_t {
  kConnect,      // a connection opens, with the will `message` if there is one
  kConnack,      // accepted; `present`
  kGone,         // the connection has ended, `by_broker` or by the client
  kTakenOver,    // a DISCONNECT with this reason has come
  kDisconnect,   // DISCONNECT is sent
  kSubscribe,    // of `filter`
  kSuback,       //
  kUnsubscribe,  //
  kUnsuback,     //
  kSend,         // a PUBLISH; `retain`, `empty`: deletes the retained value
  kAcked,        // PUBACK or PUBREC: taken over
  kFinished,     // PUBCOMP
  kGot,          // a PUBLISH that the application is given
  kOverheard,    // a PUBLISH on a connection that its client has given up for a newer one
  kRead,         // a reader of the retained value of `filter` has finished
  kUnconfirmed,  // node `filter` delivers a retained write that has waited `delay_s` for the store
  kRecord,       // a PUBLISH from a stream or queue; `filter` has its properties
  kConsumer,     // any other step of its consumer, in words: `filter`
  kCrash,        // of the broker
  kLeads,        // another node leads the store now
  kTrouble,      // what the run does to the brokers, beside crashes, in words: `filter`
  kFault,        // a packet that the protocol does not allow, or a wait in vain: `filter` says it
  kDrained,      // everything was answered and quiet, all durable sessions were connected
};

struct Event {
  Micros at = 0;
  Kind kind = Kind::kConnect;
  std::string client;
  std::uint32_t conn = 0;  // unique in the run
  std::optional<Message> message;
  std::string filter;  // or topic, or words
  int qos = 0;         // as it was received or granted
  std::uint32_t delay_s = 0;
  Micros lasts = 0;  // of kTrouble, if it outlasts an ordinary fault
  bool clean = false, durable = false, present = false, by_broker = false;
  bool dup = false, retain = false, empty = false;
  bool unanswered = false;  // of kSend: its client leaves without waiting and never resends it
  bool stopping = false;    // of kUnconfirmed: the node is shutting down

  [[nodiscard]] std::string Text() const;
};

using Place = std::size_t;

class Story {
 public:
  Event& Tell(Event event) {
    events_.push_back(std::move(event));
    return events_.back();
  }
  void Forget() { events_.pop_back(); }
  [[nodiscard]] const std::vector<Event>& events() const { return events_; }
  [[nodiscard]] const Event& operator[](Place place) const { return events_[place]; }
  [[nodiscard]] Place size() const { return events_.size(); }

  // A full stream may have refused these, with an answer that never reached their publisher.
  std::set<Message> maybe_refused;

 private:
  std::vector<Event> events_;
};

// Whether a subscription of this filter, shared or not, gets the topic.
[[nodiscard]] bool Matches(const std::string& filter, const std::string& topic);

}  // namespace tern::sim::mqtt
