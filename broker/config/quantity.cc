#include "broker/config/quantity.h"

#include <algorithm>
#include <charconv>
#include <span>

#include "storage/base/text_file.h"

namespace tern::config {
namespace {

// digits * 10^exponent
struct Decimal {
  std::uint64_t digits = 0;
  int exponent = 0;
};

// One unit is factor * 10^exponent bytes or milliseconds.
struct Unit {
  std::string_view names;  // separated by blanks; matched in any letter case
  std::uint64_t factor;
  int exponent = 0;
};

constexpr Unit kSizeUnits[] = {{"B", 1},
                               {"k kB", 1, 3},
                               {"M MB", 1, 6},
                               {"G GB", 1, 9},
                               {"T TB", 1, 12},
                               {"P PB", 1, 15},
                               {"Ki KiB", 1ULL << 10U},
                               {"Mi MiB", 1ULL << 20U},
                               {"Gi GiB", 1ULL << 30U},
                               {"Ti TiB", 1ULL << 40U},
                               {"Pi PiB", 1ULL << 50U}};

constexpr std::uint64_t kMillisecondsPerDay = 86'400'000;
constexpr Unit kDurationUnits[] = {{"ns", 1, -6},
                                   {"us \u00B5s \u03BCs", 1, -3},
                                   {"ms", 1},
                                   {"s sec secs second seconds", 1'000},
                                   {"m min mins minute minutes", 60'000},
                                   {"h hr hrs hour hours", 3'600'000},
                                   {"d day days", kMillisecondsPerDay},
                                   {"w week weeks", 7 * kMillisecondsPerDay},
                                   {"f", 14 * kMillisecondsPerDay},  // VerneMQ's fortnight
                                   {"y year years", 365 * kMillisecondsPerDay}};

const Unit* FindUnit(std::span<const Unit> units, std::string_view name) {
  for (const Unit& unit : units) {
    for (std::string_view names = unit.names; !names.empty();) {
      if (EqualsIgnoringCase(TakeWord(names), name)) return &unit;
    }
  }
  return nullptr;
}

// Removes "12", "1.5" or ".5" from the front of `text`.
std::optional<Decimal> TakeDecimal(std::string_view& text) {
  constexpr std::size_t kCharactersMax = 64;
  const std::string_view number = text.substr(0, text.find_first_not_of("0123456789."));
  if (number.empty() || number.size() > kCharactersMax || number.ends_with('.')) return {};
  Decimal decimal;
  bool in_fraction = false;
  for (const char c : number) {
    if (c == '.') {
      if (in_fraction) return {};
      in_fraction = true;
      continue;
    }
    if (__builtin_mul_overflow(decimal.digits, 10U, &decimal.digits) ||
        __builtin_add_overflow(decimal.digits, c - '0', &decimal.digits)) {
      return {};
    }
    if (in_fraction) --decimal.exponent;
  }
  text.remove_prefix(number.size());
  return decimal;
}

enum class Remainder : std::uint8_t { kReject, kRoundUp };

std::optional<std::uint64_t> ScaleDecimal(Decimal decimal, const Unit& unit, Remainder remainder) {
  std::uint64_t value = 0;
  if (__builtin_mul_overflow(decimal.digits, unit.factor, &value)) return {};
  int exponent = decimal.exponent + unit.exponent;
  for (; exponent > 0; --exponent) {
    if (__builtin_mul_overflow(value, 10U, &value)) return {};
  }
  for (; exponent < 0; ++exponent) {
    const bool exact = value % 10 == 0;
    if (!exact && remainder == Remainder::kReject) return {};
    value = value / 10 + (exact ? 0 : 1);
  }
  return value;
}

}  // namespace

std::optional<std::uint64_t> ParseCount(std::string_view text) {
  text = Trim(text);
  std::optional<Decimal> decimal = TakeDecimal(text);
  if (!decimal) return {};
  if (text.empty()) {
    // "1.000" is a thousand in much of the world.
    if (decimal->exponent != 0) return {};
    return decimal->digits;
  }
  if (!text.starts_with('e') && !text.starts_with('E')) return {};
  text.remove_prefix(text.substr(1).starts_with('+') ? 2 : 1);
  std::uint8_t exponent = 0;
  const char* end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, exponent);
  if (error != std::errc{} || rest != end) return {};
  return ScaleDecimal(*decimal, {"", 1, exponent}, Remainder::kReject);
}

std::optional<std::uint64_t> ParseSize(std::string_view text) {
  if (const auto bytes = ParseCount(text)) return bytes;
  text = Trim(text);
  const std::optional<Decimal> decimal = TakeDecimal(text);
  const std::string_view name = Trim(text);
  // Docker and the JVM read these as powers of 1024, and Kubernetes reads "m" as a thousandth.
  if (!decimal || name == "m" || name == "g" || name == "t" || name == "p") return {};
  const Unit* unit = FindUnit(kSizeUnits, name);
  if (unit == nullptr || (EqualsIgnoringCase(name, "B") && decimal->exponent != 0)) return {};
  return ScaleDecimal(*decimal, *unit, Remainder::kRoundUp);
}

std::optional<std::uint64_t> ParseQuota(std::string_view text, bool is_size, bool is_rate) {
  text = Trim(text);
  if (EqualsIgnoringCase(text, "unlimited")) return 0;
  if (is_rate && text.ends_with("/s")) text.remove_suffix(2);
  const auto is_digit = [text](std::size_t i) {
    return i < text.size() && text[i] >= '0' && text[i] <= '9';
  };
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '_' || i == 0 || !is_digit(i - 1) || !is_digit(i + 1)) plain += text[i];
  }
  return is_size ? ParseSize(plain) : ParseCount(plain);
}

std::string FormatRoundedSize(std::uint64_t bytes) {
  constexpr const char* kNames[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  std::size_t power = 0;
  std::uint64_t unit = 1;
  for (; bytes / unit >= 1024; unit *= 1024) ++power;
  const std::uint64_t tenths = bytes / unit * 10 + (bytes % unit * 10 + unit / 2) / unit;
  return std::to_string(tenths / 10) + (tenths % 10 == 0 ? "" : "." + std::to_string(tenths % 10)) +
         kNames[power];
}

std::optional<std::uint64_t> ParseDurationMs(std::string_view text) {
  if (const auto seconds = ParseCount(text)) {
    return ScaleDecimal({*seconds}, {"", 1'000}, Remainder::kReject);
  }
  text = Trim(text);
  std::uint64_t total = 0;
  do {
    const std::optional<Decimal> decimal = TakeDecimal(text);
    const std::size_t end = std::min(text.find_first_of("0123456789."), text.size());
    const std::string_view name = Trim(text.substr(0, end));
    text.remove_prefix(end);
    const Unit* unit = FindUnit(kDurationUnits, name);
    // "M" is a month in systemd and nginx.
    if (!decimal || unit == nullptr || name == "M") return {};
    const auto term = ScaleDecimal(*decimal, *unit, Remainder::kReject);
    if (!term || __builtin_add_overflow(total, *term, &total)) return {};
  } while (!text.empty());
  return total;
}

}  // namespace tern::config
