// Publishes the remote broker's messages through the local session, and acknowledges each once the
// local broker has.
//
// Packet identifiers pass through unchanged, so the session's record of unreleased QoS 2
// identifiers recognises the remote broker's repeats, on whichever node runs the bridge.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "broker/bridge/failure.h"
#include "broker/bridge/fetch_filter.h"
#include "broker/bridge/inflight_topics.h"
#include "broker/bridge/relay_context.h"
#include "broker/mqtt/packets.h"
#include "broker/session/publish/packet_id_set.h"

namespace tern::bridge {

class InRelay {
 public:
  // `unreleased`: QoS 2 identifiers that the session holds from earlier connections.
  // `two_way`: some topics are retained in both directions.
  InRelay(RelayContext& context, std::span<const std::uint16_t> unreleased, bool two_way);

  [[nodiscard]] Failure OnRemotePublish(mqtt::Publish publish);
  // Counts, logs and acknowledges it.
  [[nodiscard]] Failure DropMessage(const mqtt::Publish& publish, Drop drop,
                                    std::string_view detail = {});
  void OnRemotePubrel(mqtt::PacketId id);
  // PUBACK, PUBREC or PUBCOMP.
  [[nodiscard]] Failure OnLocalAck(const mqtt::Ack& ack);

  // The remote session is new. Its messages would pass for repeats of the old one's.
  void ReleaseInherited();
  [[nodiscard]] bool has_inherited() const { return inherited_.size() != 0; }
  // A release of ours is not committed yet.
  [[nodiscard]] bool is_releasing() const { return releasing_.size() != 0; }
  // Why the local broker cannot store a message for now. Neither it nor a later one is acknowledged
  // on this connection.
  [[nodiscard]] const Failure& blockage() const { return blockage_; }
  // For the log: the oldest message that the local broker has not acknowledged, if any.
  [[nodiscard]] std::string DescribeOldest() const;

  // While the remote broker sends its retained values, one that it has not changed must not replace
  // the local value of a two-way topic.
  // The start counts as progress, so that a round trip follows SUBACK before the merge can end.
  void set_merging(bool merging) { merging_ = merge_progress_ = merging; }
  // Whether the first value of a two-way topic on this connection has come since the last call.
  [[nodiscard]] bool TakeMergeProgress() { return std::exchange(merge_progress_, false); }
  [[nodiscard]] FetchFilter& fetch_filter() { return fetch_filter_; }
  // Whether that has room. If not, it counts and logs that once.
  bool CheckFetchRoom();

 private:
  // Acknowledgements go out in the order of their publishes [MQTT-4.6.0-2].
  struct Unacknowledged {
    mqtt::PacketId id;
    mqtt::QoS qos;
    bool done;
  };

  // Records the value of a two-way topic. True if it must not be published.
  [[nodiscard]] bool MergeValue(const mqtt::Publish& publish, std::string_view local_topic,
                                bool is_loop);
  [[nodiscard]] bool IsUnchangedValue(const mqtt::Publish& publish, std::string_view local_topic);
  [[nodiscard]] bool WouldBlockOtherTenants(std::string_view remote_topic);
  void Block(std::string_view topic, mqtt::Reason reason);
  [[nodiscard]] Failure Track(const mqtt::Publish& publish, bool done);
  void SendDueAcks();
  void Release(mqtt::PacketId id);

  RelayContext& context_;
  const bool two_way_;
  bool merging_ = false;
  bool merge_progress_ = false;
  FetchFilter fetch_filter_;
  bool has_logged_unchanged_ = false;
  bool has_logged_overflow_ = false;
  Failure blockage_;
  std::string topic_buffer_;
  std::string reverse_topic_buffer_;
  InflightTopics topics_;
  std::deque<Unacknowledged> unacknowledged_;
  session::PacketIdSet inherited_;
  session::PacketIdSet releasing_;  // their PUBCOMP is not for the remote broker
};

}  // namespace tern::bridge
