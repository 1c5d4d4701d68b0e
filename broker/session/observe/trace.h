// What happens to the messages of one client, or of some topics, written down for whoever asked.
//
//   Trace    what is wanted, and the events so far; one for each request, shared by all loops
//   Tracer   the traces that one loop tells; whoever handles messages asks on() first, and while it
//            says no, which is nearly always, that is all that tracing costs
//
// The events of a trace stand in the order in which they happened, whatever loops they come from:
// each takes the next place, and a message is handed to another loop after its event is written.
// Bounded by the trace's number of events; a full trace is told nothing more.
//
// Threads: a Trace is added to by any loop and read by any thread; a Tracer is its loop's.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/mqtt/protocol.h"
#include "broker/net/connection_handle.h"
#include "broker/session/observe/message_tap.h"

namespace tern::session {

enum class TraceStep : std::uint8_t {
  kReceived,      // from its publisher
  kMatched,       // by `filters` filters
  kQueued,        // for a subscriber
  kSent,          // to a subscriber
  kAcknowledged,  // by a subscriber
  kDropped,       // for `reason`
  kAnswered,      // to its publisher, with `reason`
};

struct TraceEvent {
  std::chrono::system_clock::time_point time;
  TraceStep step = TraceStep::kReceived;
  std::string client_id;  // the publisher, or a subscriber; may be empty
  std::string topic;
  std::string_view reason;  // static
  std::uint32_t payload_bytes = 0;
  std::uint32_t filters = 0;
  mqtt::PacketId packet_id = 0;
  mqtt::QoS qos = mqtt::QoS::k0;
  bool retain = false;
  bool duplicate = false;
};

class Trace {
 public:
  // Wants what is published by this client or on its way to it (empty: everybody's), to topics that
  // match this valid filter (empty: any). With a tenant, only at its own clients and topics.
  Trace(std::string client_id, std::string filter, std::uint32_t events_max,
        std::string tenant = {});
  ~Trace();
  Trace(const Trace&) = delete;
  Trace& operator=(const Trace&) = delete;

  // `client_id`: at whom something happens; `publisher`: Origin::client_hash, 0 if nobody knows.
  [[nodiscard]] bool Wants(std::string_view client_id, std::uint32_t publisher,
                           std::string_view topic) const;
  void Add(const TraceEvent& event);
  [[nodiscard]] bool full() const noexcept {
    return next_.load(std::memory_order_relaxed) >= events_max_;
  }

  // Event number `number`, from 0; null: there is none (yet).
  [[nodiscard]] const TraceEvent* At(std::uint32_t number) const noexcept {
    return number < events_max_ ? events_[number].load(std::memory_order_acquire) : nullptr;
  }
  [[nodiscard]] std::uint32_t events_max() const noexcept { return events_max_; }

 private:
  const std::string client_id_;
  const std::uint32_t client_hash_;
  const std::string filter_;
  const std::string tenant_;
  const std::uint32_t events_max_;
  const std::unique_ptr<std::atomic<const TraceEvent*>[]> events_;  // owned
  std::atomic<std::uint32_t> next_{0};
};

class Tracer {
 public:
  [[nodiscard]] bool on() const noexcept { return on_; }
  // From now on these and no other.
  void Use(std::vector<std::shared_ptr<Trace>> traces);
  // Independent of on(): a tap costs nothing per delivery.
  [[nodiscard]] MessageTaps& taps() noexcept { return taps_; }

  struct Details {
    std::uint32_t publisher = 0;  // Origin::client_hash
    std::string_view reason = {};
    std::uint32_t filters = 0;
    // With a packet identifier: what comes back for it is told, too.
    net::ConnectionHandle connection = {};
    mqtt::PacketId packet_id = 0;
    bool duplicate = false;
  };
  // `qos` and `retain` of the message are those of the step.
  void Tell(TraceStep step, std::string_view client_id, const mqtt::MessageView& message,
            const Details& details);
  // kAcknowledged or kAnswered, of what was told with this packet identifier.
  void TellAnswer(TraceStep step, net::ConnectionHandle connection, mqtt::PacketId packet_id,
                  std::string_view reason);

 private:
  struct Open {
    TraceEvent event;
    std::vector<std::shared_ptr<Trace>> traces;
  };
  // Each direction has packet identifiers of its own.
  using Key = std::tuple<bool, net::ConnectionHandle, mqtt::PacketId>;

  std::vector<std::shared_ptr<Trace>> traces_;
  std::map<Key, Open> open_;  // what awaits an answer
  MessageTaps taps_;
  bool on_ = false;
};

}  // namespace tern::session
