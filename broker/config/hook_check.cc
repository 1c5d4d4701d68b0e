#include "broker/config/hook_check.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>

#include "broker/config/assignment.h"
#include "broker/config/entry_checker.h"
#include "broker/config/hook_table.h"
#include "broker/config/nearest_key.h"
#include "broker/config/redact.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"

namespace tern::config {
namespace {

constexpr std::size_t kMaxSocketPathBytes = 107;
constexpr std::chrono::seconds kVernemqTimeout{5};
constexpr std::uint32_t kVernemqBatch = 16;  // each item is an HTTP request of its own

struct Webhook {
  std::string_view name;
  bool has_m5 = false;     // a variant for MQTT 5.0 clients, NAME_m5
  std::string_view event;  // empty: it decides
};

constexpr std::array kWebhooks{Webhook{"auth_on_register", true, ""},
                               Webhook{"auth_on_subscribe", true, ""},
                               Webhook{"auth_on_publish", true, ""},
                               Webhook{"on_register", true, "connected"},
                               Webhook{"on_client_wakeup", false, "connected"},
                               Webhook{"on_client_offline", false, "disconnected"},
                               Webhook{"on_client_gone", false, "disconnected"},
                               Webhook{"on_subscribe", true, "subscribed"},
                               Webhook{"on_unsubscribe", true, "unsubscribed"},
                               Webhook{"on_publish", true, "published"}};

const Webhook* FindWebhook(std::string_view name) {
  const bool m5 = name.ends_with("_m5");
  if (m5) name.remove_suffix(3);
  const auto found = std::ranges::find(kWebhooks, name, &Webhook::name);
  return found == kWebhooks.end() || (m5 && !found->has_m5) ? nullptr : &*found;
}

std::string ExplainUnsupportedWebhook(const std::string& name) {
  if (name == "on_deliver" || name == "on_deliver_m5") {
    return name +
           " is not supported, because no service is called per delivery; change messages in "
           "auth_on_publish";
  }
  if (name == "on_auth_m5") {
    return name +
           " is not supported, because the broker handles enhanced authentication itself; see "
           "auth.scram_file";
  }
  if (name == "on_offline_message") {
    return name +
           " is not supported, because no service is called when a message is queued; combine "
           "on_publish with on_client_offline";
  }
  if (name == "on_session_expired") {
    return name +
           " is not supported, because sessions expire in the replicated store, which calls no "
           "service; use on_client_offline";
  }
  std::vector<std::string> names;
  std::string list;
  for (const Webhook& webhook : kWebhooks) {
    names.emplace_back(webhook.name);
    if (webhook.has_m5) names.push_back(std::string(webhook.name) + "_m5");
    list.append(list.empty() ? "" : ", ").append(webhook.name);
    if (webhook.has_m5) list += "[_m5]";
  }
  const auto nearest = NearestKey(name, names);
  return name + " is not a supported webhook; " +
         (nearest ? "did you mean " + *nearest + "?" : "expected " + list);
}

// The host of HOST:PORT.
std::optional<std::string> ParseServiceHost(std::string_view address) {
  HostPort parsed;
  if (address.empty() || ParseValue(address, Form::kPlain, {}, &parsed) || parsed.port == 0) {
    return std::nullopt;
  }
  return parsed.host;
}

std::optional<std::string> ParseUrlHost(const std::string& url) {
  if (!url.starts_with("http://") && !url.starts_with("https://")) return std::nullopt;
  if (!std::ranges::all_of(url, [](char c) { return c > ' ' && c <= '~'; })) return std::nullopt;
  const std::string rest = RedactUrl(url).substr(url.find("://") + 3);
  const std::string authority = rest.substr(0, rest.find_first_of("/?#"));
  const bool has_port = authority.contains(':') && !authority.ends_with(']');
  return ParseServiceHost(has_port ? authority : authority + ":80");
}

bool IsLocalHost(const std::string& host) {
  return host == "localhost" || host == "::1" ||
         (host.starts_with("127.") && IsNumericAddress(host));
}

class HookChecker : EntryChecker {
 public:
  HookChecker(Loaded& loaded, std::size_t index, std::span<const std::string> parse_problems)
      : EntryChecker(loaded, FormatHookKey(index), parse_problems),
        index_(index),
        hook_(loaded.settings.hooks[index]),
        parsed_(std::ranges::none_of(parse_problems, [&](const std::string& problem) {
          return problem.find(": " + entry_key() + '.') != std::string::npos;
        })) {}

