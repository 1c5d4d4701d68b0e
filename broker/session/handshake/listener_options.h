// What a listener's settings mean for its clients. `Sessions` holds one per listener, and a client
// has only its index.
#pragma once

#include <cstdint>
#include <string>

#include "broker/auth/identity.h"
#include "broker/config/settings.h"

namespace tern::session {

struct ListenerOptions {
  auth::ListenerPolicy policy;
  auth::ListenerEndpoint endpoint = {};
  std::string assigned_id_prefix = "auto-";
  std::string client_id_prefix = {};
  std::uint8_t max_qos = 2;  // mqtt.max_qos may be lower
  bool allow_empty_client_id = true;
  bool user_name_as_client_id = false;
  config::TlsTenant certificate_tenant = config::TlsTenant::kNone;
  std::string tenant = {};  // or tenancy::kGlobal; empty: other sources decide
  std::string mount_point = {};
};

[[nodiscard]] ListenerOptions MakeListenerOptions(const config::Listener& listener,
                                                  const config::Auth& auth);

}  // namespace tern::session
