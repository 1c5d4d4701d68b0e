#include "broker/config/bridge_check.h"

#include <algorithm>

#include "broker/config/bridge_rules.h"
#include "broker/config/bridge_table.h"
#include "broker/config/entry_checker.h"
#include "broker/mqtt/protocol.h"
#include "broker/mqtt/reserved_topics.h"
#include "broker/mqtt/topic.h"
#include "broker/mqtt/utf8.h"
#include "broker/tenancy/names.h"

namespace tern::config {
namespace {

constexpr std::size_t kMaxAlpnBytes = 255;  // RFC 7301, section 3.1

class BridgeChecker : EntryChecker {
 public:
  BridgeChecker(Loaded& loaded, std::size_t index, std::span<const std::string> parse_problems)
      : EntryChecker(loaded, FormatBridgeKey(index), parse_problems),
        index_(index),
        bridge_(loaded.settings.bridges[index]) {}

  void Run() {
    if (WasRejected(entry_key())) return;
    CheckRequiredKeys();
    FinishAndCheckIdentity();
    CheckConflictsWithEarlierBridges();
    CheckConnection();
    CheckTlsKeys();
    CheckInlineSecrets();
    CheckFiles(BridgeSettings(), bridge_, "tls.ca");
    bool rules_valid = true;
    for (std::size_t i = 0; i < bridge_.topics.size(); ++i) rules_valid &= CheckRule(i);
    if (rules_valid) CheckEcho();
  }

 private:
  void CheckRequiredKeys() {
    if (bridge_.name.empty()) Report(entry_key() + ".name", "is required");
    if (bridge_.addresses.empty()) {
      Report(entry_key() + ".addresses",
             "expected at least one address, for example [\"mqtts://broker.example.org\"]");
    }
    if (bridge_.topics.empty()) {
      Report(entry_key() + ".topics",
             "expected at least one rule, for example [{filter: \"sensors/#\", direction: out}]");
    }
  }

  bool CheckMqttString(const std::string& key, std::string_view text) {
    if (text.size() <= mqtt::kMaxStringSize && mqtt::ValidUtf8String(text)) return true;
    Report(key, "must be valid UTF-8 of at most 65535 bytes");
    return false;
  }

  void FinishAndCheckIdentity() {
    if (bridge_.client_id.empty()) bridge_.client_id = bridge_.name;
    const bool id_valid = CheckMqttString(entry_key() + ".client_id", bridge_.client_id);
    CheckMqttString(entry_key() + ".user_name", bridge_.user_name);
    CheckMqttString(entry_key() + ".local_user", bridge_.local_user);
    if (!bridge_.password_file.empty() && bridge_.user_name.empty() &&
        bridge_.version != BridgeVersion::k5) {
      Report(entry_key() + ".user_name",
             "is required with password_file, because MQTT 3.1.1 allows no password without a user "
             "name; set it, or set version: 5.0");
    }
    std::string& topic = bridge_.state.topic;
    if (topic.empty()) {
      topic = "$SYS/broker/connection/" + bridge_.client_id + "/state";
      if (id_valid && !mqtt::ValidTopicName(topic)) {
        Report(entry_key() + ".client_id",
               "cannot be part of the default state topic; set state.topic");
      }
    } else if (const char* violation = mqtt::TopicNameRule(topic)) {
      Report(entry_key() + ".state.topic", violation);
    }
    if (const char* problem = FindTenantProblem(topic))
      Report(entry_key() + ".state.topic", problem);
  }

  [[nodiscard]] const char* FindTenantProblem(std::string_view local) const {
    if (bridge_.tenant.empty()) return nullptr;
    if (tenancy::HasPrefix(StripShareName(local))) {
      return "the local topics of a tenant's bridge are written without $tenant";
    }
    if (tenancy::QualifySubscription(bridge_.tenant, local).size() <= mqtt::kMaxStringSize)
      return nullptr;
    return "exceeds 65535 bytes with the tenant's prefix";
  }

  void CheckConflictsWithEarlierBridges() {
    if (bridge_.name.empty()) return;
    const auto same_endpoint = [](const BridgeAddress& a, const BridgeAddress& b) {
      return a.host == b.host && a.port == b.port;
    };
    for (std::size_t i = 0; i < index_; ++i) {
      const Bridge& other = loaded().settings.bridges[i];
      if (other.name == bridge_.name) {
        Report(entry_key() + ".name", bridge_.name + " is already the name of " +
                                          FormatBridgeKey(i) + "; names must be unique");
        return;
      }
      if (other.client_id != bridge_.client_id) continue;
      const auto shared =
          std::ranges::find_first_of(bridge_.addresses, other.addresses, same_endpoint);
      if (shared != bridge_.addresses.end()) {
        Report(entry_key() + ".client_id",
               FormatBridgeKey(i) + " connects to " + FormatHostPort({shared->host, shared->port}) +
                   " with the same client identifier, so the two would disconnect each other; "
                   "give each its own client_id");
        return;
      }
    }
  }

  void CheckConnection() {
    if (!bridge_.bind.empty() && !IsNumericAddress(bridge_.bind)) {
      Report(entry_key() + ".bind",
             "expected an IP address without brackets or port, for example 192.0.2.7");
    }
    BridgeReconnect& reconnect = bridge_.reconnect;
    if (reconnect.min > reconnect.max && !WasRejected(entry_key() + ".reconnect.max")) {
      Report(entry_key() + ".reconnect.min", FormatValue(Form::kPlain, &reconnect.min) +
                                                 " is longer than reconnect.max, which is " +
                                                 FormatValue(Form::kPlain, &reconnect.max));
    }
  }

