#include "broker/config/field.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <type_traits>

#include "broker/config/bridge_address.h"
#include "broker/config/quantity.h"
#include "broker/config/yaml_text.h"
#include "broker/net/network.h"
#include "storage/base/text_file.h"

namespace tern::config {
namespace {

struct Suffix {
  std::string_view text;
  std::uint64_t factor;
};

// Largest first, so that formatting finds the largest exact one.
constexpr Suffix kByteSuffixes[] = {
    {"TiB", 1ULL << 40U}, {"GiB", 1ULL << 30U}, {"MiB", 1ULL << 20U}, {"KiB", 1ULL << 10U}};

// In milliseconds.
constexpr Suffix kTimeSuffixes[] = {
    {"d", 86'400'000ULL}, {"h", 3'600'000ULL}, {"m", 60'000ULL}, {"s", 1'000ULL}, {"ms", 1ULL}};

template <typename Enum>
struct Word {
  std::string_view text;
  Enum value;
};

constexpr std::array kListenerTypes{Word<ListenerType>{"mqtt", ListenerType::kMqtt},
                                    Word<ListenerType>{"mqtts", ListenerType::kMqtts},
                                    Word<ListenerType>{"ws", ListenerType::kWs},
                                    Word<ListenerType>{"wss", ListenerType::kWss}};
constexpr std::array kTlsVersions{Word<TlsVersion>{"1.2", TlsVersion::k12},
                                  Word<TlsVersion>{"1.3", TlsVersion::k13}};
constexpr std::array kTlsUserNames{Word<TlsUserName>{"none", TlsUserName::kNone},
                                   Word<TlsUserName>{"cn", TlsUserName::kCommonName},
                                   Word<TlsUserName>{"san_dns", TlsUserName::kDnsName},
                                   Word<TlsUserName>{"san_email", TlsUserName::kEmail},
                                   Word<TlsUserName>{"san_uri", TlsUserName::kUri},
                                   Word<TlsUserName>{"subject", TlsUserName::kSubject}};
constexpr std::array kTlsTenants{Word<TlsTenant>{"none", TlsTenant::kNone},
                                 Word<TlsTenant>{"o", TlsTenant::kOrganization},
                                 Word<TlsTenant>{"ou", TlsTenant::kOrganizationalUnit}};
constexpr std::array kAllowAnonymous{Word<AllowAnonymous>{"inherit", AllowAnonymous::kInherit},
                                     Word<AllowAnonymous>{"false", AllowAnonymous::kFalse},
                                     Word<AllowAnonymous>{"true", AllowAnonymous::kTrue}};
constexpr std::array kDenied{Word<Denied>{"drop", Denied::kDrop},
                             Word<Denied>{"close", Denied::kClose}};
constexpr std::array kQueueFulls{Word<QueueFull>{"reject_newest", QueueFull::kRejectNewest},
                                 Word<QueueFull>{"drop_oldest", QueueFull::kDropOldest}};
constexpr std::array kSharedStrategies{
    Word<SharedStrategy>{"round_robin", SharedStrategy::kRoundRobin},
    Word<SharedStrategy>{"random", SharedStrategy::kRandom},
    Word<SharedStrategy>{"sticky", SharedStrategy::kSticky},
    Word<SharedStrategy>{"hash_client", SharedStrategy::kHashClient},
    Word<SharedStrategy>{"hash_topic", SharedStrategy::kHashTopic},
    Word<SharedStrategy>{"local_first", SharedStrategy::kLocalFirst}};
constexpr std::array kLevels{
    Word<log::Level>{"trace", log::Level::kTrace},  Word<log::Level>{"debug", log::Level::kDebug},
    Word<log::Level>{"info", log::Level::kInfo},    Word<log::Level>{"warn", log::Level::kWarn},
    Word<log::Level>{"warning", log::Level::kWarn}, Word<log::Level>{"error", log::Level::kError},
    Word<log::Level>{"off", log::Level::kOff}};
constexpr std::array kFormats{Word<log::Format>{"text", log::Format::kText},
                              Word<log::Format>{"json", log::Format::kJson}};
// Of several words for one value, the first is shown.
constexpr std::array kBridgeVersions{Word<BridgeVersion>{"auto", BridgeVersion::kAuto},
                                     Word<BridgeVersion>{"3.1.1", BridgeVersion::k311},
                                     Word<BridgeVersion>{"5.0", BridgeVersion::k5},
                                     Word<BridgeVersion>{"5", BridgeVersion::k5},
                                     Word<BridgeVersion>{"mqttv311", BridgeVersion::k311},
                                     Word<BridgeVersion>{"mqttv50", BridgeVersion::k5}};
constexpr std::array kBridgeDirections{Word<BridgeDirection>{"out", BridgeDirection::kOut},
                                       Word<BridgeDirection>{"in", BridgeDirection::kIn},
                                       Word<BridgeDirection>{"both", BridgeDirection::kBoth}};
constexpr std::array kNodeRoles{Word<NodeRole>{"server", NodeRole::kServer},
                                Word<NodeRole>{"arbiter", NodeRole::kArbiter}};
constexpr std::array kHookOnFailures{Word<HookOnFailure>{"refuse", HookOnFailure::kRefuse},
                                     Word<HookOnFailure>{"pass", HookOnFailure::kPass}};
constexpr std::array kWhenFulls{
    Word<streams::WhenFull>{"drop_oldest", streams::WhenFull::kDropOldest},
    Word<streams::WhenFull>{"refuse", streams::WhenFull::kRefuse}};
constexpr std::array kQueueStarts{
    Word<streams::QueueStart>{"earliest", streams::QueueStart::kEarliest},
    Word<streams::QueueStart>{"latest", streams::QueueStart::kLatest}};
constexpr std::array kQueueOrders{Word<streams::QueueOrder>{"none", streams::QueueOrder::kNone},
                                  Word<streams::QueueOrder>{"topic", streams::QueueOrder::kTopic}};
constexpr std::array kSinkHttpFormats{Word<SinkHttpFormat>{"ndjson", SinkHttpFormat::kNdjson},
                                      Word<SinkHttpFormat>{"raw", SinkHttpFormat::kRaw}};
constexpr std::array kSinkIfMissings{Word<SinkIfMissing>{"dead_letter", SinkIfMissing::kDeadLetter},
                                     Word<SinkIfMissing>{"skip", SinkIfMissing::kSkip}};

constexpr const auto& Words(const ListenerType*) {
  return kListenerTypes;
}
constexpr const auto& Words(const TlsVersion*) {
  return kTlsVersions;
}
constexpr const auto& Words(const TlsUserName*) {
  return kTlsUserNames;
}
constexpr const auto& Words(const TlsTenant*) {
  return kTlsTenants;
}
constexpr const auto& Words(const AllowAnonymous*) {
  return kAllowAnonymous;
}
constexpr const auto& Words(const Denied*) {
  return kDenied;
}
constexpr const auto& Words(const QueueFull*) {
  return kQueueFulls;
}
constexpr const auto& Words(const SharedStrategy*) {
  return kSharedStrategies;
}
constexpr const auto& Words(const log::Level*) {
  return kLevels;
}
constexpr const auto& Words(const log::Format*) {
  return kFormats;
}
constexpr const auto& Words(const BridgeVersion*) {
  return kBridgeVersions;
}
constexpr const auto& Words(const BridgeDirection*) {
  return kBridgeDirections;
}
constexpr const auto& Words(const NodeRole*) {
  return kNodeRoles;
}
constexpr const auto& Words(const HookOnFailure*) {
  return kHookOnFailures;
}
constexpr const auto& Words(const streams::WhenFull*) {
  return kWhenFulls;
}
constexpr const auto& Words(const streams::QueueStart*) {
  return kQueueStarts;
}
constexpr const auto& Words(const streams::QueueOrder*) {
  return kQueueOrders;
}
constexpr const auto& Words(const SinkHttpFormat*) {
  return kSinkHttpFormats;
}
constexpr const auto& Words(const SinkIfMissing*) {
  return kSinkIfMissings;
}

template <typename T>
constexpr bool kIsDuration =
    std::is_same_v<T, std::chrono::milliseconds> || std::is_same_v<T, std::chrono::seconds>;
template <typename T>
constexpr bool kIsNumber = std::is_integral_v<T> && !std::is_same_v<T, bool>;

std::string FormatBytes(std::uint64_t bytes) {
  for (const Suffix& suffix : kByteSuffixes) {
    if (bytes != 0 && bytes % suffix.factor == 0) {
      return std::to_string(bytes / suffix.factor).append(suffix.text);
    }
  }
  return std::to_string(bytes);
}

std::string FormatMilliseconds(std::uint64_t milliseconds) {
  if (milliseconds == 0) return "0";
  for (const Suffix& suffix : kTimeSuffixes) {
    if (milliseconds % suffix.factor == 0) {
      return std::to_string(milliseconds / suffix.factor).append(suffix.text);
    }
  }
  return "";  // not reached: the last factor is 1
}

// Milliseconds in one unit of the duration type.
template <typename Duration>
constexpr std::uint64_t kMillisecondsPerUnit =
    std::is_same_v<Duration, std::chrono::seconds> ? 1000 : 1;

template <typename T>
std::optional<std::uint64_t> ParseNumber(std::string_view text, Form form, const T*) {
  if constexpr (kIsDuration<T>) {
    const auto milliseconds = ParseDurationMs(text);
    if (!milliseconds || *milliseconds % kMillisecondsPerUnit<T> != 0) return std::nullopt;
    return *milliseconds / kMillisecondsPerUnit<T>;
  } else {
    return form == Form::kBytes ? ParseSize(text) : ParseCount(text);
  }
}

// The end of the error message for a size or duration that is malformed, not merely out of range.
template <typename T>
std::string SuggestForms(std::string_view text, Form form, const T*) {
  if (form == Form::kBytes && !ParseSize(text)) return std::string("; ").append(kSizeForms);
  if (!kIsDuration<T>) return "";
  const auto milliseconds = ParseDurationMs(text);
  if (!milliseconds) return std::string("; ").append(kDurationForms);
  return *milliseconds % kMillisecondsPerUnit<T> != 0 ? ", in whole seconds" : "";
}

template <typename T>
std::string FormatNumber(std::uint64_t value, Form form, const T*) {
  if constexpr (kIsDuration<T>) {
    return FormatMilliseconds(value * kMillisecondsPerUnit<T>);
  } else {
    return form == Form::kBytes ? FormatBytes(value) : std::to_string(value);
  }
}

template <typename T>
std::uint64_t ToNumber(const T& value) {
  if constexpr (kIsDuration<T>) {
    return static_cast<std::uint64_t>(value.count());
  } else {
    return value;
  }
}

bool IsName(std::string_view text) {
  return text.size() <= 64 && IsHostName(text);
}

// Nobody but owner and group may be given anything that is not read and write.
bool IsMode(std::string_view text) {
  return text.size() >= 3 && text.size() <= 4 &&
         std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '7'; });
}

