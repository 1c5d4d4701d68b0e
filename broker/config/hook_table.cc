#include "broker/config/hook_table.h"

namespace tern::config {
namespace {

// clang-format off
constexpr Setting<Hook> kHookSettings[] = {
  {"name", [](Hook& h) -> Field { return &h.name; }, Form::kName, {}, Reload::kRestart,
   "Unique name of the hook, shown in logs and metrics; required. At most 8 hooks, called in the order of the list."},
  {"grpc", [](Hook& h) -> Field { return &h.grpc; }, Form::kService, {}, Reload::kRestart,
   "Address of a service that implements ternmq.hook.v1.Hook. Either this or vernemq.url is required."},
  {"vernemq.url", [](Hook& h) -> Field { return &h.vernemq.url; }, Form::kPlain, {}, Reload::kRestart,
   "URL of a service written for VerneMQ's webhooks."},
  {"vernemq.hooks", [](Hook& h) -> Field { return &h.vernemq.hooks; }, Form::kPlain, {}, Reload::kRestart,
   "Webhooks to call, such as auth_on_register or on_publish_m5. They determine authenticate, authorize, intercept and events."},
  {"vernemq.base64", [](Hook& h) -> Field { return &h.vernemq.base64; }, Form::kPlain, {}, Reload::kRestart,
   "Encode payloads in Base64, in both directions."},
  {"tls.enabled", [](Hook& h) -> Field { return &h.tls.enabled; }, Form::kPlain, {}, Reload::kRestart,
   "Connect with TLS. Implied by any other tls key, and by an https:// URL."},
  {"tls.ca", [](Hook& h) -> Field { return &h.tls.ca; }, Form::kPath, {}, Reload::kRestart,
   "CA certificates (PEM) that verify the service, instead of the system's. Empty: the system's."},
  {"tls.cert", [](Hook& h) -> Field { return &h.tls.cert; }, Form::kPath, {}, Reload::kRestart,
   "Client certificate chain (PEM) for mutual TLS."},
  {"tls.key", [](Hook& h) -> Field { return &h.tls.key; }, Form::kPath, {}, Reload::kRestart,
   "Private key (PEM) for the client certificate."},
  {"tls.server_name", [](Hook& h) -> Field { return &h.tls.server_name; }, Form::kPlain, {}, Reload::kRestart,
   "Name to expect in the service's certificate. Empty: the host of the address."},
  {"authenticate", [](Hook& h) -> Field { return &h.authenticate; }, Form::kPlain, {}, Reload::kRestart,
   "Let the service authenticate clients."},
  {"authorize.publish", [](Hook& h) -> Field { return &h.authorize.publish; }, Form::kPlain, {}, Reload::kRestart,
   "Topic filters. The service must allow each matching publish and will, in addition to the ACL."},
  {"authorize.subscribe", [](Hook& h) -> Field { return &h.authorize.subscribe; }, Form::kPlain, {}, Reload::kRestart,
   "The service must allow each subscription, in addition to the ACL."},
  {"intercept.topics", [](Hook& h) -> Field { return &h.intercept.topics; }, Form::kPlain, {}, Reload::kRestart,
   "Topic filters. The service passes, replaces, drops or refuses each matching publish. Default with auth_on_publish: every topic."},
  {"intercept.on_failure", [](Hook& h) -> Field { return &h.intercept.on_failure; }, Form::kPlain, {}, Reload::kRestart,
   "What happens to an intercepted message if the service is down, slow or answers incorrectly. pass: it is published unchanged."},
  {"events", [](Hook& h) -> Field { return &h.events; }, Form::kPlain, {}, Reload::kRestart,
   "Events to send to the service: connected, disconnected, subscribed, unsubscribed, dropped."},
  {"timeout", [](Hook& h) -> Field { return &h.timeout; }, Form::kPlain, {10, 25'000}, Reload::kRestart,
   "Time limit for an answer, including the time in the queue. Default with vernemq: 5s."},
  {"batch", [](Hook& h) -> Field { return &h.batch; }, Form::kPlain, {1, 10'000}, Reload::kRestart,
   "Maximum messages, access checks or events in one call. Default with vernemq: 16."},
  {"max_calls", [](Hook& h) -> Field { return &h.max_calls; }, Form::kPlain, {1, 1'000}, Reload::kRestart,
   "Maximum concurrent calls of each kind: authenticate, authorize, intercept."},
  {"max_queued_bytes", [](Hook& h) -> Field { return &h.max_queued_bytes; }, Form::kBytes, {1ULL << 10U, 1ULL << 36U}, Reload::kRestart,
   "Maximum size of the requests that wait for the service."},
};
// clang-format on

}  // namespace

std::span<const Setting<Hook>> HookSettings() {
  return kHookSettings;
}

std::string FormatHookKey(std::size_t hook) {
  return std::string("hooks[").append(std::to_string(hook)).append("]");
}

}  // namespace tern::config
