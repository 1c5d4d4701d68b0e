// The retained value that the remote broker had last on each local topic, as far as the bridge has
// seen. It outlives connections, so that a reconnect can tell which side has changed a value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <unordered_map>

#include "broker/routing/keyed_hash.h"
#include "storage/base/fields.h"

namespace tern::bridge {

class RemoteValues {
 public:
  // The topic's record before a call of Record().
  struct Previous {
    bool same_value = false;
    bool same_connection = false;
    bool deleted = false;
    bool unconfirmed = false;  // we sent it, and no PINGRESP has shown that it arrived
  };

  void BeginConnection() {
    ++connection_;
    for (auto& [topic, value] : values_) value.maybe_lost |= value.sequence > confirmed_;
    confirmed_ = pinged_ = sent_;
  }
  // A deletion that the remote broker has not contradicted has arrived.
  void EndMerge() {
    for (auto& [topic, value] : values_) value.maybe_lost = false;
  }
  void Clear() { values_.clear(); }

  Previous RecordSent(std::string_view topic, std::span<const std::uint8_t> payload) {
    return Record(topic, payload, ++sent_);
  }
  Previous RecordReceived(std::string_view topic, std::span<const std::uint8_t> payload) {
    return Record(topic, payload, 0);
  }

  // The answer to the latest PINGREQ confirms all that was sent before it.
  void RecordPing() { pinged_ = sent_; }
  void RecordPingresp() { confirmed_ = pinged_; }
  [[nodiscard]] bool has_unconfirmed() const { return confirmed_ != sent_; }

 private:
  static constexpr std::size_t kTopicsMax = 65'536;

  struct Value {
    std::uint64_t hash = 0;
    std::uint64_t connection = 0;
    std::uint64_t sequence = 0;  // 0: the remote broker has it
    bool deleted = false;
    bool maybe_lost = false;  // unconfirmed when its connection ended
  };

  // Beyond the bound, new topics are not recorded and their values may be sent twice.
  Previous Record(std::string_view topic, std::span<const std::uint8_t> payload,
                  std::uint64_t sequence) {
    const std::uint64_t topic_hash = routing::SipHash(key_, topic);
    const auto found = values_.find(topic_hash);
    if (found == values_.end() && values_.size() >= kTopicsMax) return {};
    Value value{routing::SipHash(key_, AsText(payload)), connection_, sequence, payload.empty()};
    if (found == values_.end()) {
      values_.emplace(topic_hash, value);
      return {};
    }
    const Previous previous{found->second.hash == value.hash,
                            found->second.connection == connection_, found->second.deleted,
                            found->second.maybe_lost || found->second.sequence > confirmed_};
    // Sending a value that the remote broker has already is no change that could be lost.
    if (previous.same_value && !previous.unconfirmed) value.sequence = 0;
    found->second = value;
    return previous;
  }

  routing::HashKey key_ = routing::HashKey::Random();
  std::unordered_map<std::uint64_t, Value> values_;
  std::uint64_t connection_ = 0;
  std::uint64_t sent_ = 0;
  std::uint64_t pinged_ = 0;
  std::uint64_t confirmed_ = 0;
};

}  // namespace tern::bridge