// "unix:/run/ternmq.sock"; the kernel takes at most 107 bytes.
std::optional<HostPort> ParseUnixPath(std::string_view text) {
  constexpr std::string_view kUnix = "unix:";
  constexpr std::size_t kPathBytesMax = 107;
  text.remove_prefix(kUnix.size());
  if (text.empty() || text.size() > kPathBytesMax || text.find('\0') != std::string_view::npos) {
    return std::nullopt;
  }
  return HostPort{std::string(kUnix).append(text), 0};
}

std::optional<HostPort> ParseHostPort(std::string_view text, bool bind) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  HostPort result;
  const std::string_view port = text.substr(colon + 1);
  const char* end = port.data() + port.size();
  const auto [rest, error] = std::from_chars(port.data(), end, result.port);
  if (error != std::errc{} || rest != end) return std::nullopt;
  std::string_view host = text.substr(0, colon);
  const bool bracketed = host.size() > 2 && host.front() == '[' && host.back() == ']';
  if (bracketed) host = host.substr(1, host.size() - 2);
  result.host = host;
  if (result.host == "localhost" && bind) result.host = "127.0.0.1";
  const bool has_colon = host.find(':') != std::string_view::npos;
  if (has_colon != bracketed) return std::nullopt;  // an IPv6 address is written in brackets
  if (bind || bracketed) {
    if (!IsNumericAddress(result.host)) return std::nullopt;
  } else if (!IsHostName(host) || result.port == 0) {
    return std::nullopt;
  }
  return result;
}

