#include "broker/mqtt/property_reader.h"

#include "broker/mqtt/packets.h"
#include "broker/mqtt/topic.h"

namespace tern::mqtt {
namespace {

enum class Kind : std::uint8_t {
  kUnknown,
  kByte,
  kTwoBytes,
  kFourBytes,
  kVarint,
  kText,
  kBinary,
  kPair
};

struct Form {
  Kind kind = Kind::kUnknown;
  std::uint32_t min = 0;
  std::uint32_t max = 0xFFFF'FFFF;
  Reason reason = Reason::kProtocolError;  // when out of range
  const char* rule = nullptr;
};

constexpr std::size_t kFormCount = 43;

struct FormTable {
  Form forms[kFormCount];

  constexpr Form& operator[](Property property) { return forms[static_cast<unsigned>(property)]; }
};

constexpr FormTable MakeForms() {
  FormTable t{};
  constexpr Reason kProtocol = Reason::kProtocolError;
  const auto flag = [](const char* rule) { return Form{Kind::kByte, 0, 1, kProtocol, rule}; };

  t[Property::kMessageExpiryInterval].kind = Kind::kFourBytes;
  t[Property::kContentType].kind = Kind::kText;
  t[Property::kResponseTopic].kind = Kind::kText;
  t[Property::kCorrelationData].kind = Kind::kBinary;
  t[Property::kSessionExpiryInterval].kind = Kind::kFourBytes;
  t[Property::kAssignedClientIdentifier].kind = Kind::kText;
  t[Property::kServerKeepAlive].kind = Kind::kTwoBytes;
  t[Property::kAuthenticationMethod].kind = Kind::kText;
  t[Property::kAuthenticationData].kind = Kind::kBinary;
  t[Property::kWillDelayInterval].kind = Kind::kFourBytes;
  t[Property::kResponseInformation].kind = Kind::kText;
  t[Property::kServerReference].kind = Kind::kText;
  t[Property::kReasonString].kind = Kind::kText;
  t[Property::kTopicAliasMaximum].kind = Kind::kTwoBytes;
  t[Property::kUserProperty].kind = Kind::kPair;

  t[Property::kPayloadFormatIndicator] =
      flag("the payload format indicator must be 0 or 1 (section 3.3.2.3.2)");
  t[Property::kRequestProblemInformation] =
      flag("request problem information must be 0 or 1 (section 3.1.2.11.7)");
  t[Property::kRequestResponseInformation] =
      flag("request response information must be 0 or 1 (section 3.1.2.11.6)");
  t[Property::kMaximumQos] = flag("maximum QoS must be 0 or 1 (section 3.2.2.3.4)");
  t[Property::kRetainAvailable] = flag("retain available must be 0 or 1 (section 3.2.2.3.5)");
  t[Property::kWildcardSubscriptionAvailable] =
      flag("wildcard subscription available must be 0 or 1 (section 3.2.2.3.11)");
  t[Property::kSubscriptionIdentifierAvailable] =
      flag("subscription identifiers available must be 0 or 1 (section 3.2.2.3.12)");
  t[Property::kSharedSubscriptionAvailable] =
      flag("shared subscription available must be 0 or 1 (section 3.2.2.3.13)");

  t[Property::kSubscriptionIdentifier] = {Kind::kVarint, 1, kMaxRemainingLength, kProtocol,
                                          "a subscription identifier must not be 0 (section "
                                          "3.8.2.1.2)"};
  t[Property::kReceiveMaximum] = {Kind::kTwoBytes, 1, 0xFFFF, kProtocol,
                                  "receive maximum must not be 0 (section 3.1.2.11.3)"};
  t[Property::kMaximumPacketSize] = {Kind::kFourBytes, 1, 0xFFFF'FFFF, kProtocol,
                                     "maximum packet size must not be 0 (section 3.1.2.11.4)"};
  t[Property::kTopicAlias] = {Kind::kTwoBytes, 1, 0xFFFF, Reason::kTopicAliasInvalid,
                              "a topic alias must not be 0 [MQTT-3.3.2-8]"};
  return t;
}

constexpr FormTable kForms = MakeForms();

// Where the property that starts at `at` ends. For validated bytes.
const std::uint8_t* EndOfProperty(const std::uint8_t* at) noexcept {
  const Kind kind = kForms.forms[*at++].kind;
  switch (kind) {
    case Kind::kUnknown:  // not in validated bytes
    case Kind::kByte:
      return at + 1;
    case Kind::kTwoBytes:
      return at + 2;
    case Kind::kFourBytes:
      return at + 4;
    case Kind::kVarint:
      while (*at >= 0x80) ++at;
      return at + 1;
    case Kind::kText:
    case Kind::kBinary:
      return at + 2 + LoadU16(at);
    case Kind::kPair:
      at += 2 + LoadU16(at);
      return at + 2 + LoadU16(at);
  }
  return at;
}

const std::uint8_t* FindProperty(const std::uint8_t* at, Property wanted) noexcept {
  while (*at != static_cast<std::uint8_t>(wanted)) at = EndOfProperty(at);
  return at + 1;
}

// A string of validated bytes; moves `at` past it.
std::string_view TakeText(const std::uint8_t*& at) noexcept {
  const std::size_t size = LoadU16(at);
  const std::string_view text(reinterpret_cast<const char*>(at + 2), size);
  at += 2 + size;
  return text;
}

}  // namespace

void ReadProperty(Reader& in, RawProperty* out) noexcept {
  out->at = in.at();
  // An identifier is a Variable Byte Integer, but all that exist have one byte.
  const std::uint8_t id = in.Byte();
  const Form form = id < kFormCount ? kForms.forms[id] : Form{};
  out->id = static_cast<Property>(id);
  switch (form.kind) {
    case Kind::kUnknown:
      in.Fail(Reason::kMalformedPacket, "unknown property identifier [section 2.2.2.2]");
      return;
    case Kind::kByte:
      out->number = in.Byte();
      break;
    case Kind::kTwoBytes:
      out->number = in.U16();
      break;
    case Kind::kFourBytes:
      out->number = in.U32();
      break;
    case Kind::kVarint:
      out->number = in.Varint();
      break;
    case Kind::kText:
      out->text = in.String();
      return;
    case Kind::kBinary:
      out->bytes = in.Binary();
      return;
    case Kind::kPair:
      out->text = in.String();
      out->value = in.String();
      return;
  }
  if (out->number < form.min || out->number > form.max) in.Fail(form.reason, form.rule);
}

void FailProperty(Reader& in, bool allowed) noexcept {
  if (allowed) {
    in.Fail(Reason::kProtocolError, "a property must not be included twice (section 2.2.2.2)");
  } else {
    in.Fail(Reason::kMalformedPacket,
            "a property must be valid for the packet it is in (section 2.2.2.2)");
  }
}

bool TakeMessageProperty(const RawProperty& property, MessageProperties* out,
                         Malformed* error) noexcept {
  switch (property.id) {
    case Property::kPayloadFormatIndicator:
      out->payload_format = static_cast<std::uint8_t>(property.number);
      return true;
    case Property::kMessageExpiryInterval:
      out->message_expiry_s = property.number;
      return true;
    case Property::kContentType:
      out->content_type = property.text;
      return true;
    case Property::kResponseTopic:
      if (!ValidTopicName(property.text)) {
        *error = {Reason::kProtocolError,
                  "a response topic must be a topic name without wildcards [MQTT-3.3.2-14] "
                  "[MQTT-4.7.3-1]"};
      }
      out->response_topic = property.text;
      return true;
    case Property::kCorrelationData:
      out->correlation_data = property.bytes;
      return true;
    default:
      return false;
  }
}

const std::uint8_t* ReadPackedUserProperty(const std::uint8_t* at, UserProperty* item) noexcept {
  at = FindProperty(at, Property::kUserProperty);
  item->key = TakeText(at);
  item->value = TakeText(at);
  return at;
}

const std::uint8_t* ReadPackedSubscriptionId(const std::uint8_t* at, std::uint32_t* item) noexcept {
  at = FindProperty(at, Property::kSubscriptionIdentifier);
  std::uint32_t value = 0;
  for (unsigned shift = 0;; shift += 7) {
    value |= static_cast<std::uint32_t>(*at & 0x7F) << shift;
    if (*at++ < 0x80) break;
  }
  *item = value;
  return at;
}

const std::uint8_t* ReadPackedSubscription(const std::uint8_t* at, Subscription* item) noexcept {
  item->filter = TakeText(at);
  const unsigned options = *at++;
  item->qos = static_cast<QoS>(options & 0x03);
  item->no_local = (options & 0x04) != 0;
  item->retain_as_published = (options & 0x08) != 0;
  item->retain_handling = static_cast<std::uint8_t>(options >> 4 & 0x03);
  return at;
}

const std::uint8_t* ReadPackedFilter(const std::uint8_t* at, std::string_view* item) noexcept {
  *item = TakeText(at);
  return at;
}

}  // namespace tern::mqtt
