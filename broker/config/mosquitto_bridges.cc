// The `connection` sections of a mosquitto.conf.
#include <algorithm>
#include <utility>

#include "broker/config/bridge_rules.h"
#include "broker/config/bridge_table.h"
#include "broker/config/mosquitto_translator.h"
#include "broker/mqtt/topic.h"
#include "storage/base/crc32c.h"
#include "storage/base/fields.h"
#include "storage/base/text_file.h"

namespace tern::config {
namespace {

constexpr std::size_t kBridgeNameBytesMax = 64;

// A word of a topic line. Quotes may enclose blanks; "" is empty. Nothing if a quote is not closed.
std::optional<std::string> TakeTopicWord(std::string_view& rest) {
  if (!rest.starts_with('"')) return std::string(TakeWord(rest));
  const std::size_t close = rest.find('"', 1);
  if (close == std::string_view::npos) return std::nullopt;
  std::string word(rest.substr(1, close - 1));
  rest = Trim(rest.substr(close + 1));
  return word;
}

// PATTERN [DIRECTION [QOS [LOCAL_PREFIX [REMOTE_PREFIX]]]]. After the pattern, '#' begins a
// comment.
std::optional<BridgeTopic> ParseTopicLine(std::string_view rest) {
  std::vector<std::string> words;
  while (words.empty() || (!rest.empty() && !rest.starts_with('#') && words.size() < 5)) {
    std::optional<std::string> word = TakeTopicWord(rest);
    if (!word) return std::nullopt;
    words.push_back(std::move(*word));
  }
  BridgeTopic rule{.filter = words[0]};
  if (words.size() > 1 && ParseValue(words[1], Form::kPlain, {}, &rule.direction)) {
    return std::nullopt;
  }
  if (words.size() > 2 && ParseValue(words[2], Form::kPlain, {0, 2}, &rule.qos)) {
    return std::nullopt;
  }
  if (words.size() > 3) rule.local_prefix = words[3];
  if (words.size() > 4) rule.remote_prefix = words[4];
  return rule;
}

// HOST[:PORT]. An IPv6 address has no brackets and needs the port. The default is 1883 even for
// TLS.
std::string FormatBridgeUrl(std::string_view address, bool tls) {
  const std::size_t colon = address.rfind(':');
  const std::string_view host = address.substr(0, colon);
  const bool needs_brackets = host.contains(':') && !host.starts_with('[');
  return std::string(tls ? "mqtts://" : "mqtt://")
      .append(needs_brackets ? "[" : "")
      .append(host)
      .append(needs_brackets ? "]" : "")
      .append(colon == std::string_view::npos ? ":1883" : address.substr(colon));
}

std::string ReplaceInvalidNameBytes(const std::string& text) {
  std::string name = text.substr(0, kBridgeNameBytesMax);
  std::ranges::replace_if(
      name, [](char c) { return !IsHostName(std::string_view(&c, 1)); }, '_');
  return name;
}

// Names that would be equal get a checksum of the connection's name. A position in the file would
// not do: after an edit, one bridge would send the queue of another.
std::string ChooseBridgeName(const MosquittoOption& connection,
                             const std::vector<MosquittoSection>& bridges) {
  std::string name = ReplaceInvalidNameBytes(connection.text);
  const bool ambiguous = std::ranges::any_of(bridges, [&](const MosquittoSection& other) {
    const std::string& text = other.options.front().text;
    return text != connection.text && ReplaceInvalidNameBytes(text) == name;
  });
  if (!ambiguous || name == connection.text) return name;
  const std::string suffix = std::to_string(Crc32c(AsBytes(connection.text)));
  return name.substr(0, kBridgeNameBytesMax - suffix.size() - 1) + '-' + suffix;
}

class BridgeTranslator {
 public:
  BridgeTranslator(const MosquittoSection& section, std::size_t index,
                   std::vector<Assignment>& assignments, MosquittoReport& report)
      : section_(section),
        connection_(section.options.front()),
        index_(index),
        assignments_(assignments),
        out_(assignments, FormatBridgeKey(index) + '.'),
        report_(report) {}

  void Run(const MosquittoFile& file, const std::string& host_name) {
    TranslateIdentity(ChooseBridgeName(connection_, file.bridges), host_name);
    TranslateAddresses(TranslateTls());
    TranslateVersion(TranslateTopics());
    TranslateSession();
    TranslateRestartTimeout();
    TranslateLimits(file.global);
  }