std::string JoinWords(const auto& words) {
  std::string text;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (i > 0) text += i + 1 == words.size() ? " or " : ", ";
    text += words[i].text;
  }
  return text;
}

// Each overload of Parse() writes *out and returns true, or returns false and leaves it.
bool Parse(std::string_view text, Form, Range, bool* out) {
  const auto matches = [text](std::string_view word) { return EqualsIgnoringCase(text, word); };
  const bool is_true = matches("true") || matches("yes") || matches("on");
  if (!is_true && !matches("false") && !matches("no") && !matches("off")) return false;
  *out = is_true;
  return true;
}

bool Parse(std::string_view text, Form form, Range range, AllowAnonymous* out) {
  if (EqualsIgnoringCase(text, "inherit")) {
    *out = AllowAnonymous::kInherit;
    return true;
  }
  bool allow = false;
  if (!Parse(text, form, range, &allow)) return false;
  *out = allow ? AllowAnonymous::kTrue : AllowAnonymous::kFalse;
  return true;
}

bool Parse(std::string_view text, Form form, Range, std::string* out) {
  if (form == Form::kName && !IsName(text)) return false;
  if (form == Form::kLabel && !text.empty() && !IsName(text)) return false;
  if (form == Form::kUrlPath && !text.empty() && !text.starts_with('/')) return false;
  if (form == Form::kMode && !IsMode(text)) return false;
  if (text.find('\0') != std::string_view::npos) return false;
  *out = text;
  return true;
}

