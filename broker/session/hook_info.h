// What hooks are told about a client. They see names as the client wrote them.
#pragma once

#include <memory>

#include "broker/hook/link.h"
#include "broker/session/client.h"

namespace tern::session {

[[nodiscard]] inline hook::Attributes CopyUserProperties(const mqtt::UserProperties& properties) {
  hook::Attributes pairs;
  for (const mqtt::UserProperty each : properties) pairs.emplace_back(each.key, each.value);
  return pairs;
}

[[nodiscard]] inline std::shared_ptr<const hook::ClientInfo> MakeClientInfo(const Client& client) {
  auto info = std::make_shared<hook::ClientInfo>();
  info->client_id = client.mount.StripClientId(client.id);
  info->tenant = client.tenant();
  if (client.subject != nullptr) {
    const auth::Identity& identity = client.subject->identity();
    if (!identity.names().user_name.empty()) info->user_name = identity.user_name;
    info->attributes = identity.attributes;
  }
  if (const net::PeerAddress& peer = client.connection.peer(); peer.known()) {
    info->address = peer.Host();
    info->port = peer.port();
  }
  info->version = client.terms.version;
  info->clean_start = client.terms.clean_start;
  return info;
}

}  // namespace tern::session