 private:
  void TranslateIdentity(const std::string& name, const std::string& host_name) {
    out_.Set("name", name, connection_.origin());
    // The remote broker knows the bridge's session and access rules by this identifier.
    const MosquittoOption* client_id = section_.Find("remote_clientid");
    if (client_id != nullptr) {
      out_.Copy("client_id", client_id);
    } else {
      out_.Set("client_id", host_name + '.' + connection_.text, connection_.origin());
    }
    const MosquittoOption& id_source = client_id != nullptr ? *client_id : connection_;
    if (mqtt::HasWildcard(id_source.text) && section_.Find("notification_topic") == nullptr) {
      out_.Set("state.topic", "$SYS/broker/connection/" + name + "/state", id_source.origin());
    }
    out_.Copy("user_name", section_.Find("remote_username"));
    if (section_.Find("remote_username") != nullptr || IsVersion5()) {
      out_.Copy("password", section_.Find("remote_password"));
    } else {
      WarnOfUnusedKeys(section_, {"remote_password"}, "MQTT 3.1.1 needs a remote_username with it",
                       report_);
    }
  }

  // Returns whether the bridge uses TLS.
  bool TranslateTls() {
    const MosquittoOption* ca = SelectCaOption(section_, "bridge_cafile", "bridge_capath", report_);
    if (ca == nullptr && !section_.IsTrue("bridge_tls_use_os_certs") &&
        section_.Find("bridge_psk") == nullptr && section_.Find("bridge_identity") == nullptr) {
      WarnOfUnusedKeys(section_,
                       {"bridge_certfile", "bridge_keyfile", "bridge_alpn", "bridge_tls_version"},
                       "this bridge is unencrypted, because it has no bridge_cafile", report_);
      return false;
    }
    if (ca != nullptr) {
      WarnOfUnusedKeys(section_, {"bridge_tls_use_os_certs"},
                       "only the CAs of " + ca->written_key + " are trusted", report_);
    }
    out_.CopyPath("tls.ca", ca);
    out_.CopyPath("tls.cert", section_.Find("bridge_certfile"));
    out_.CopyPath("tls.key", section_.Find("bridge_keyfile"));
    if (section_.IsTrue("bridge_insecure")) {
      out_.Set("tls.verify_name", "false", section_.Find("bridge_insecure")->origin());
    }
    out_.Copy("tls.alpn", section_.Find("bridge_alpn"));
    out_.Copy("tls.psk_identity", section_.Find("bridge_identity"));
    out_.Copy("tls.psk", section_.Find("bridge_psk"));
    out_.CopyTlsVersion("tls.min_version", section_.Find("bridge_tls_version"), report_);
    return true;
  }

  void TranslateAddresses(bool tls) {
    const MosquittoOption* option = section_.Find("address");
    if (option == nullptr) {
      report_.AddProblem(connection_, "needs an address line, as in \"address example.org:1883\"");
      return;
    }
    if (section_.FindAll("address").size() > 1) {
      report_.AddProblem(*option, "may occur once per bridge; list all addresses in one line");
    }
    std::vector<std::string> urls;
    for (std::string_view rest = StripComment(option->text); !rest.empty();) {
      urls.push_back(FormatBridgeUrl(TakeWord(rest), tls));
    }
    out_.SetList("addresses", std::move(urls), option->origin());
    out_.Copy("round_robin", section_.Find("round_robin"));
    out_.Copy("bind", section_.Find("bridge_bind_address"));
  }

  // Returns whether the remote broker could echo messages to the bridge.
  bool TranslateTopics() {
    const std::vector<const MosquittoOption*> options = section_.FindAll("topic");
    if (options.empty() || options.size() > kMaxBridgeRules) {
      report_.AddProblem(connection_, "needs 1 to " + std::to_string(kMaxBridgeRules) +
                                          " topic lines, as in \"topic sensors/# out 1\"");
      return false;
    }
    Bridge bridge;
    for (const MosquittoOption* option : options) {
      std::optional<BridgeTopic> rule = ParseTopicLine(option->text);
      if (!rule) {
        report_.AddProblem(*option,
                           "expected PATTERN [out|in|both [0|1|2 [LOCAL_PREFIX REMOTE_PREFIX]]], "
                           "with \"\" for an empty pattern or prefix");
        continue;
      }
      RemovePrefixesIfShared(*rule, *option);
      WriteRule(*rule, bridge.topics.size(), option->origin());
      bridge.topics.push_back(std::move(*rule));
    }
    return section_.HasValue("try_private", "false") && FindEchoingRules(bridge).has_value();
  }

  // Mosquitto compares topics with the whole $share/NAME/FILTER, so it never maps them.
  void RemovePrefixesIfShared(BridgeTopic& rule, const MosquittoOption& option) {
    if (rule.direction == BridgeDirection::kBoth) return;
    const BridgeMapping mapping =
        rule.sends() ? MakeOutgoingMapping(rule) : MakeIncomingMapping(rule);
    if (!mapping.shared()) return;
    if (mapping.source_prefix != mapping.target_prefix) {
      report_.AddWarning(option,
                         "as in Mosquitto, the prefixes do not change the topics of a shared "
                         "subscription");
    }
    rule = {mapping.subscription, rule.direction, rule.qos};
  }