  void Run() {
    if (WasRejected(entry_key())) return;
    CheckName();
    FinishAndCheckTls();
    CheckFilters("authorize.publish", hook_.authorize.publish);
    CheckFilters("intercept.topics", hook_.intercept.topics);
    // What follows relates several keys, so a misspelled one would cause misleading problems.
    if (!parsed_) return;
    if (hook_.grpc.empty() == hook_.vernemq.url.empty()) {
      ReportMissingOrAmbiguousService();
    } else if (hook_.grpc.empty()) {
      CheckUrl();
      DeriveInterests();
    } else {
      CheckGrpcAddress();
      CheckGrpcInterests();
    }
  }

 private:
  [[nodiscard]] std::string Key(std::string_view key) const {
    return (entry_key() + '.').append(key);
  }
  [[nodiscard]] bool IsSet(std::string_view key) const {
    return loaded().origins.contains(Key(key));
  }

  void CheckName() {
    if (hook_.name.empty()) return Report(Key("name"), "is required");
    for (std::size_t i = 0; i < index_; ++i) {
      if (loaded().settings.hooks[i].name != hook_.name) continue;
      return Report(Key("name"), hook_.name + " is already the name of " + FormatHookKey(i) +
                                     "; names must be unique");
    }
  }

  void FinishAndCheckTls() {
    HookTls& tls = hook_.tls;
    CheckTlsClient(tls.cert, tls.key, tls.server_name);
    CheckFiles(HookSettings(), hook_);
    if (tls.enabled || (tls == HookTls() && !hook_.vernemq.url.starts_with("https://"))) return;
    if (IsSet("tls.enabled")) {
      Report(Key("tls.enabled"), "is false, but other tls keys or the URL ask for TLS; remove it");
    }
    tls.enabled = true;
  }

  void CheckFilters(std::string_view key, const std::vector<std::string>& filters) {
    for (const std::string& filter : filters) {
      if (!mqtt::ValidUtf8String(filter)) {
        Report(Key(key), "a topic filter must be valid UTF-8");
      } else if (const char* violation = mqtt::TopicFilterRule(filter)) {
        Report(Key(key), '"' + filter + "\" is not a valid topic filter: " + violation);
      } else if (mqtt::IsShared(filter)) {
        Report(Key(key), '"' + filter + "\" is a shared subscription; remove $share/NAME/");
      }
    }
  }

  void ReportMissingOrAmbiguousService() {
    if (!hook_.grpc.empty()) {
      Report(Key("grpc"), "cannot be combined with vernemq.url; define one hook for each service");
    } else if (!hook_.vernemq.hooks.empty()) {
      Report(Key("vernemq.url"), "is required with vernemq.hooks");
    } else {
      Report(Key("grpc"),
             "is required, for example \"unix:hook.sock\" or \"127.0.0.1:50051\"; for VerneMQ's "
             "webhooks set vernemq.url instead");
    }
  }

  // Problems do not quote an address, which may hold credentials.
  void CheckGrpcAddress() {
    constexpr std::string_view kUnix = "unix:";
    if (hook_.grpc.starts_with(kUnix)) {
      const std::size_t size = hook_.grpc.size() - kUnix.size();
      if (size == 0) Report(Key("grpc"), "expected the path of a socket after unix:");
      if (size > kMaxSocketPathBytes) {
        Report(Key("grpc"), "the path of a Unix socket is limited to 107 bytes; use a shorter one");
      }
    } else if (const auto host = ParseServiceHost(hook_.grpc)) {
      if (hook_.authenticate) WarnIfUnencrypted("grpc", *host, "set tls.ca or tls.enabled");
    } else {
      Report(
          Key("grpc"),
          "expected HOST:PORT without a scheme, or unix:PATH; for TLS set tls.ca or tls.enabled");
    }
  }

  void CheckGrpcInterests() {
    if (hook_.vernemq != HookVernemq()) {
      Report(Key(hook_.vernemq.hooks.empty() ? "vernemq.base64" : "vernemq.hooks"),
             "applies only with vernemq.url; remove it");
    }
    constexpr std::array<std::string_view, 5> kEvents{"connected", "disconnected", "subscribed",
                                                      "unsubscribed", "dropped"};
    for (const std::string& event : hook_.events) {
      if (std::ranges::find(kEvents, event) != kEvents.end()) continue;
      Report(Key("events"), '"' + event +
                                "\" is not an event; expected connected, disconnected, subscribed, "
                                "unsubscribed or dropped. To see messages, set intercept.topics");
    }
    if (hook_.intercept.topics.empty() && hook_.intercept.on_failure == HookOnFailure::kPass) {
      Report(Key("intercept.on_failure"),
             "requires intercept.topics; authentication and authorization always fail closed");
    } else if (!hook_.authenticate && hook_.authorize == HookAuthorize() &&
               hook_.intercept.topics.empty() && hook_.events.empty()) {
      Report(entry_key(),
             "would never be called; set authenticate, authorize, intercept.topics or events");
    }
  }

