// Fields that requests and events have in common (FORMAT.md).
#pragma once

#include "broker/mqtt/frame_builder.h"
#include "broker/session/store.h"
#include "storage/base/fields.h"

namespace tern::replica {

// One that names nothing is damage.
[[nodiscard]] inline net::ConnectionHandle ReadConnection(FieldReader& in) {
  const auto connection = net::ConnectionHandle::FromRaw(in.Get<std::uint64_t>());
  in.Demand(static_cast<bool>(connection));
  return connection;
}

inline void WriteTicket(FieldWriter& out, const session::Ticket& ticket) {
  out.Put(ticket.connection.raw());
  out.Put(ticket.number);
}
[[nodiscard]] inline session::Ticket ReadTicket(FieldReader& in) {
  session::Ticket ticket;
  ticket.connection = net::ConnectionHandle::FromRaw(in.Get<std::uint64_t>());
  ticket.number = in.Get<std::uint64_t>();
  in.Demand(ticket.number == 0 || ticket.connection);
  return ticket;
}

// Large payloads are shared by all who get them.
[[nodiscard]] inline SharedBytes SharedPayloadOf(const mqtt::MessageView& message) {
  const bool large = message.payload.size() > mqtt::kInlinePayloadMax;
  return large ? SharedBytes::Copy(message.payload) : SharedBytes();
}

}  // namespace tern::replica
