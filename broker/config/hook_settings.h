// The definition of one hook, and presence, as plain values. Defaults are those of the
// configuration reference.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace tern::config {

struct HookTls {
  std::string ca;  // empty: the system's CAs
  std::string cert;
  std::string key;
  std::string server_name;  // empty: the address's host
  bool enabled = false;     // implied by any of the above

  bool operator==(const HookTls&) const = default;
};

// A service written for VerneMQ's webhooks.
struct HookVernemq {
  std::string url;
  std::vector<std::string> hooks;  // auth_on_register, on_publish_m5, ...
  bool base64 = true;              // of payloads, in both directions

  bool operator==(const HookVernemq&) const = default;
};

struct HookAuthorize {
  std::vector<std::string> publish;  // topic filters
  bool subscribe = false;

  bool operator==(const HookAuthorize&) const = default;
};

enum class HookOnFailure : std::uint8_t { kRefuse, kPass };

struct HookIntercept {
  std::vector<std::string> topics;  // topic filters
  HookOnFailure on_failure = HookOnFailure::kRefuse;

  bool operator==(const HookIntercept&) const = default;
};

struct Hook {
  std::string name;
  std::string grpc;  // HOST:PORT or unix:PATH; empty for a VerneMQ service
  HookTls tls;
  HookVernemq vernemq;
  bool authenticate = false;
  HookAuthorize authorize;
  HookIntercept intercept;
  std::vector<std::string> events;
  std::chrono::milliseconds timeout = std::chrono::seconds(1);  // includes the time in the queue
  std::uint32_t batch = 256;
  std::uint32_t max_calls = 16;
  std::uint64_t max_queued_bytes = 16U << 20U;

  bool operator==(const Hook&) const = default;
};

struct Presence {
  std::vector<std::string> clients;  // client IDs, in which * matches any text; none: off
  bool retain = true;
};

}  // namespace tern::config
