// Keys of cached answers. They cover everything that a service is told except the client's port,
// which changes with every connection.
#pragma once

#include <string>
#include <string_view>

#include "broker/hook/backend.h"

namespace tern::hook {

// A hash, salted per process, so that the cache holds no password.
[[nodiscard]] std::string MakeLoginKey(const Login& login);
// A hash of fixed length.
[[nodiscard]] std::string MakeClientKey(const ClientInfo& client);

// The key of an access request is its client's key followed by this, for each topic.
void AppendAccessKey(auth::Action action, std::string_view topic, mqtt::QoS qos, std::string& key);
// Everything in the request of a SUBSCRIBE but the client.
void AppendSubscribeKey(const AccessRequest& request, std::string& key);

}  // namespace tern::hook
