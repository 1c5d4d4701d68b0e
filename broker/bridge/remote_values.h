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
  };

  void BeginConnection() { ++connection_; }
  void Clear() { values_.clear(); }

  // Beyond the bound, new topics are not recorded and their values may be sent twice.
  Previous Record(std::string_view topic, std::span<const std::uint8_t> payload) {
    const std::uint64_t topic_hash = routing::SipHash(key_, topic);
    const auto found = values_.find(topic_hash);
    if (found == values_.end() && values_.size() >= kTopicsMax) return {};
    const Value value{routing::SipHash(key_, AsText(payload)), connection_};
    if (found == values_.end()) {
      values_.emplace(topic_hash, value);
      return {};
    }
    const Previous previous{found->second.hash == value.hash,
                            found->second.connection == connection_};
    found->second = value;
    return previous;
  }

 private:
  static constexpr std::size_t kTopicsMax = 65'536;

  struct Value {
    std::uint64_t hash;
    std::uint64_t connection;
  };

  routing::HashKey key_ = routing::HashKey::Random();
  std::unordered_map<std::uint64_t, Value> values_;
  std::uint64_t connection_ = 0;
};

}  // namespace tern::bridge
