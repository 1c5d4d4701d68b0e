#include "broker/hook/vernemq/json_responses.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>
#include <limits>
#include <map>
#include <nlohmann/json.hpp>
#include <stdexcept>

#include "broker/auth/base64.h"
#include "broker/mqtt/message.h"
#include "broker/mqtt/wire.h"

namespace tern::hook::vernemq {
namespace {

using nlohmann::json;

// Modifiers that decide nothing about what a client may do.
constexpr auto kTuningModifiers = std::to_array<std::string_view>(
    {"allow_publish", "allow_register", "allow_subscribe", "allow_unsubscribe", "max_drain_time",
     "max_msgs_per_drain_step", "max_offline_messages", "max_online_messages", "queue_deliver_mode",
     "queue_type", "reg_view", "retry_interval", "shared_subscription_policy", "trade_consistency",
     "upgrade_qos"});

// The largest window that a client can ask for.
constexpr std::uint32_t kInflightMax = UINT16_MAX - 1;

struct InvalidResponse : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// A key of the response, fit for a message.
std::string QuoteKey(std::string_view key) {
  std::string text(key.substr(0, 40));
  std::ranges::replace_if(
      text, [](char c) { return c < ' ' || c > '~'; }, '?');
  return '"' + text + '"';
}

[[noreturn]] void RejectField(std::string_view key, std::string_view problem) {
  throw InvalidResponse(QuoteKey(key) + " " + std::string(problem));
}

const std::string& ReadText(std::string_view key, const json& value) {
  if (!value.is_string()) RejectField(key, "is not a string");
  return value.get_ref<const std::string&>();
}

// VerneMQ rounds fractions too.
std::uint32_t ReadNumber(std::string_view key, const json& value) {
  const double number = value.is_number() ? std::round(value.get<double>()) : -1;
  if (number < 0 || number > std::numeric_limits<std::uint32_t>::max()) {
    RejectField(key, "is not a number from 0 to 4294967295");
  }
  return static_cast<std::uint32_t>(number);
}

bool ReadFlag(std::string_view key, const json& value) {
  if (!value.is_boolean()) RejectField(key, "is not true or false");
  return value.get<bool>();
}

std::string ReadBase64(std::string_view key, const json& value) {
  const auto bytes = auth::DecodeAnyBase64(ReadText(key, value));
  if (!bytes) RejectField(key, "is not Base64");
  return std::string(mqtt::AsText(*bytes));
}

// Serializers write what is not set as null, and PHP and Lua confuse empty lists and objects.
bool IsUnset(const json& value) {
  return value.is_null() || (value.is_structured() && value.empty());
}

const json& ReadMember(const json& object, const char* key) {
  static const json kNull;
  const auto found = object.find(key);
  return found == object.end() ? kNull : *found;
}

template <typename Visit>
void ForEachMember(std::string_view key, const json& object, Visit visit) {
  if (IsUnset(object)) return;
  if (!object.is_object()) RejectField(key, "is not an object");
  for (const auto& member : object.items()) {
    if (!IsUnset(member.value())) visit(member.key(), member.value());
  }
}

// Calls `decode` with the response and its verdict.
template <typename Result, typename Decode>
OrFailure<Result> DecodeResponse(std::string_view body, Decode decode) {
  using Verdict = LoginResult::Verdict;
  try {
    const json response = json::parse(body, nullptr, false);
    if (!response.is_object()) throw InvalidResponse("the response is not a JSON object");
    const json& result = ReadMember(response, "result");
    if (result == "ok") return decode(response, Verdict::kAllow);
    if (result == "next") return decode(response, Verdict::kNext);
    if (result.is_object() || result == "error") return decode(response, Verdict::kDeny);
    RejectField("result", R"(is not "ok", "next" or {"error": ...})");
  } catch (const InvalidResponse& error) {
    return Failure{Failure::Kind::kInvalidResponse, error.what()};
  }
}

void ApplyMountpoint(const std::string& mountpoint, LoginResult& result) {
  if (result.tenant && *result.tenant != mountpoint) {
    RejectField("mountpoint", "differs from the one in \"subscriber_id\"");
  }
  result.tenant = mountpoint;
}

void ApplySubscriberId(const std::string& key, const json& value, LoginResult& result) {
  if (key == "mountpoint") return ApplyMountpoint(ReadText(key, value), result);
  if (key != "client_id") RejectField(key, "is not a supported modifier");
  result.overrides.client_id = ReadText(key, value);
}

void ApplyLoginModifier(const std::string& key, const json& value, const ClientInfo& client,
                        LoginResult& result) {
  if (std::ranges::find(kTuningModifiers, key) != kTuningModifiers.end()) return;
  if (key == "username") {
    result.user_name = ReadText(key, value);
  } else if (key == "max_message_size") {
    result.max_payload_size = ReadNumber(key, value);
  } else if (key == "max_message_rate") {
    result.max_publish_rate = ReadNumber(key, value);
  } else if (key == "max_connection_lifetime") {
    result.max_lifetime = std::chrono::seconds(ReadNumber(key, value));
  } else if (key == "max_inflight_messages") {
    result.overrides.max_inflight =
        static_cast<std::uint16_t>(std::min(ReadNumber(key, value), kInflightMax));
  } else if (key == "clean_session" || key == "clean_start") {
    result.overrides.force_clean_start = ReadFlag(key, value);
    // The client would reuse packet identifiers, and the session take its messages for repeats.
    if (client.clean_start && !result.overrides.force_clean_start) {
      RejectField(key, "is false, but a client that has discarded its session cannot resume it");
    }
  } else if (key == "properties") {
    ForEachMember(key, value, [&](const std::string& name, const json& property) {
      if (name == "p_session_expiry_interval") {
        result.overrides.session_expiry_s = ReadNumber(name, property);
      } else if (name != "p_user_property" && name != "p_reason_string") {
        RejectField(name, "is not a supported property");
      }
    });
  } else if (key == "subscriber_id") {
    ForEachMember(key, value, [&](const std::string& name, const json& part) {
      ApplySubscriberId(name, part, result);
    });
  } else {
    ApplySubscriberId(key, value, result);
  }
}

// An option that the entry omits stays as it is.
void ReadSubscriptionOptions(const json& entry, SubscriptionOptions& options) {
  ForEachMember("topics", entry, [&](const std::string& key, const json& value) {
    if (key == "no_local") {
      options.no_local = ReadFlag(key, value);
    } else if (key == "rap") {
      options.retain_as_published = ReadFlag(key, value);
    } else if (key == "retain_handling") {
      const auto found =
          std::ranges::find(kRetainHandlingNames, std::string_view(ReadText(key, value)));
      if (found == kRetainHandlingNames.end()) {
        RejectField(key, "is not send_retain, send_if_new_sub or dont_send");
      }
      options.retain_handling = static_cast<std::uint8_t>(found - kRetainHandlingNames.begin());
    }
  });
}

// VerneMQ reads 128 as "not allowed" and passes on the other reason codes.
TopicDecision RefuseSubscription(std::uint32_t code) {
  TopicDecision decision;
  if (code > 128 && code <= UINT8_MAX &&
      mqtt::ReasonAllowed(mqtt::PacketType::kSuback, mqtt::Sender::kServer,
                          static_cast<std::uint8_t>(code))) {
    decision.refusal = static_cast<mqtt::Reason>(code);
  }
  return decision;
}

TopicDecision ReadSubscription(const json& entry, const TopicAccess& requested, Dialect dialect) {
  const std::uint32_t qos = ReadNumber("qos", ReadMember(entry, "qos"));
  if (qos >= 128) return RefuseSubscription(qos);
  if (qos > 2) RejectField("qos", "is not 0, 1, 2 or a reason code from 128");
  TopicAccess granted{ReadText("topic", ReadMember(entry, "topic")), static_cast<mqtt::QoS>(qos),
                      requested.options};
  if (dialect.m5) ReadSubscriptionOptions(entry, granted.options);
  if (granted == requested) return {true, std::nullopt};
  return {true, std::move(granted)};
}

const json& ReadTopics(const json& response, Dialect dialect) {
  return ReadMember(dialect.m5 ? ReadMember(response, "modifiers") : response, "topics");
}

// Entries that repeat a requested filter stand for it wherever they are, so a service may leave out
// what it refuses. The others are rewritten filters, and stand for the remaining ones in order.
std::vector<TopicDecision> MatchSubscriptions(const json& entries,
                                              const std::vector<TopicAccess>& requested,
                                              Dialect dialect) {
  if (!entries.is_array()) RejectField("topics", "is not a list");
  if (entries.size() > requested.size()) RejectField("topics", "has more entries than the request");
  std::multimap<std::string_view, std::size_t> unmatched;
  for (std::size_t i = 0; i < requested.size(); ++i) unmatched.emplace(requested[i].topic, i);
  std::vector<const json*> matches(requested.size());
  std::vector<const json*> rewritten;
  for (const json& entry : entries) {
    const std::string& topic = ReadText("topic", ReadMember(entry, "topic"));
    const auto found = unmatched.lower_bound(topic);
    if (found == unmatched.end() || found->first != topic) {
      rewritten.push_back(&entry);
    } else {
      matches[found->second] = &entry;
      unmatched.erase(found);
    }
  }
  if (!rewritten.empty() && rewritten.size() != unmatched.size()) {
    RejectField("topics", "both rewrites and omits filters; refuse a filter with QoS 128");
  }
  std::vector<TopicDecision> decisions(requested.size());
  auto next = rewritten.begin();
  for (std::size_t i = 0; i < requested.size(); ++i) {
    if (matches[i] == nullptr && next != rewritten.end()) matches[i] = *next++;
    if (matches[i] != nullptr) decisions[i] = ReadSubscription(*matches[i], requested[i], dialect);
  }
  return decisions;
}

std::string_view CheckLength(std::string_view key, std::string_view text) {
  if (text.size() > mqtt::kMaxStringSize) RejectField(key, "is longer than 65535 bytes");
  return text;
}

// JSON cannot carry binary correlation data. A service that hands back what it got keeps the
// original.
std::span<const std::uint8_t> ReadCorrelationData(const std::string& key, const json& value,
                                                  const Message& message) {
  const auto old = mqtt::DecodeForwarded(mqtt::AsBytes(message.properties));
  if (old && old->correlation_data) {
    const json sent = mqtt::AsText(*old->correlation_data);
    if (sent.dump(-1, ' ', false, json::error_handler_t::replace) == value.dump())
      return *old->correlation_data;
  }
  return mqtt::AsBytes(CheckLength(key, ReadText(key, value)));
}

// As in VerneMQ, the modifier replaces all properties.
void ReplaceProperties(const json& modifier, PublishResult& result) {
  Message& message = result.replacement;
  mqtt::MessageProperties properties;
  Attributes users;
  message.expiry_s = mqtt::kNoExpiry;
  ForEachMember("properties", modifier, [&](const std::string& key, const json& value) {
    if (key == "p_message_expiry_interval") {
      message.expiry_s = ReadNumber(key, value);
    } else if (key == "p_will_delay_interval") {
      result.will_delay_s = ReadNumber(key, value);
    } else if (key == "p_payload_format_indicator") {
      properties.payload_format = ReadText(key, value) == "utf8" ? 1 : 0;
    } else if (key == "p_content_type") {
      properties.content_type = CheckLength(key, ReadText(key, value));
    } else if (key == "p_response_topic") {
      properties.response_topic = CheckLength(key, ReadText(key, value));
    } else if (key == "p_correlation_data") {
      properties.correlation_data = ReadCorrelationData(key, value, message);
    } else if (key == "p_user_property" && value.is_array()) {
      for (const json& pair : value) {
        users.emplace_back(ReadBase64("key", ReadMember(pair, "key")),
                           ReadBase64("val", ReadMember(pair, "val")));
      }
    } else {
      RejectField(key, "is not a supported property");
    }
  });
  std::vector<mqtt::UserProperty> views;
  views.reserve(users.size());
  for (const auto& [key, value] : users) {
    views.push_back({CheckLength("key", key), CheckLength("val", value)});
  }
  properties.user_properties = std::span<const mqtt::UserProperty>(views);
  std::vector<std::uint8_t> encoded(mqtt::ForwardedSize(properties));
  mqtt::EncodeForwarded(properties, encoded.data());
  message.properties = mqtt::AsText(encoded);
}

void ApplyPublishModifier(const std::string& key, const json& value, const ClientInfo& client,
                          Dialect dialect, PublishResult& result) {
  Message& message = result.replacement;
  if (key == "topic") {
    message.topic = ReadText(key, value);
  } else if (key == "payload") {
    message.payload = dialect.base64 ? ReadBase64(key, value) : ReadText(key, value);
  } else if (key == "retain") {
    message.retain = ReadFlag(key, value);
  } else if (key == "properties") {
    ReplaceProperties(value, result);
  } else if (key == "mountpoint") {
    if (ReadText(key, value) != client.tenant) {
      RejectField(key, "is not the publisher's; a message cannot move to another tenant");
    }
  } else if (key == "throttle") {
    result.throttle_ms = ReadNumber(key, value);
  } else if (key != "qos" && key != "reg_view") {  // A message keeps the QoS of its publisher.
    RejectField(key, "is not a supported modifier");
  }
}

}  // namespace

OrFailure<LoginResult> DecodeLoginResponse(std::string_view body, const ClientInfo& client) {
  return DecodeResponse<LoginResult>(body, [&](const json& response, LoginResult::Verdict verdict) {
    LoginResult result;
    result.verdict = verdict;
    if (verdict != LoginResult::Verdict::kAllow) return result;
    ForEachMember("modifiers", ReadMember(response, "modifiers"),
                  [&](const std::string& key, const json& value) {
                    ApplyLoginModifier(key, value, client, result);
                  });
    return result;
  });
}

OrFailure<AccessResult> DecodeSubscribeResponse(std::string_view body,
                                                const std::vector<TopicAccess>& requested,
                                                Dialect dialect) {
  return DecodeResponse<AccessResult>(
      body, [&](const json& response, LoginResult::Verdict verdict) {
        AccessResult result;
        result.no_opinion = verdict == LoginResult::Verdict::kNext;
        const bool allowed = verdict == LoginResult::Verdict::kAllow;
        result.topics.assign(requested.size(), {allowed, std::nullopt});
        if (!allowed) return result;
        const json& entries = ReadTopics(response, dialect);
        if (!IsUnset(entries)) result.topics = MatchSubscriptions(entries, requested, dialect);
        return result;
      });
}

OrFailure<AccessResult> DecodeUnsubscribeResponse(std::string_view body, std::size_t filter_count,
                                                  Dialect dialect) {
  AccessResult result;
  result.topics.assign(filter_count, {true, std::nullopt});
  const json response = json::parse(body, nullptr, false);
  const json& entries = ReadTopics(response, dialect);
  if (ReadMember(response, "result") != "ok" || IsUnset(entries)) return result;
  if (!entries.is_array() || !std::all_of(entries.begin(), entries.end(),
                                          [](const json& entry) { return entry.is_string(); })) {
    return Failure{Failure::Kind::kInvalidResponse, "\"topics\" is not a list of strings"};
  }
  for (const json& entry : entries) result.unsubscribe_from.push_back({entry.get<std::string>()});
  return result;
}

OrFailure<PublishResult> DecodePublishResponse(std::string_view body, const Publish& publish,
                                               Dialect dialect) {
  return DecodeResponse<PublishResult>(
      body, [&](const json& response, LoginResult::Verdict verdict) {
        PublishResult result;
        result.no_opinion = verdict == LoginResult::Verdict::kNext;
        if (verdict != LoginResult::Verdict::kAllow) return result;
        const json& modifiers = ReadMember(response, "modifiers");
        result.action =
            IsUnset(modifiers) ? PublishResult::Action::kPass : PublishResult::Action::kReplace;
        if (result.action == PublishResult::Action::kReplace) result.replacement = publish.message;
        ForEachMember("modifiers", modifiers, [&](const std::string& key, const json& value) {
          ApplyPublishModifier(key, value, *publish.client, dialect, result);
        });
        return result;
      });
}

bool AllowsAnyPayload(std::string_view body) {
  const json response = json::parse(body, nullptr, false);
  return ReadMember(response, "result") == "ok" &&
         ReadMember(ReadMember(response, "modifiers"), "payload").is_null();
}

std::chrono::seconds ParseMaxAge(std::string_view cache_control) {
  std::string lower(cache_control);
  for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  if (lower.contains("no-store") || lower.contains("no-cache")) return {};
  constexpr std::string_view kDirective = "max-age=";
  const std::size_t at = lower.find(kDirective);
  std::uint32_t seconds = 0;
  if (at != std::string_view::npos) {
    const std::string_view digits = cache_control.substr(at + kDirective.size());
    std::from_chars(digits.data(), digits.data() + digits.size(), seconds);
  }
  return std::chrono::seconds(seconds);
}

}  // namespace tern::hook::vernemq
