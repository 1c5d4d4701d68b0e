// Restores a backup's messages into the queue of one session. It bypasses routing, because a
// publish cannot address a single session.
//
// A client knows what it has of QoS 2 by packet identifiers, and these are made of sequence numbers
// (session/inflight.h). So numbers are passed over until the next one fits, by messages that the
// next entry takes out again. That works while nobody else can queue anything: for a session that
// has just begun and has not subscribed yet. Any other one takes messages under new identifiers.
//
// Valid for one turn, while the importer is the session's connection.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/config/settings.h"
#include "broker/mqtt/message.h"
#include "broker/store/leader/body_writer.h"
#include "broker/store/leader/led_session.h"
#include "broker/store/leader/proposals.h"
#include "broker/store/state/session_records.h"

namespace tern::replica {

class SessionImport {
 public:
  // `record`: what the shard has of `session`.
  SessionImport(Proposals& proposals, BodyWriter& body_writer, const LedSession& session,
                const SessionRecord& record, const config::Mqtt& settings);

  // `qos` (1 or 2), `retain` and `identifiers` are as the session's subscriptions have granted
  // them. `packet_id`: under which the client may have it; 0: under none. QoS 1 is
  // sent again as a duplicate even if its identifier cannot be kept. `group`: see EnqueueEntry.
  void Queue(const mqtt::MessageView& message, mqtt::QoS qos, bool retain,
             std::vector<std::uint32_t> identifiers, std::uint16_t packet_id,
             const ImportedPayload& payload = {}, std::string_view group = {});
  // The client has this one, and only its release is owed.
  void QueueReceived(std::uint16_t packet_id);
  // The client has published a message of QoS 2 under this identifier and has not released it. The
  // message has already been published.
  void TakeQos2(std::uint16_t packet_id);

  // What the client may have been sent ends here, for EndRequest.
  [[nodiscard]] std::uint64_t sent_up_to() const { return sent_up_to_; }

 private:
  // The next message gets this packet identifier. False: it cannot be.
  bool PassOverTo(std::uint16_t packet_id);
  void Put(const mqtt::MessageView& message, EnqueueEntry::Target target, BodyId body = 0);

  Proposals& proposals_;
  BodyWriter& body_writer_;
  const LedSession& session_;
  const QueueLimits limits_;
  bool numbered_;  // `next_` is known
  std::uint64_t next_ = 1;
  std::uint64_t waiting_ = 0;
  std::uint64_t waiting_bytes_ = 0;
  std::uint64_t sent_up_to_ = 0;
};

}  // namespace tern::replica
