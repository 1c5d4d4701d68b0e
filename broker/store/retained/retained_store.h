// Retained messages: one value a topic, bounded by number and bytes.
//
// An expired value is never returned, but takes memory until ExpireFirst() removes it. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/mqtt/message.h"
#include "broker/mqtt/protocol.h"
#include "broker/routing/retained_tree.h"
#include "broker/session/message.h"
#include "broker/store/protocol/slice.h"
#include "broker/store/state/limits.h"
#include "broker/tenancy/usage/share.h"

namespace tern::replica {

class RetainedStore {
 public:
  explicit RetainedStore(RetainedLimits limits) : limits_(limits) {}

  // Stores the message of its topic; an empty payload removes it [MQTT-3.3.1-6] [MQTT-3.3.1-7]. The
  // caller has checked HasRoom().
  void Take(const mqtt::MessageView& message, const SharedBytes& shared_payload,
            std::int64_t now_ms);
  void Put(session::MessageRef message, std::int64_t expires_at_ms);
  void Erase(std::string_view topic);
  // The same value in other bytes, if it is still there.
  void Share(const session::MessageRef& message);

  // What the value of a topic counts; 0: there is none.
  [[nodiscard]] std::uint64_t CostOf(std::string_view topic) const;
  [[nodiscard]] static std::uint64_t CostOf(const mqtt::MessageView& message);
  // Is there room for a value that costs `after` in the place of one that costs `before` (0: none),
  // if there is so much more than what is stored?
  struct More {
    std::int64_t messages = 0;
    std::int64_t bytes = 0;
  };
  [[nodiscard]] bool HasRoom(std::uint64_t before, std::uint64_t after, const More& more) const;
  // The value of a topic, with the expiry that is left; empty: none.
  [[nodiscard]] session::MessageRef Find(std::string_view topic, std::int64_t now_ms) const;

  struct Page {
    std::vector<session::MessageRef> messages;  // expiry is what remains now
    std::optional<std::string> next;            // nothing: the scan is done
  };
  // The next messages whose topics match `filter`, at most `count`, after `cursor` (empty: begin).
  [[nodiscard]] Page Scan(std::string_view filter, std::string_view cursor, std::uint32_t count,
                          std::int64_t now_ms) const;

  // Removes the next values; true when none is left.
  [[nodiscard]] bool Clear(Slice& slice);
  // Removes the value that expired first. Returns its topic, or nothing if none has expired.
  std::optional<std::string> ExpireFirst(std::int64_t now_ms);

  [[nodiscard]] std::uint64_t messages() const { return tree_.size(); }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  [[nodiscard]] std::uint64_t presence_messages() const { return presence_messages_; }
  [[nodiscard]] std::uint64_t presence_bytes() const { return presence_bytes_; }
  [[nodiscard]] const tenancy::Holdings& tenants() const { return tenants_; }
  // Empty if there is none.
  [[nodiscard]] std::string_view FindTopicWithControlCharacter() const {
    if (with_control_characters_.empty()) return {};
    return values_[*with_control_characters_.begin()].message->view().topic;
  }
  [[nodiscard]] const RetainedLimits& limits() const { return limits_; }
  // Of the largest value that it has ever held.
  [[nodiscard]] std::uint64_t largest_bytes() const { return largest_bytes_; }
  // Presence events take less than half of each limit.
  [[nodiscard]] bool HasRoomForPresence() const {
    return 2 * presence_messages_ < limits_.messages && 2 * presence_bytes_ < limits_.bytes;
  }

 private:
  struct Value {
    session::MessageRef message;
    std::int64_t expires_at_ms = INT64_MAX;
  };

  [[nodiscard]] static session::MessageRef Shown(const Value& value, std::int64_t now_ms);
  void Release(routing::RetainedTree::Value handle);

  const RetainedLimits limits_;
  routing::RetainedTree tree_;
  std::vector<Value> values_;  // by handle
  std::vector<routing::RetainedTree::Value> free_;
  // Of the values that expire: when, and their handle.
  std::set<std::pair<std::int64_t, routing::RetainedTree::Value>> deadlines_;
  std::set<routing::RetainedTree::Value> with_control_characters_;
  tenancy::Holdings tenants_;
  std::uint64_t bytes_ = 0;
  std::uint64_t presence_messages_ = 0;
  std::uint64_t presence_bytes_ = 0;
  std::uint64_t largest_bytes_ = 0;
};

}  // namespace tern::replica
