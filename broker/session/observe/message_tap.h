// Copies a bounded sample of the messages that one loop publishes, for the admin API's live feed.
//
// A tap is no subscriber: it adds no route, and changes no acknowledgement or counter. It has an
// allowance of messages and bytes per second. When half of it is used, only topics that are new
// since the last Drain() are copied, so that a busy topic cannot hide a quiet one. What is not
// copied is counted.
//
// Home: the loop that owns the Tracer.
#pragma once

#include <bitset>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/net/connection_handle.h"

namespace tern::session {

class TopicCounters;

struct TapOptions {
  std::string filter;  // a valid topic filter
  std::uint32_t max_payload_bytes = 0;
  bool only_retained_payloads = false;  // other messages are copied without payload and properties
  // Each is also the most that the tap holds.
  std::uint32_t messages_per_s = 0;
  std::uint32_t bytes_per_s = 0;

  bool operator==(const TapOptions&) const = default;
};

struct TappedMessage {
  std::chrono::system_clock::time_point time;
  std::string topic;
  std::string publisher;                 // client identifier; empty: the broker or the admin API
  std::string payload;                   // the first TapOptions::max_payload_bytes
  std::vector<std::uint8_t> properties;  // as in mqtt::MessageView; empty if larger than that limit
  std::uint32_t payload_bytes = 0;       // as published
  mqtt::QoS qos = mqtt::QoS::k0;
  bool retain = false;
  bool withheld = false;  // by TapOptions::only_retained_payloads
};

struct TapBatch {
  std::vector<TappedMessage> messages;  // in the order of publication
  std::uint64_t skipped = 0;            // matched, but over the allowance
};

class MessageTaps {
 public:
  // Returns the client identifier of the message in hand.
  using NamePublisher = std::function<std::string_view(net::ConnectionHandle)>;

  [[nodiscard]] bool empty() const noexcept { return taps_.empty() && counters_ == nullptr; }
  void Offer(const mqtt::MessageView& message, net::ConnectionHandle publisher = {});

  void NamePublishersWith(NamePublisher name) { name_publisher_ = std::move(name); }
  // They count every message that is offered. Null: none.
  void UseCounters(std::shared_ptr<TopicCounters> counters) { counters_ = std::move(counters); }

  // Returns what the tap has copied since the last call. Opens the tap if it does not exist, or had
  // other options.
  [[nodiscard]] TapBatch Drain(const std::string& id, const TapOptions& options,
                               std::uint64_t now_ms);
  void Close(const std::string& id);

 private:
  static constexpr std::size_t kTopicHashes = 16'384;

  struct Tap {
    std::string id;
    TapOptions options;
    TapBatch batch;
    std::bitset<kTopicHashes> seen_topics;
    std::uint64_t messages_left = 0;
    std::uint64_t bytes_left = 0;
    std::uint64_t refilled_ms = 0;
  };

  // False: the allowance does not cover the message.
  static bool TryCopy(Tap& tap, const mqtt::MessageView& message, std::string_view publisher);

  std::vector<Tap> taps_;
  std::shared_ptr<TopicCounters> counters_;
  NamePublisher name_publisher_;
};

}  // namespace tern::session
