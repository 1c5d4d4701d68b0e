// The bodies that VerneMQ sends to its webhooks. Pure.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "broker/hook/backend.h"

namespace tern::hook::vernemq {

// Which variant of a hook is called.
struct Dialect {
  bool m5 = false;     // the hook's name ends in _m5
  bool base64 = true;  // payloads are encoded
};

// By SubscriptionOptions::retain_handling.
inline constexpr std::array<std::string_view, 3> kRetainHandlingNames = {
    "send_retain", "send_if_new_sub", "dont_send"};

// Bytes that are not UTF-8 become U+FFFD, as in VerneMQ.
[[nodiscard]] std::string EncodeLogin(const Login& login, Dialect dialect);
[[nodiscard]] std::string EncodeSubscribe(const AccessRequest& request, Dialect dialect);
[[nodiscard]] std::string EncodeUnsubscribe(const AccessRequest& request, Dialect dialect);
[[nodiscard]] std::string EncodePublish(const Publish& publish, Dialect dialect);
// `hook_name` is without _m5, and one of those that the event's kind has.
[[nodiscard]] std::string EncodeEvent(const Event& event, std::string_view hook_name,
                                      Dialect dialect);

}  // namespace tern::hook::vernemq
