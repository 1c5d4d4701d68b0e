// The bodies that VerneMQ sends to its webhooks. Pure.
#pragma once

#include <string>
#include <string_view>

#include "broker/hook/backend.h"

namespace tern::hook::vernemq {

// Which variant of a hook is called.
struct Dialect {
  bool m5 = false;     // the hook's name ends in _m5
  bool base64 = true;  // payloads are encoded
};

// Bytes that are not UTF-8 become U+FFFD, as in VerneMQ.
[[nodiscard]] std::string EncodeLogin(const Login& login, Dialect dialect);
[[nodiscard]] std::string EncodeSubscribe(const ClientInfo& client,
                                          const std::vector<TopicAccess>& topics, Dialect dialect);
[[nodiscard]] std::string EncodePublish(const ClientInfo& client, const Message& message,
                                        Dialect dialect);
// `hook_name` is without _m5, and one of those that the event's kind has.
[[nodiscard]] std::string EncodeEvent(const Event& event, std::string_view hook_name,
                                      Dialect dialect);

}  // namespace tern::hook::vernemq
