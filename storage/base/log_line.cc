#include "storage/base/log_line.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <format>
#include <iterator>
#include <type_traits>

namespace tern::log {
namespace {

constexpr std::string_view kNames[] = {"trace", "debug", "info", "warn", "error", "off"};
constexpr std::string_view kTextNames[] = {"TRACE", "DEBUG", "INFO ", "WARN ", "ERROR", "OFF  "};

// One character of UTF-8 at the start of a text.
struct Character {
  std::size_t bytes = 1;
  std::uint32_t code = 0;
  bool valid = false;
};

bool IsContinuation(char c) {
  return (static_cast<unsigned char>(c) & 0xC0U) == 0x80U;
}

Character FirstCharacter(std::string_view text) {
  const auto lead = static_cast<unsigned char>(text.front());
  if (lead < 0x80) return {1, lead, true};
  std::size_t bytes = 0;
  if ((lead & 0xE0U) == 0xC0U) bytes = 2;
  if ((lead & 0xF0U) == 0xE0U) bytes = 3;
  if ((lead & 0xF8U) == 0xF0U) bytes = 4;
  if (bytes == 0 || text.size() < bytes) return {1, lead, false};
  std::uint32_t code = lead & (0xFFU >> (bytes + 1));
  for (std::size_t i = 1; i < bytes; ++i) {
    if (!IsContinuation(text[i])) return {1, lead, false};
    code = (code << 6U) | (static_cast<unsigned char>(text[i]) & 0x3FU);
  }
  constexpr std::uint32_t kSmallest[] = {0, 0, 0x80, 0x800, 0x10000};
  const bool surrogate = code >= 0xD800 && code <= 0xDFFF;
  if (code < kSmallest[bytes] || code > 0x10FFFF || surrogate) return {1, lead, false};
  return {bytes, code, true};
}

// Characters that move the cursor, end the line or turn the direction of writing.
bool IsHarmful(std::uint32_t code) {
  return code < 0x20 || (code >= 0x7F && code <= 0x9F) || code == 0x2028 || code == 0x2029 ||
         (code >= 0x202A && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);
}

void AppendEscaped(std::string_view text, Format format, std::string& out) {
  const bool cut = text.size() > kValueBytesMax;
  if (cut) {
    std::size_t end = kValueBytesMax;
    while (end > kValueBytesMax - 4 && IsContinuation(text[end])) --end;
    text = text.substr(0, end);
  }
  while (!text.empty()) {
    const Character c = FirstCharacter(text);
    if (!c.valid) {
      if (format == Format::kJson) {
        out += "\\ufffd";
      } else {
        fmt::format_to(std::back_inserter(out), "\\x{:02x}", c.code);
      }
    } else if (c.code == '"' || c.code == '\\') {
      out += '\\';
      out += static_cast<char>(c.code);
    } else if (c.code == '\n') {
      out += "\\n";
    } else if (c.code == '\t') {
      out += "\\t";
    } else if (IsHarmful(c.code)) {
      fmt::format_to(std::back_inserter(out), "\\u{:04x}", c.code);
    } else {
      out += text.substr(0, c.bytes);
    }
    text.remove_prefix(c.bytes);
  }
  if (cut) out += "...";
}

// Text that stands alone in a line of key=value.
bool NeedsNoQuotes(std::string_view text) {
  constexpr std::string_view kAlso = "._:/@+%,#$*[]-";
  return !text.empty() && text.size() <= kValueBytesMax && std::ranges::all_of(text, [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           kAlso.find(c) != std::string_view::npos;
  });
}

void AppendQuoted(std::string_view text, Format format, std::string& out) {
  out += '"';
  AppendEscaped(text, format, out);
  out += '"';
}

void AppendValue(const Field::Value& value, Format format, std::string& out) {
  std::visit(
      [&](const auto& v) {
        using T = std::decay_t<decltype(v)>;
        if constexpr (std::is_same_v<T, std::string_view>) {
          if (format == Format::kText && NeedsNoQuotes(v)) {
            out += v;
          } else {
            AppendQuoted(v, format, out);
          }
        } else if constexpr (std::is_same_v<T, double>) {
          if (format == Format::kJson && !std::isfinite(v)) {
            out += "null";
          } else {
            fmt::format_to(std::back_inserter(out), "{}", v);
          }
        } else {
          fmt::format_to(std::back_inserter(out), "{}", v);
        }
      },
      value);
}

void AppendTime(std::chrono::system_clock::time_point time, std::string& out) {
  std::format_to(std::back_inserter(out), "{:%FT%T}Z",
                 std::chrono::floor<std::chrono::milliseconds>(time));
}

}  // namespace

void FormatLine(Format format, Level level, std::chrono::system_clock::time_point time,
                std::string_view sentence, std::span<const Field> fields, std::string& out) {
  if (format == Format::kText) {
    AppendTime(time, out);
    out += ' ';
    out += kTextNames[static_cast<std::size_t>(level)];
    out += ' ';
    AppendEscaped(sentence, format, out);
    for (const Field& field : fields) {
      out += ' ';
      out += field.key();
      out += '=';
      AppendValue(field.value(), format, out);
    }
    return;
  }
  out += "{\"time\":\"";
  AppendTime(time, out);
  out += "\",\"level\":\"";
  out += kNames[static_cast<std::size_t>(level)];
  out += "\",\"message\":";
  AppendQuoted(sentence, format, out);
  for (const Field& field : fields) {
    out += ',';
    AppendQuoted(field.key(), format, out);
    out += ':';
    AppendValue(field.value(), format, out);
  }
  out += '}';
}

}  // namespace tern::log
