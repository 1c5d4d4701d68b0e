// Passes the local session's deliveries to the remote broker, and its acknowledgements back.
//
// Packet identifiers pass through unchanged. The store derives them from the queue, so they are the
// same on whichever node runs the bridge next.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/bridge/failure.h"
#include "broker/bridge/inflight_topics.h"
#include "broker/bridge/relay_context.h"
#include "broker/mqtt/packets.h"
#include "broker/session/publish/packet_id_set.h"

namespace tern::bridge {

// A retained value that LocalSession::Replay() has queued.
[[nodiscard]] inline bool IsReplayed(const mqtt::Publish& publish) {
  return !publish.subscription_ids.empty();
}

class OutRelay {
 public:
  OutRelay(RelayContext& context, std::string_view state_topic)
      : context_(context), state_topic_(state_topic) {}

  // False if the message was not sent.
  bool OnLocalPublish(mqtt::Publish publish);
  // Counts, logs and acknowledges it. Returns false.
  bool DropMessage(const mqtt::Publish& publish, Drop drop, std::string_view detail = {});
  void OnLocalPubrel(mqtt::PacketId id);
  // PUBACK, PUBREC or PUBCOMP.
  [[nodiscard]] Failure OnRemoteAck(const mqtt::Ack& ack);

  // While set, what an earlier connection has left of its replay is discarded.
  void set_skips_replays(bool skips) { skips_replays_ = skips; }
  // Messages without PUBACK or PUBREC.
  [[nodiscard]] std::size_t unanswered() const { return topics_.size(); }

  // For the log, since some brokers close without a reason at a message that they do not take.
  [[nodiscard]] std::string DescribeLastSent() const;

 private:
  bool SkipMessage(const mqtt::Publish& publish);
  void AcknowledgeLocally(mqtt::QoS qos, mqtt::PacketId id);

  RelayContext& context_;
  const std::string_view state_topic_;
  bool skips_replays_ = false;
  std::string topic_buffer_;
  session::PacketIdSet downgraded_;  // queued with QoS 2, sent with QoS 1
  InflightTopics topics_;
  std::string last_topic_;
  mqtt::QoS last_qos_ = mqtt::QoS::k0;
  bool last_retain_ = false;
  std::size_t last_payload_bytes_ = 0;
};

}  // namespace tern::bridge
