#include "broker/config/field.h"

#include <gtest/gtest.h>

namespace tern::config {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(ConfigField, SizesTakeBinaryAndDecimalSuffixesAndNoOther) {
  std::uint64_t size = 7;
  const Range all;
  const std::pair<const char*, std::uint64_t> good[] = {
      {"0", 0},
      {"1024", 1024},
      {"512B", 512},
      {"1KiB", 1024},
      {"1 MiB", 1 << 20},
      {"3GiB", 3ULL << 30U},
      {"2TiB", 2ULL << 40U},
      {"5kB", 5000},
      {"5MB", 5'000'000},
      {"2Gi", 2ULL << 30U},
      {"64KB", 64'000},
      {"64k", 64'000},
      {"1M", 1'000'000},
      {"1mib", 1 << 20},
      {"1.5MiB", 3 << 19},
      {"0.1Ki", 103},
      {"1.048576e+06", 1 << 20},
      {" 1 M\r\n", 1'000'000},
      {"18446744073709551615", 18446744073709551615ULL}};
  for (const auto& [text, value] : good) {
    EXPECT_FALSE(ParseValue(text, Form::kBytes, all, &size)) << text;
    EXPECT_EQ(size, value) << text;
  }
  size = 7;
  for (const char* text :
       {"", "MiB", "-1", "512m", "2g", "1.000", "1,5MB", "1.2.3MB", "1.5B", "1 000", "1.MB",
        "1MiBx", "0x10", "18446744073709551616", "16777216TiB", "1e20", "1e", "1e-1", "1.55e1"}) {
    EXPECT_TRUE(ParseValue(text, Form::kBytes, all, &size)) << text;
    EXPECT_EQ(size, 7U) << "a refused text changed the value: " << text;
  }
}

TEST(ConfigField, DurationsTakeUnitsAndAPlainNumberIsSeconds) {
  milliseconds time{0};
  const std::pair<const char*, milliseconds> good[] = {{"0", milliseconds(0)},
                                                       {"10ms", milliseconds(10)},
                                                       {"3s", seconds(3)},
                                                       {"2m", std::chrono::minutes(2)},
                                                       {"4h", std::chrono::hours(4)},
                                                       {"7d", std::chrono::hours(168)},
                                                       {"15", seconds(15)},
                                                       {"1w", std::chrono::hours(168)},
                                                       {"1h30m", std::chrono::minutes(90)},
                                                       {"1H 30min ", std::chrono::minutes(90)},
                                                       {"1h0m0s", std::chrono::hours(1)},
                                                       {"1.5s", milliseconds(1500)},
                                                       {".5h", std::chrono::minutes(30)},
                                                       {"2000us", milliseconds(2)},
                                                       {"10 minutes", std::chrono::minutes(10)},
                                                       {"1y", std::chrono::hours(8760)}};
  for (const auto& [text, value] : good) {
    EXPECT_FALSE(ParseValue(text, Form::kPlain, {}, &time)) << text;
    EXPECT_EQ(time, value) << text;
  }
  for (const char* text : {"", "s", "1M", "1 month", "1h30", "1.5", "1,5s", "1500us", "-1s", "1:30",
                           "never", "99999999999999999d"}) {
    EXPECT_TRUE(ParseValue(text, Form::kPlain, {}, &time)) << text;
  }
}

TEST(ConfigField, ADurationOfWholeSecondsRefusesParts) {
  seconds time{1};
  EXPECT_EQ(ParseValue("1500ms", Form::kPlain, {1, 60}, &time),
            "expected a duration from 1s to 1m, in whole seconds");
  EXPECT_EQ(time, seconds(1));
  EXPECT_FALSE(ParseValue("2000ms", Form::kPlain, {}, &time));
  EXPECT_EQ(time, seconds(2));
}

TEST(ConfigField, RangesIncludeTheirEndsAndAreNamedWhenLeft) {
  std::uint16_t number = 5;
  const Range range{1, 65'535};
  EXPECT_FALSE(ParseValue("1", Form::kPlain, range, &number));
  EXPECT_FALSE(ParseValue("65535", Form::kPlain, range, &number));
  EXPECT_EQ(ParseValue("0", Form::kPlain, range, &number), "expected a number from 1 to 65535");
  EXPECT_EQ(ParseValue("65536", Form::kPlain, range, &number), "expected a number from 1 to 65535");
  EXPECT_EQ(number, 65'535);
}

TEST(ConfigField, AValueThatDoesNotFitItsTypeIsOutOfRangeWithoutARange) {
  std::uint8_t number = 5;
  EXPECT_EQ(ParseValue("256", Form::kPlain, {}, &number), "expected a number from 0 to 255");
  EXPECT_EQ(number, 5);
}

TEST(ConfigField, BooleansAreWordsInAnyCase) {
  bool truth = false;
  AllowAnonymous allow = AllowAnonymous::kInherit;
  bool expected = true;
  for (const char* text : {"true", "False", "YES", "no", "On", "OFF"}) {
    EXPECT_FALSE(ParseValue(text, Form::kPlain, {}, &truth));
    EXPECT_FALSE(ParseValue(text, Form::kPlain, {}, &allow));
    EXPECT_EQ(truth, expected) << text;
    EXPECT_EQ(allow, expected ? AllowAnonymous::kTrue : AllowAnonymous::kFalse) << text;
    expected = !expected;
  }
  for (const char* text : {"y", "1", "Truee", ""}) {
    EXPECT_EQ(ParseValue(text, Form::kPlain, {}, &truth), "expected true or false") << text;
  }
}

TEST(ConfigField, AddressesToListenOnAreNumeric) {
  HostPort address;
  const std::pair<const char*, HostPort> good[] = {{"127.0.0.1:1883", {"127.0.0.1", 1883}},
                                                   {"0.0.0.0:0", {"0.0.0.0", 0}},
                                                   {"[::1]:8883", {"::1", 8883}},
                                                   {"localhost:1", {"127.0.0.1", 1}},
                                                   {"1883", {"0.0.0.0", 1883}},
                                                   {"*:1883", {"*", 1883}},
                                                   {":1884", {"0.0.0.0", 1884}}};
  for (const auto& [text, value] : good) {
    EXPECT_FALSE(ParseValue(text, Form::kBind, {}, &address)) << text;
    EXPECT_EQ(address, value) << text;
  }
  for (const char* text : {"", ":", "65536", "127.0.0.1", "127.0.0.1:", "127.0.0.1:65536",
                           "127.0.0.1:-1", "::1:1883", "[::1]", "[127.0.0.1:1883",
                           "example.org:1883", "127.0.0.1:18 83", "*:", "off", "256.0.0.1:1"}) {
    EXPECT_TRUE(ParseValue(text, Form::kBind, {}, &address)) << text;
  }
}

TEST(ConfigField, AddressesOfOtherNodesMayBeNames) {
  HostPort address;
  EXPECT_FALSE(ParseValue("tern-0.tern:7883", Form::kPlain, {}, &address));
  EXPECT_EQ(address, (HostPort{"tern-0.tern", 7883}));
  EXPECT_TRUE(ParseValue("tern-0:0", Form::kPlain, {}, &address));
  EXPECT_TRUE(ParseValue("tern 0:7883", Form::kPlain, {}, &address));
}

TEST(ConfigField, SyncIsAlwaysOrAnInterval) {
  Sync sync;
  EXPECT_FALSE(ParseValue("interval:10ms", Form::kPlain, {1, 60'000}, &sync));
  EXPECT_EQ(sync.interval, milliseconds(10));
  EXPECT_TRUE(ParseValue("interval:0", Form::kPlain, {1, 60'000}, &sync));
  EXPECT_TRUE(ParseValue("never", Form::kPlain, {1, 60'000}, &sync));
  EXPECT_FALSE(ParseValue("always", Form::kPlain, {1, 60'000}, &sync));
  EXPECT_TRUE(sync.always());
}

TEST(ConfigField, WhatIsFormattedIsReadBackAsTheSame) {
  std::uint64_t size = 0;
  for (const std::uint64_t value :
       {0ULL, 1ULL, 1023ULL, 1024ULL, 1048576ULL, 268435460ULL, 5000ULL}) {
    size = value;
    const std::string text = FormatValue(Form::kBytes, &size);
    size = 1;
    EXPECT_FALSE(ParseValue(text, Form::kBytes, {}, &size)) << text;
    EXPECT_EQ(size, value) << text;
  }
  milliseconds time;
  for (const int value : {0, 1, 999, 1000, 61'000, 3'600'000, 604'800'000}) {
    time = milliseconds(value);
    const std::string text = FormatValue(Form::kPlain, &time);
    time = milliseconds(1);
    EXPECT_FALSE(ParseValue(text, Form::kPlain, {}, &time)) << text;
    EXPECT_EQ(time, milliseconds(value)) << text;
  }
}

TEST(ConfigField, AnAmbiguousValueIsAnsweredWithTheAcceptedForms) {
  std::uint64_t size = 0;
  EXPECT_EQ(ParseValue("512m", Form::kBytes, {1, 1024}, &size),
            "expected a size from 1 to 1KiB; write bytes, or a number with kB, MB, GB, TB (powers "
            "of 1000) or KiB, MiB, GiB, TiB (powers of 1024)");
  seconds time{0};
  EXPECT_EQ(ParseValue("1M", Form::kPlain, {1, 60}, &time),
            "expected a duration from 1s to 1m; write seconds, or numbers with ms, s, m (minutes), "
            "h, d, w or y, for example 1h30m");
}

}  // namespace
}  // namespace tern::config
