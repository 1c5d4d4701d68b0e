// Translates topics between the local and the remote broker, by one bridge's rules.
//
// Among the rules of a direction whose prefixed filter matches, the first that has a prefix maps
// the topic: one prefix is removed and the other added, as plain text. If only rules without a
// prefix match, the topic is unchanged. A topic that lacks the prefix ("a/" + "#" matches "a") only
// gets the other one. This is Mosquitto's meaning.
//
// Immutable after construction, so any thread may use it.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/bridge_rules.h"
#include "broker/mqtt/protocol.h"

namespace tern::bridge {

struct Filter {
  std::string text;
  mqtt::QoS qos = mqtt::QoS::k0;

  bool operator==(const Filter&) const = default;
};

class TopicMap {
 public:
  // Copies the rules, which must have passed config::Load().
  explicit TopicMap(std::span<const config::BridgeTopic> rules);

  // Maps a valid topic name, which must not point into `buffer`. The result is the topic itself if
  // it is unchanged, and otherwise points into `buffer`; only growing `buffer` allocates.
  //
  // Returns nullopt if no rule of the direction matches, or if the result is not a valid topic
  // name.
  [[nodiscard]] std::optional<std::string_view> ToRemote(std::string_view local_topic,
                                                         std::string& buffer) const;
  // Also returns nullopt if the result is a reserved topic. Otherwise, with remote prefix "a/" and
  // filter "#", a remote client could write local $SYS topics by publishing to "a/$SYS/...".
  [[nodiscard]] std::optional<std::string_view> ToLocal(std::string_view remote_topic,
                                                        std::string& buffer) const;
  // Whether the local side of an `in` rule matches. For a $ topic, that rule has to name it.
  [[nodiscard]] bool NamesIncomingTopic(std::string_view local_topic) const;

  // The subscriptions of each side, in rule order. Equal filters are merged, with the highest QoS.
  [[nodiscard]] std::vector<Filter> LocalFilters() const;
  [[nodiscard]] std::vector<Filter> RemoteFilters() const;
  // The local side of the `in` rules.
  [[nodiscard]] std::vector<std::string> ListIncomingFilters() const;

 private:
  struct Mapping : config::BridgeMapping {
    mqtt::QoS qos = mqtt::QoS::k0;
  };

  static std::optional<std::string_view> MapTopic(std::span<const Mapping> mappings,
                                                  std::string_view topic, std::string& buffer);
  static std::vector<Filter> MergeFilters(std::span<const Mapping> mappings);

  std::vector<Mapping> outgoing_;
  std::vector<Mapping> incoming_;
  std::vector<Mapping> streamed_;  // for the topics that `incoming_` does not match
};

}  // namespace tern::bridge
