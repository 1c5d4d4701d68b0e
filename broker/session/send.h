// Writes packets that are rare or small enough to be encoded one by one to a connection; publishes
// to clients go through Outbound's frames.
#pragma once

#include <span>

#include "broker/mqtt/encoder.h"
#include "broker/net/connection.h"
#include "broker/net/reactor.h"
#include "broker/session/handshake/negotiation.h"

namespace tern::session {

template <typename Packet>
void Send(net::Connection& connection, const Terms& terms, const Packet& packet) {
  const std::size_t size = mqtt::EncodedSize(packet, terms.version, terms.max_packet_size);
  if (size == 0) return;  // There is no such packet, or the client takes none so large.
  std::uint8_t* to = connection.Prepare(size);
  mqtt::Encode(packet, terms.version, terms.max_packet_size, std::span(to, size));
  connection.Commit(size);
  connection.reactor().CountControlPacketOut();
}

// PUBACK, PUBREC, PUBREL or PUBCOMP; before 5.0 they carry no reason.
inline void SendAck(net::Connection& connection, mqtt::Version version, mqtt::PacketType type,
                    mqtt::PacketId packet_id, mqtt::Reason reason = mqtt::Reason::kSuccess) {
  if (version == mqtt::Version::k5 && reason != mqtt::Reason::kSuccess) {
    connection.Append(mqtt::ReasonAck(type, packet_id, reason));
  } else {
    connection.Append(mqtt::ShortAck(type, packet_id));
  }
  connection.reactor().CountControlPacketOut();
}

}  // namespace tern::session