  void WriteRule(BridgeTopic& rule, std::size_t rule_index, const std::string& origin) {
    AssignmentWriter out(assignments_, FormatRuleKey(index_, rule_index) + '.');
    out.Set("filter", rule.filter, origin);
    out.Set("direction", FormatValue(Form::kPlain, &rule.direction), origin);
    out.Set("qos", FormatValue(Form::kPlain, &rule.qos), origin);
    if (!rule.local_prefix.empty()) out.Set("local_prefix", rule.local_prefix, origin);
    if (!rule.remote_prefix.empty()) out.Set("remote_prefix", rule.remote_prefix, origin);
  }

  [[nodiscard]] bool IsVersion5() const {
    return section_.HasValue("bridge_protocol_version", "mqttv50");
  }

  void TranslateVersion(bool may_echo) {
    const MosquittoOption* try_private = section_.Find("try_private");
    out_.Copy("try_private", try_private);
    if (may_echo && !IsVersion5()) {
      report_.AddWarning(*try_private,
                         "with MQTT 3.1.1 the remote broker would echo this bridge's messages, so "
                         "the bridge tries MQTT 5.0 first");
      out_.Set("version", "auto", try_private->origin());
      return;
    }
    const MosquittoOption* version = section_.Find("bridge_protocol_version");
    // With mqttv31 too: the bridge falls back to 3.1 where it must.
    out_.Set("version", IsVersion5() ? "5.0" : "3.1.1",
             version != nullptr ? version->origin() : kMosquittoDefault);
  }

  void TranslateSession() {
    if (section_.IsTrue("cleansession")) {
      out_.Set("session_expiry", "0", section_.Find("cleansession")->origin());
    } else if (IsVersion5()) {
      out_.Copy("session_expiry", section_.Find("bridge_session_expiry_interval"));
    }
    const MosquittoOption* clean = section_.Find("local_cleansession");
    if (clean == nullptr) clean = section_.Find("cleansession");
    if (clean != nullptr && clean->text == "true") {
      out_.Set("queue.keep_offline", "false", clean->origin());
    }
    if (const MosquittoOption* keepalive = section_.Find("keepalive_interval")) {
      out_.Set("keepalive", std::to_string(std::max<std::int64_t>(keepalive->number, 5)),
               keepalive->origin());
    }
    out_.Copy("state.topic", section_.Find("notification_topic"));
    if (section_.HasValue("notifications", "false")) {
      out_.Set("state.remote", "false", section_.Find("notifications")->origin());
    } else if (section_.IsTrue("notifications_local_only")) {
      out_.Set("state.remote", "false", section_.Find("notifications_local_only")->origin());
    }
  }

  // CONSTANT, or BASE CAP.
  void TranslateRestartTimeout() {
    const MosquittoOption* option = section_.Find("restart_timeout");
    if (option == nullptr) {
      out_.Set("reconnect.min", "5", kMosquittoDefault);
      return;
    }
    std::string_view rest = StripComment(option->text);
    const std::optional<std::int64_t> base = ParseMosquittoNumber(TakeWord(rest));
    const std::optional<std::int64_t> cap =
        rest.empty() ? base : ParseMosquittoNumber(TakeWord(rest));
    if (!base || !cap) {
      report_.AddProblem(*option, "expected seconds, or the least and the most, as in \"5 30\"");
      return;
    }
    for (const auto& [key, seconds] :
         {std::pair("reconnect.min", std::min(*base, *cap)), {"reconnect.max", *cap}}) {
      out_.Set(key, std::to_string(std::clamp<std::int64_t>(seconds, 1, 86'400)), option->origin());
    }
  }

  void TranslateLimits(const MosquittoSection& global) {
    out_.Copy("remote.retain", section_.Find("bridge_outgoing_retain"));
    if (const MosquittoOption* size = section_.Find("bridge_max_packet_size");
        size && size->number > 0) {
      out_.CopyLimit("remote.max_packet_size", size, 1, 268'435'460);
    }
    const MosquittoOption* inflight = global.Find("max_inflight_messages");
    if (inflight == nullptr) out_.Set("remote.max_inflight", "20", kMosquittoDefault);
    out_.CopyLimit("remote.max_inflight", inflight, 1, 16'383);
    out_.CopyLimit("queue.messages", global.Find("max_queued_messages"), 1, 100'000'000);
    out_.CopyLimit("queue.bytes", global.Find("max_queued_bytes"), 1024, std::int64_t{1} << 40U);
    out_.Copy("queue.keep_qos0", global.Find("queue_qos0_messages"));
  }

  const MosquittoSection& section_;
  const MosquittoOption& connection_;
  std::size_t index_;
  std::vector<Assignment>& assignments_;
  AssignmentWriter out_;
  MosquittoReport& report_;
};

}  // namespace

void TranslateMosquittoBridges(const MosquittoFile& file, const MosquittoHost& host,
                               std::vector<Assignment>& assignments, MosquittoReport& report) {
  for (std::size_t i = 0; i < file.bridges.size(); ++i) {
    BridgeTranslator(file.bridges[i], i, assignments, report).Run(file, host.name);
  }
}

}  // namespace tern::config