  void CheckTlsKeys() {
    const BridgeTls& tls = bridge_.tls;
    if (tls != BridgeTls() && !bridge_.addresses.empty() &&
        std::ranges::none_of(bridge_.addresses, &BridgeAddress::tls)) {
      Report(entry_key() + ".addresses",
             "tls keys are set, but no address uses TLS; use mqtts:// or wss://, or remove them");
    }
    CheckTlsClient(tls.cert, tls.key, tls.server_name);
    if (!tls.psk_file.empty() && (!tls.cert.empty() || !tls.ca.empty())) {
      Report(entry_key() + ".tls.psk_file",
             "cannot be combined with tls.cert or tls.ca; use a pre-shared key or certificates");
    }
    if (std::ranges::any_of(tls.alpn,
                            [](const std::string& name) { return name.size() > kMaxAlpnBytes; })) {
      Report(entry_key() + ".tls.alpn", "a protocol name must not be longer than 255 bytes");
    }
  }

  void CheckInlineSecrets() {
    if (!bridge_.password.empty()) {
      if (!bridge_.password_file.empty()) {
        Report(entry_key() + ".password", "cannot be combined with password_file");
      } else if (bridge_.password.size() > mqtt::kMaxStringSize) {
        Report(entry_key() + ".password", "exceeds MQTT's limit of 65535 bytes");
      } else if (bridge_.user_name.empty() && bridge_.version != BridgeVersion::k5) {
        Report(entry_key() + ".user_name", "is required with password, unless version is 5.0");
      }
    }
    const BridgeTls& tls = bridge_.tls;
    if (tls.psk.empty()) {
      if (!tls.psk_identity.empty()) {
        Report(entry_key() + ".tls.psk", "is required with tls.psk_identity");
      }
    } else if (tls.psk_identity.empty()) {
      Report(entry_key() + ".tls.psk_identity", "is required with tls.psk");
    } else if (!tls.psk_file.empty() || !tls.cert.empty() || !tls.ca.empty()) {
      Report(entry_key() + ".tls.psk", "cannot be combined with tls.psk_file, tls.cert or tls.ca");
    }
  }

  // Reports the rule's first problem and returns false, if it has one.
  bool CheckRule(std::size_t rule_index) {
    const BridgeTopic& rule = bridge_.topics[rule_index];
    const std::string rule_key = FormatRuleKey(index_, rule_index);
    const auto reject = [&](std::string_view key, std::string_view sentence) {
      if (!WasRejected(rule_key)) Report(std::string(rule_key).append(".").append(key), sentence);
      return false;
    };
    for (const auto& [key, prefix] : {std::pair("local_prefix", &rule.local_prefix),
                                      std::pair("remote_prefix", &rule.remote_prefix)}) {
      if (mqtt::HasWildcard(*prefix)) {
        return reject(key, "must not contain the wildcards '+' and '#'; put them in filter");
      }
      if (!mqtt::ValidUtf8String(*prefix)) return reject(key, "must be valid UTF-8");
    }
    if (rule.filter.empty() && (rule.local_prefix.empty() || rule.remote_prefix.empty())) {
      return reject("filter",
                    "is required, unless local_prefix and remote_prefix each name one topic");
    }
    const std::string local = LocalFilterOf(rule);
    const std::string remote = RemoteFilterOf(rule);
    if (const char* violation = mqtt::TopicFilterRule(local)) {
      return reject("filter", DescribeInvalidFilter("local_prefix", rule.local_prefix, violation));
    }
    if (const char* violation = mqtt::TopicFilterRule(remote)) {
      return reject("filter",
                    DescribeInvalidFilter("remote_prefix", rule.remote_prefix, violation));
    }
    const std::string_view local_key = rule.local_prefix.empty() ? "filter" : "local_prefix";
    if (const char* problem = FindTenantProblem(local)) return reject(local_key, problem);
    if (rule.receives() && mqtt::IsReservedTopic(MakeIncomingMapping(rule).target_filter)) {
      return reject(local_key,
                    "incoming messages cannot be published to the reserved local topics " +
                        std::string(mqtt::kReservedTopicNames) +
                        "; "
                        "set a local_prefix such as \"remote/\"");
    }
    return true;
  }

  static std::string DescribeInvalidFilter(std::string_view prefix_key, std::string_view prefix,
                                           std::string_view violation) {
    std::string sentence = "is not a valid topic filter";
    if (!prefix.empty()) sentence.append(" when appended to ").append(prefix_key);
    return sentence.append(": ").append(violation);
  }

  void CheckEcho() {
    if (const auto loop = FindLoopingRules(bridge_)) {
      Report(FormatRuleKey(index_, loop->second) + ".filter",
             "receives what " + FormatRuleKey(index_, loop->first) +
                 " sends, and shared subscriptions on both sides would pass it back and forth "
                 "forever; use $share in one direction only, or separate topics");
    }
    if (bridge_.version != BridgeVersion::k311 || bridge_.try_private) return;
    const auto echo = FindEchoingRules(bridge_);
    if (!echo) return;
    const auto [out, in] = *echo;
    std::string sentence = "receives remote topics that ";
    sentence += out == in ? "it also" : FormatRuleKey(index_, out);
    sentence +=
        " sends; with version 3.1.1 and try_private: false the remote broker would echo those "
        "messages back. Use version 5.0, try_private: true, or separate remote topics for each "
        "direction";
    Report(FormatRuleKey(index_, in) + (out == in ? ".direction" : ".filter"), sentence);
  }

  std::size_t index_;
  Bridge& bridge_;
};

}  // namespace

void FinishAndCheckBridges(Loaded& loaded) {
  const std::vector<std::string> parse_problems = loaded.problems;
  for (std::size_t i = 0; i < loaded.settings.bridges.size(); ++i) {
    BridgeChecker(loaded, i, parse_problems).Run();
  }
}

}  // namespace tern::config