  void CheckUrl() {
    const std::string& url = hook_.vernemq.url;
    const auto host = ParseUrlHost(url);
    if (!host) {
      return Report(Key("vernemq.url"),
                    "expected a URL such as http://127.0.0.1:8000/hooks, with special characters "
                    "percent-encoded");
    }
    if (hook_.tls.enabled && url.starts_with("http://")) {
      Report(Key("vernemq.url"), "must begin with https:// when tls keys are set");
    }
    if (CallsWebhook("auth_on_register") || RedactUrl(url) != url) {
      WarnIfUnencrypted("vernemq.url", *host, "use https://");
    }
  }

  void WarnIfUnencrypted(std::string_view key, const std::string& host, std::string_view remedy) {
    if (hook_.tls.enabled || IsLocalHost(host)) return;
    loaded().warnings.push_back(
        Problem(FindOrigin(Key(key)), Key(key),
                ("passwords are sent to " + host + " without encryption; ").append(remedy)));
  }

  // In either variant.
  [[nodiscard]] bool CallsWebhook(std::string_view name) const {
    return std::ranges::any_of(hook_.vernemq.hooks, [&](const std::string& listed) {
      const Webhook* webhook = FindWebhook(listed);
      return webhook != nullptr && webhook->name == name;
    });
  }

  void DeriveInterests() {
    if (hook_.vernemq.hooks.empty()) {
      return Report(Key("vernemq.hooks"),
                    "expected at least one webhook, for example [auth_on_register, "
                    "auth_on_register_m5]");
    }
    std::set<std::string> events;
    for (const std::string& name : hook_.vernemq.hooks) {
      const Webhook* webhook = FindWebhook(name);
      if (webhook == nullptr) {
        Report(Key("vernemq.hooks"), ExplainUnsupportedWebhook(name));
      } else if (!webhook->event.empty()) {
        events.emplace(webhook->event);
      }
    }
    std::ranges::sort(hook_.events);
    Derive("authenticate", hook_.authenticate, CallsWebhook("auth_on_register"));
    Derive("authorize.subscribe", hook_.authorize.subscribe, CallsWebhook("auth_on_subscribe"));
    Derive("events", hook_.events, std::vector<std::string>(events.begin(), events.end()));
    DeriveInterception();
    if (!IsSet("timeout")) Derive("timeout", hook_.timeout, {kVernemqTimeout});
    if (!IsSet("batch")) Derive("batch", hook_.batch, kVernemqBatch);
  }

  void DeriveInterception() {
    if (!hook_.authorize.publish.empty()) {
      Report(Key("authorize.publish"),
             "does not apply to a VerneMQ service; add auth_on_publish to vernemq.hooks, and limit "
             "it with intercept.topics");
    }
    if (hook_.intercept.on_failure == HookOnFailure::kPass) {
      Report(Key("intercept.on_failure"),
             "must be refuse for a VerneMQ service, because auth_on_publish also authorizes");
    }
    std::vector<std::string>& topics = hook_.intercept.topics;
    if (CallsWebhook("auth_on_publish")) {
      if (topics.empty()) topics.emplace_back();
    } else if (!topics.empty()) {
      Report(Key("intercept.topics"), "requires auth_on_publish in vernemq.hooks");
    }
  }

  // The key may be set to the derived value, so that the effective configuration loads again.
  template <typename Value>
  void Derive(std::string_view key, Value& value, const Value& derived) {
    if (value == derived) return;
    if (IsSet(key))
      return Report(Key(key), "contradicts vernemq.hooks, which determines it; remove it");
    value = derived;
    loaded().origins[Key(key)] = "for vernemq.hooks";
  }

  std::size_t index_;
  Hook& hook_;
  bool parsed_;  // every key of the hook was accepted
};

}  // namespace

void FinishAndCheckHooks(Loaded& loaded) {
  const std::vector<std::string> parse_problems = loaded.problems;
  for (std::size_t i = 0; i < loaded.settings.hooks.size(); ++i) {
    HookChecker(loaded, i, parse_problems).Run();
  }
}

}  // namespace tern::config