bool Parse(std::string_view text, Form form, Range, HostPort* out) {
  if ((EqualsIgnoringCase(text, "off") && form == Form::kBindOrOff) ||
      (text.empty() && form == Form::kPlain)) {
    *out = {};
    return true;
  }
  const bool bind = form == Form::kBind || form == Form::kBindOrOff;
  const bool is_unix = form == Form::kBind && text.starts_with("unix:");
  std::string address(text);
  if (form == Form::kBindOrOff && text.find(':') == std::string_view::npos) {
    address.insert(0, "127.0.0.1:");
  }
  // A listener's "1883" or ":1883" is that port on all addresses.
  if (form == Form::kBind && text.find(':', 1) == std::string_view::npos) {
    address.insert(0, text.starts_with(':') ? "0.0.0.0" : "0.0.0.0:");
  }
  const bool both_families = bind && text.starts_with("*:");
  if (both_families) address.replace(0, 1, "0.0.0.0");
  const std::optional<HostPort> parsed =
      is_unix ? ParseUnixPath(text) : ParseHostPort(address, bind);
  if (parsed) *out = *parsed;
  if (parsed && both_families) out->host = "*";
  return parsed.has_value();
}

// One entry of a list: appended.
bool Parse(std::string_view text, Form, Range, std::vector<HostPort>* out) {
  const std::optional<HostPort> parsed = ParseHostPort(text, false);
  if (parsed) out->push_back(*parsed);
  return parsed.has_value();
}

bool Parse(std::string_view text, Form form, Range, std::vector<std::string>* out) {
  if (text.empty() || text.find('\0') != std::string_view::npos) return false;
  if (form == Form::kNetwork && !net::Network::Parse(text)) return false;
  out->emplace_back(text);
  return true;
}

// Each entry of a mapping is a key of its own.
bool Parse(std::string_view, Form, Range, SinkMapping*) {
  return false;
}

bool Parse(std::string_view text, Form, Range range, Sync* out) {
  constexpr std::string_view kInterval = "interval:";
  if (EqualsIgnoringCase(text, "always")) {
    *out = {};
    return true;
  }
  if (!EqualsIgnoringCase(text.substr(0, kInterval.size()), kInterval)) return false;
  const auto value = ParseNumber(text.substr(kInterval.size()), Form::kPlain, &out->interval);
  if (!value || *value < range.min || *value > range.max) return false;
  out->interval = std::chrono::milliseconds(*value);
  return true;
}

