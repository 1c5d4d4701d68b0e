// Topic aliases of one network connection, each direction on its own (MQTT 5.0, section 3.3.2.3.4).
// They live as long as the connection and are never carried over to the next one [MQTT-3.3.2-7].
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace tern::session {

// Aliases that the client sets, 1 .. maximum.
class InboundAliases {
 public:
  // Maps `alias` to `topic` from now on, replacing what it meant before [MQTT-3.3.2-12]. The caller
  // has checked that 1 <= alias <= Topic Alias Maximum.
  void Set(std::uint16_t alias, std::string_view topic) {
    if (topics_.size() < alias) topics_.resize(alias);
    topics_[alias - 1u].assign(topic);
  }

  // The topic name, or empty when the alias means nothing yet. Valid until the next Set().
  [[nodiscard]] std::string_view Find(std::uint16_t alias) const {
    return alias >= 1 && alias <= topics_.size() ? std::string_view(topics_[alias - 1u])
                                                 : std::string_view();
  }
  [[nodiscard]] std::size_t CountBytes() const {
    std::size_t bytes = 0;
    for (const std::string& topic : topics_) bytes += topic.capacity();
    return bytes;
  }

 private:
  std::vector<std::string> topics_;
};

// Aliases that the broker sets towards a client that allows them. The first topics to come keep
// their alias for the life of the connection: the topics of a subscriber repeat or there are too
// many for any replacement to help, and an alias never changes its meaning under way.
class OutboundAliases {
 public:
  struct Use {
    std::uint16_t alias;  // 0: send the topic name, without an alias
    bool known;           // the client has seen it: the topic name may be left out
  };

  explicit OutboundAliases(std::uint16_t maximum) : maximum_(maximum) {}

  // What to send with a message on `topic`. An alias that is not yet known counts as known from the
  // next call on: the caller sends this message or ends the connection.
  Use Assign(std::string_view topic) {
    const auto found = aliases_.find(topic);
    if (found != aliases_.end()) return {found->second, true};
    if (aliases_.size() >= maximum_) return {0, false};
    const auto alias = static_cast<std::uint16_t>(aliases_.size() + 1);
    aliases_.emplace(topic, alias);
    bytes_ += static_cast<std::uint32_t>(topic.size());
    return {alias, false};
  }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  std::map<std::string, std::uint16_t, std::less<>> aliases_;
  std::uint32_t bytes_ = 0;
  std::uint16_t maximum_;
};

}  // namespace tern::session
