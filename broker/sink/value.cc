#include "broker/sink/value.h"

#include <chrono>

namespace tern::sink {

void AppendRfc3339(std::string& out, std::uint64_t time_us) {
  char text[sizeof "2027-01-01T12:00:00.000001Z" - 1];
  char* field = text;
  const auto put = [&](std::uint64_t number, int digits, char separator) {
    for (int i = digits - 1; i >= 0; --i, number /= 10)
      field[i] = static_cast<char>('0' + number % 10);
    field[digits] = separator;
    field += digits + 1;
  };
  const std::uint64_t seconds = time_us / 1'000'000;
  const std::chrono::year_month_day date{
      std::chrono::sys_days(std::chrono::days(seconds / 86'400))};
  put(static_cast<int>(date.year()), 4, '-');
  put(static_cast<unsigned>(date.month()), 2, '-');
  put(static_cast<unsigned>(date.day()), 2, 'T');
  put(seconds / 3600 % 24, 2, ':');
  put(seconds / 60 % 60, 2, ':');
  put(seconds % 60, 2, '.');
  put(time_us % 1'000'000, 6, 'Z');
  out.append(text, sizeof text);
}

void AppendJsonString(std::string& out, std::string_view text) {
  out += '"';
  std::size_t copied = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    if (byte >= 0x20 && byte != '"' && byte != '\\') continue;
    out.append(text, copied, i - copied) += '\\';
    copied = i;
    if (byte >= 0x20) continue;
    out.append(byte < 0x10 ? "u000" : "u001") += "0123456789abcdef"[byte % 16];
    ++copied;
  }
  out.append(text, copied) += '"';
}

std::string_view ReplaceNul(const Value& value, std::string& buffer) {
  if (value.kind != Value::Kind::kText || !value.text.contains('\0')) return value.text;
  buffer.clear();
  for (const char& each : value.text)
    buffer += each == '\0' ? "\uFFFD" : std::string_view(&each, 1);
  return buffer;
}

}  // namespace tern::sink