template <typename T>
bool Parse(std::string_view text, Form form, Range range, T* out) {
  if constexpr (kIsNumber<T> || kIsDuration<T>) {
    const bool never = form == Form::kOrNever && EqualsIgnoringCase(text, "never");
    std::optional<std::uint64_t> value = never ? range.max : ParseNumber(text, form, out);
    if (range.is_quota) value = ParseQuota(text, form == Form::kBytes, range.is_rate);
    if (!value || *value < range.min || *value > range.max) return false;
    if constexpr (kIsNumber<T>) {
      if (*value > std::numeric_limits<T>::max()) return false;
    }
    *out = static_cast<T>(*value);
    if constexpr (std::is_same_v<T, std::chrono::milliseconds>) {
      if (never) *out = T::max();
    }
    return true;
  } else {
    const auto& words = Words(out);
    const auto word = std::find_if(words.begin(), words.end(),
                                   [&](const auto& w) { return EqualsIgnoringCase(w.text, text); });
    if (word == words.end()) return false;
    *out = word->value;
    return true;
  }
}

std::string Format(Form, const bool* value) {
  return *value ? "true" : "false";
}
std::string Format(Form, const std::string* value) {
  return *value;
}
std::string Format(Form form, const HostPort* value) {
  if (value->empty()) return form == Form::kBindOrOff ? "off" : "";
  return FormatHostPort(*value);
}
std::string Format(Form, const std::vector<HostPort>* value) {
  std::string text;
  for (const HostPort& address : *value) {
    if (!text.empty()) text += ',';
    text += FormatHostPort(address);
  }
  return text;
}
std::string Format(Form, const std::vector<std::string>* value) {
  std::string text;
  for (const std::string& item : *value) {
    if (!text.empty()) text += ',';
    text += item;
  }
  return text;
}
std::string Format(Form, const std::vector<BridgeAddress>* value) {
  std::string text;
  for (const BridgeAddress& address : *value) {
    if (!text.empty()) text += ',';
    text += address.url;
  }
  return text;
}
std::string Format(Form, const SinkMapping* value) {
  std::string text = "{";
  for (const auto& [name, content] : *value) {
    if (text.size() > 1) text += ", ";
    text += YamlString(name) + ": " + YamlString(content);
  }
  return text + '}';
}
std::string Format(Form form, const Sync* value) {
  if (value->always()) return "always";
  return "interval:" + FormatNumber(ToNumber(value->interval), form, &value->interval);
}
template <typename T>
std::string Format(Form form, const T* value) {
  if constexpr (kIsDuration<T>) {
    if (*value == T::max()) return "never";
  }
  if constexpr (kIsNumber<T> || kIsDuration<T>) {
    return FormatNumber(ToNumber(*value), form, value);
  } else {
    for (const auto& word : Words(value)) {
      if (word.value == *value) return std::string(word.text);
    }
    return "";
  }
}

