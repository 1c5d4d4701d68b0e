// The messages of one queue, in one block of memory that holds nothing for an empty queue: a
// million sessions have one each.
//
// Appending is at the back, removing mostly at the front; either moves few or no others. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/mqtt/protocol.h"
#include "broker/replica/shard/body_id.h"
#include "broker/replica/shard/shard_time.h"
#include "broker/session/message.h"

namespace tern::replica {

// What a message counts in limits: the same in every program, whatever memory it takes.
[[nodiscard]] inline std::uint64_t MessageCost(const mqtt::MessageView& message) {
  constexpr std::uint64_t kOverhead = 96;
  return kOverhead + message.topic.size() + message.properties.size() + message.payload.size();
}

struct QueuedMessage {
  // What few messages have.
  struct Details {
    std::string group;  // the shared subscription that picked this session
    std::vector<std::uint32_t> identifiers;
  };

  // Empty once received (only the number is still owed), and while only the tables have it.
  session::MessageRef message;
  std::unique_ptr<Details> details;
  std::uint64_t sequence = 0;
  std::uint64_t expires_at_ms = kNeverMs;  // message time
  BodyId body = 0;         // the payload, which `message` then lacks; 0 once received
  std::uint32_t cost = 0;  // MessageCost(), the body included
  mqtt::QoS qos = mqtt::QoS::k1;
  bool retain = false;
  bool received = false;
  bool grouped = false;  // picked from a shared subscription

  // Only the tables have it: Shard::NeedsPage().
  [[nodiscard]] bool away() const { return !message && !received; }
  // The part of `cost` that `message` accounts for, while that is in memory.
  [[nodiscard]] std::uint64_t memory_cost() const {
    return body == 0 ? cost : MessageCost(message->view());
  }
  [[nodiscard]] std::string_view group() const {
    return details != nullptr ? std::string_view(details->group) : std::string_view();
  }
  [[nodiscard]] std::span<const std::uint32_t> identifiers() const {
    return details != nullptr ? std::span<const std::uint32_t>(details->identifiers)
                              : std::span<const std::uint32_t>();
  }
};

class MessageList {
 public:
  [[nodiscard]] std::span<const QueuedMessage> view() const {
    return std::span(messages_).subspan(first_);
  }
  [[nodiscard]] std::span<QueuedMessage> view() { return std::span(messages_).subspan(first_); }
  [[nodiscard]] std::size_t size() const { return messages_.size() - first_; }
  [[nodiscard]] bool empty() const { return size() == 0; }

  void Append(QueuedMessage&& message) {
    if (first_ > 0 && messages_.size() == messages_.capacity() && first_ >= size()) Close();
    messages_.push_back(std::move(message));
  }
  // `at` counts from the front.
  void Remove(std::size_t at) {
    const auto begin = messages_.begin() + static_cast<std::ptrdiff_t>(first_);
    const auto gone = begin + static_cast<std::ptrdiff_t>(at);
    if (at < size() / 2 || size() == 1) {
      std::move_backward(begin, gone, gone + 1);
      *begin = {};
      ++first_;
    } else {
      messages_.erase(gone);
    }
    ResetIfEmpty();
  }
  // Calls `remove` once for each message from `from` on, in order, and removes those for which it
  // returns true.
  template <typename Predicate>
  void RemoveIf(std::size_t from, const Predicate& remove) {
    const auto begin = messages_.begin() + static_cast<std::ptrdiff_t>(first_ + from);
    messages_.erase(std::remove_if(begin, messages_.end(), remove), messages_.end());
    ResetIfEmpty();
  }
  void Clear() {
    messages_ = std::vector<QueuedMessage>();
    first_ = 0;
  }
  // `append` gets the vector to add to at its end.
  template <typename Append>
  auto Extend(const Append& append) {
    return append(messages_);
  }

 private:
  static constexpr std::size_t kKeptWhenEmpty = 64;

  void ResetIfEmpty() {
    if (!empty()) return;
    messages_.clear();
    first_ = 0;
    if (messages_.capacity() > kKeptWhenEmpty) messages_.shrink_to_fit();
  }
  void Close() {
    messages_.erase(messages_.begin(), messages_.begin() + static_cast<std::ptrdiff_t>(first_));
    first_ = 0;
  }

  std::vector<QueuedMessage> messages_;
  std::size_t first_ = 0;  // those before are gone
};

}  // namespace tern::replica
