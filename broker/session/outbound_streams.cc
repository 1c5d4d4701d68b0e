// The part of Outbound that shares its window and its output with StreamSubscriptions.

#include "broker/session/outbound.h"
#include "broker/session/sessions.h"

namespace tern::session {

StreamSubscriptions& Outbound::EditStreams(Client& client) {
  if (state().streams == nullptr) state_->streams = std::make_unique<StreamSubscriptions>(client);
  return *state_->streams;
}

std::optional<DropReason> Outbound::WriteRecord(const mqtt::MessageView& message,
                                                const SharedBytes& shared_payload,
                                                mqtt::PacketId packet_id,
                                                std::uint32_t identifier) {
  if (!MayReceive(message)) return DropReason::kNotAuthorized;
  Publication publication(message, shared_payload, {}, sessions_.queue_frames());
  const std::span<const std::uint32_t> identifiers(&identifier, identifier == 0 ? 0 : 1);
  if (!Fits(publication, message.qos, identifiers)) return DropReason::kTooLarge;
  if (packet_id != 0) {
    ++state_->records_in_flight;
    sessions_.counters().inflight.Add(1);
  }
  // Live messages of QoS 0 wait behind a replay, and are not dropped for it.
  state_->replay_backlog = true;
  Write(publication, message.qos, false, message.retain, packet_id, identifiers);
  return std::nullopt;
}

void Outbound::FinishRecord() {
  --state_->records_in_flight;
  sessions_.counters().inflight.Add(-1);
  Pump();
}

}  // namespace tern::session
