// What is sent to the HTTP service about a client, and what its answers mean.
//
//   POST, application/json:
//     {"client_id": "...", "user_name": "...", "password": "...", "peer": "192.0.2.1:4711"}
//   A password that is not UTF-8 comes as "password_base64". What the client did not give is left
//   out. "tenant" is added if the listener or the certificate names one.
//
//   200 with {"result": "allow"}, and with it, if wanted:
//        "user_name": whom to take the client for,   "acl": ["read a/#", "write dev/%c/#"],
//        "valid_for": seconds after which the connection ends,   "tenant": the client's tenant
//      A field that is null counts as missing.
//   200 with {"result": "deny"}, 401 and 403: bad user name or password
//   anything else, and what cannot be read: the service is not available
//
// Pure.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "broker/auth/identity.h"

namespace tern::auth {

// What a verdict of the service names as its rule.
inline constexpr const char* kHttpRule = "auth.http";

[[nodiscard]] std::string HttpQuestion(const Credentials& credentials);

// `verdict.identity` is for the client identifier in `credentials`.
[[nodiscard]] Verdict ReadHttpAnswer(long status, std::string_view body,
                                     const Credentials& credentials);

}  // namespace tern::auth