std::string Describe(Form, Range, const bool*) {
  return "true or false";
}
std::string Describe(Form form, Range, const std::string*) {
  switch (form) {
    case Form::kName:
    case Form::kLabel:
      return "up to 64 letters, digits, '.', '_' and '-'";
    case Form::kUrl:
      return "a URL";
    case Form::kTemplate:
      return R"(a template in quotes, for example "{topic}")";
    case Form::kUrlPath:
      return "a path that begins with '/'";
    case Form::kPath:
      return "a path";
    case Form::kService:
      return "HOST:PORT or unix:PATH";
    case Form::kMode:
      return "octal permissions, for example \"0660\"";
    default:
      return "a string";
  }
}
std::string Describe(Form form, Range, const std::vector<std::string>*) {
  switch (form) {
    case Form::kPath:
      return "a path or a list of paths";
    case Form::kNetwork:
      return "networks such as 10.0.0.0/8, addresses, or unix";
    default:
      return "a string or a list of strings";
  }
}
std::string Describe(Form form, Range, const HostPort*) {
  switch (form) {
    case Form::kBind:
      return "ADDRESS:PORT, for example 127.0.0.1:1883 or [::]:1883, or unix:/path";
    case Form::kBindOrOff:
      return "ADDRESS:PORT, for example 127.0.0.1:8080 or [::1]:8080, or off";
    default:
      return "HOST:PORT, for example tern-0.tern:7883";
  }
}
std::string Describe(Form, Range, const std::vector<HostPort>*) {
  return "a list of HOST:PORT";
}
std::string Describe(Form, Range, const std::vector<BridgeAddress>*) {
  return "a URL or a list of URLs, for example mqtts://broker.example.org:8883";
}
std::string Describe(Form form, Range, const SinkMapping*) {
  if (form != Form::kTemplate) return "names with types, for example {celsius: float}";
  return R"(names with templates, for example {device: "{2}"})";
}
std::string Describe(Form form, Range range, const Sync* value) {
  return "always or interval:T with T from " + FormatNumber(range.min, form, &value->interval) +
         " to " + FormatNumber(range.max, form, &value->interval);
}
template <typename T>
std::string Describe(Form form, Range range, const T* value) {
  if constexpr (kIsNumber<T> || kIsDuration<T>) {
    std::uint64_t max = range.max;
    if constexpr (kIsNumber<T>) max = std::min<std::uint64_t>(max, std::numeric_limits<T>::max());
    std::string_view what = "a number";
    if (form == Form::kBytes) what = "a size";
    if (kIsDuration<T>) what = "a duration";
    return std::string(what) + " from " + FormatNumber(range.min, form, value) + " to " +
           FormatNumber(max, form, value) + (form == Form::kOrNever ? ", or never" : "") +
           (range.is_quota ? ", or unlimited" : "");
  } else {
    return JoinWords(Words(value));
  }
}

}  // namespace

std::optional<std::string> ParseValue(std::string_view text, Form form, Range range,
                                      const Field& field) {
  const auto parse = [&]<typename T>(T* out) -> std::optional<std::string> {
    // Blanks are data in paths and free text. Elsewhere they are left over from "a, b" or from the
    // line ending of a variable's value.
    const bool verbatim = form == Form::kPath || form == Form::kSecret || form == Form::kTemplate ||
                          text.starts_with("unix:") ||
                          (std::is_same_v<T, std::string> && form == Form::kPlain);
    if (!verbatim) text = Trim(text);
    if constexpr (std::is_same_v<T, std::vector<BridgeAddress>>) {
      BridgeAddress address;
      std::optional<std::string> problem = ParseBridgeAddress(text, address);
      if (!problem) out->push_back(std::move(address));
      return problem;
    } else {
      if (Parse(text, form, range, out)) return std::nullopt;
      return "expected " + DescribeValues(form, range, field) + SuggestForms(text, form, out);
    }
  };
  return std::visit(parse, field);
}

std::string FormatValue(Form form, const Field& field) {
  return std::visit([&](const auto* value) { return Format(form, value); }, field);
}

std::string DescribeValues(Form form, Range range, const Field& field) {
  return std::visit([&](const auto* value) { return Describe(form, range, value); }, field);
}

bool IsList(const Field& field) {
  return std::holds_alternative<std::vector<HostPort>*>(field) ||
         std::holds_alternative<std::vector<BridgeAddress>*>(field) ||
         std::holds_alternative<std::vector<std::string>*>(field);
}

bool IsNumericAddress(const std::string& host) {
  std::array<unsigned char, sizeof(in6_addr)> address{};
  return inet_pton(AF_INET, host.c_str(), address.data()) == 1 ||
         inet_pton(AF_INET6, host.c_str(), address.data()) == 1;
}

bool IsHostName(std::string_view host) {
  return !host.empty() && host.size() <= 253 && std::ranges::all_of(host, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '.' || c == '_';
  });
}

std::string FormatHostPort(const HostPort& address) {
  if (address.is_unix()) return address.host;
  const bool bracketed = address.host.find(':') != std::string::npos;
  return (bracketed ? '[' + address.host + ']' : address.host) + ':' + std::to_string(address.port);
}

}  // namespace tern::config
