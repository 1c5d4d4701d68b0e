#include "broker/store/state/presence_event.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <string>

#include "broker/mqtt/utf8.h"
#include "broker/store/state/state_hash.h"

namespace tern::replica {
namespace {

constexpr char32_t kReplacementCharacter = 0xFFFD;

struct Utf8Character {
  std::string_view bytes;
  char32_t code;
  bool valid;
};

// Removes the first character from `text`, or one byte if that starts no valid character.
Utf8Character TakeUtf8Character(std::string_view& text) {
  const auto lead = static_cast<std::uint8_t>(text.front());
  const std::size_t size = lead < 0xC0 ? 1 : lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4;
  Utf8Character character{text.substr(0, size), lead, true};
  if (!mqtt::ValidUtf8(character.bytes)) {
    character = {text.substr(0, 1), kReplacementCharacter, false};
  } else if (size > 1) {
    character.code = lead & (0x7FU >> size);
    for (const char byte : character.bytes.substr(1)) {
      character.code = character.code << 6U | (static_cast<std::uint8_t>(byte) & 0x3FU);
    }
  }
  text.remove_prefix(character.bytes.size());
  return character;
}

bool IsControlCode(char32_t code) {
  return code < 0x20 || (code >= 0x7F && code <= 0x9F);
}

bool IsNoncharacter(char32_t code) {
  return (code >= 0xFDD0 && code <= 0xFDEF) || (code & 0xFFFEU) == 0xFFFEU;
}

void AppendHexDigits(std::uint64_t value, unsigned digits, std::string& out) {
  constexpr std::string_view kHexDigits = "0123456789ABCDEF";
  while (digits-- > 0) out += kHexDigits[(value >> (4 * digits)) & 0xFU];
}

// Cuts between two characters.
std::string_view TruncatePresenceText(std::string_view text) {
  if (text.size() <= kPresenceTextBytesMax) return text;
  std::size_t size = kPresenceTextBytesMax;
  while (size > 0 && (static_cast<std::uint8_t>(text[size]) & 0xC0U) == 0x80U) --size;
  return text.substr(0, size);
}

std::string MakePresenceTopic(std::string_view client_id) {
  std::string topic(session::kPresenceTopicPrefix);
  for (std::string_view rest = TruncatePresenceText(client_id); !rest.empty();) {
    const Utf8Character character = TakeUtf8Character(rest);
    // A subscriber may close its connection at a control code or a noncharacter (section 1.5.4).
    if (character.valid && !IsControlCode(character.code) && !IsNoncharacter(character.code) &&
        character.bytes.find_first_of("/+#%") == std::string_view::npos) {
      topic += character.bytes;
      continue;
    }
    for (const char byte : character.bytes) {
      topic += '%';
      AppendHexDigits(static_cast<std::uint8_t>(byte), 2, topic);
    }
  }
  if (client_id.size() > kPresenceTextBytesMax) {
    StateHash hash(StateHash::Queued::kIndexAlone);
    hash.Add(client_id);
    topic += "%~";  // in the topic of no shorter ID
    AppendHexDigits(hash.value(), 16, topic);
  }
  return topic;
}

// Appends to an object that has a member already.
void AppendJsonMember(std::string_view name, std::string_view value, std::string& out) {
  out.append(",\"").append(name).append("\":\"");
  for (std::string_view rest = TruncatePresenceText(value); !rest.empty();) {
    const Utf8Character character = TakeUtf8Character(rest);
    if (!character.valid || IsControlCode(character.code)) {
      out += "\\u";
      AppendHexDigits(character.code, 4, out);
      continue;
    }
    if (character.code == '"' || character.code == '\\') out += '\\';
    out += character.bytes;
  }
  out += '"';
}

// RFC 3339, in UTC.
std::string FormatWallTime(std::uint64_t time_ms) {
  constexpr std::uint64_t kMsPerDay = 86'400'000;
  const std::chrono::year_month_day date(
      std::chrono::sys_days(std::chrono::days(static_cast<int>(time_ms / kMsPerDay))));
  const auto ms = static_cast<unsigned>(time_ms % kMsPerDay);
  std::array<char, 64> text{};
  std::snprintf(text.data(), text.size(), "%04d-%02u-%02uT%02u:%02u:%02u.%03uZ",
                static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                static_cast<unsigned>(date.day()), ms / 3'600'000, ms / 60'000 % 60, ms / 1000 % 60,
                ms % 1000);
  return text.data();
}

}  // namespace

session::MessageRef MakePresenceMessage(const PresenceEvent& event) {
  tenancy::Split<std::string_view> client{{}, event.client_id};
  if (event.claim.has_tenant) client = tenancy::SplitName(event.client_id);
  std::string json = event.reason ? R"({"event":"disconnected")" : R"({"event":"connected")";
  AppendJsonMember("client_id", client.local, json);
  AppendJsonMember("user_name", event.user_name, json);
  AppendJsonMember("address", event.claim.address, json);
  if (event.reason) AppendJsonMember("reason", session::GetReasonName(*event.reason), json);
  AppendJsonMember("time", FormatWallTime(event.wall_time_ms), json);
  if (std::max(client.local.size(), event.user_name.size()) > kPresenceTextBytesMax) {
    json += R"(,"truncated":true)";
  }
  json += '}';

  const std::string topic = tenancy::QualifyTopic(client.tenant, MakePresenceTopic(client.local));
  mqtt::MessageView message;
  message.topic = topic;
  message.payload = AsBytes(json);
  message.qos = mqtt::QoS::k1;
  message.retain = event.claim.retain;
  if (event.reason) message.expiry_s = kDisconnectedExpiryS;
  return session::MessageRef(message);
}

void Write(FieldWriter& out, const session::PresenceClaim& claim) {
  out.Put(static_cast<std::uint8_t>((claim.retain ? 1U : 0U) | (claim.has_tenant ? 2U : 0U)));
  out.PutText(claim.address);
}

void Read(FieldReader& in, session::PresenceClaim& claim) {
  const auto flags = in.Get<std::uint8_t>();
  in.Demand(flags <= 3);
  claim.retain = (flags & 1U) != 0;
  claim.has_tenant = (flags & 2U) != 0;
  claim.address = in.GetText();
}

void Read(FieldReader& in, session::DisconnectReason& reason) {
  reason = static_cast<session::DisconnectReason>(in.Get<std::uint8_t>());
  in.Demand(reason <= session::kLastDisconnectReason);
}

}  // namespace tern::replica
