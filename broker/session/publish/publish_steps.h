// The steps of a publish that need no state of their own. Its topic is qualified.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/mqtt/packets.h"
#include "broker/session/handshake/negotiation.h"
#include "broker/session/route/publisher.h"

namespace tern::session {

class Client;

// Why a well-formed publish is not accepted.
struct Rejection {
  mqtt::Reason reason;
  DropReason drop;
  const char* closes_because;  // not null: a client before 5.0 is disconnected
};

// Checks the limits, the client's rights, and the room on disk, in its tenant and in streams.
[[nodiscard]] std::optional<Rejection> ScreenPublish(Client& client, const mqtt::Publish& publish);
// Whether a denied publish to this topic disconnects a client before 5.0.
[[nodiscard]] bool ClosesOnDenial(Client& client, std::string_view topic);

// Its properties are valid until the reactor's next message.
[[nodiscard]] mqtt::MessageView MakeMessage(const Client& client, const mqtt::Publish& publish);
// Hands a message to its subscribers. The store's replies will carry `number`.
Publisher::Outcome RoutePublish(const Client& client, const mqtt::MessageView& message,
                                const SharedBytes& shared_payload, std::uint64_t number,
                                const RetainedVersion& version = {});
// A Sparkplug Aware server (Sparkplug 3.0, section 10.1.4) retains a copy of each birth message.
void RetainSparkplugBirth(Client& client, mqtt::MessageView message,
                          const SharedBytes& shared_payload);

// Counts, logs and traces a publish that is not routed.
void DropPublish(const Client& client, DropReason reason, const mqtt::Publish& publish);
void TracePublish(const Client& client, TraceStep step, const mqtt::Publish& publish,
                  std::string_view reason = {});

}  // namespace tern::session
