#include "broker/sink/influxdb_lines.h"

#include <gtest/gtest.h>

#include "storage/base/fields.h"

namespace tern::sink {
namespace {

class SinkInfluxdbLines : public ::testing::Test {
 protected:
  SinkInfluxdbLines() {
    settings.measurement = "m";
    settings.fields = {{"*", "{payload}"}};
  }

  // The line after its tags; "!" and a refusal; or "-" and one that lacks a value.
  std::string Format(std::string_view payload) {
    InfluxdbLines lines;
    if (const auto problem = lines.Configure(settings)) return *problem;
    Item item{.time_us = 7};
    item.message.topic = "t";
    item.message.payload = AsBytes(payload);
    std::string line;
    const std::optional<Refusal> refusal = lines.Append(line, item);
    if (refusal) return (refusal->lacks_value ? "-" : "!") + refusal->reason;
    return line.substr(std::string_view("m,topic=t ").size());
  }

  config::SinkInfluxdb settings;
};

TEST_F(SinkInfluxdbLines, AStarTakesEveryKey) {
  settings.types = {{"a_n", "integer"}, {"power", "boolean"}, {"level", "float"}};
  settings.fields.emplace_back("own", "{qos}");
  EXPECT_EQ(Format(R"({"a": {"n": 2, "l": [1, {"x": "y"}], "e": {}}, "power": "ON", "level": "high",
                      "own": 5, "no": null, "t": nan, "b": 1, "b": false})"),
            "own=0,a_l_0=1,a_l_1_x=\"y\",a_n=2i,b=false,power=true 7000\n");
}

TEST_F(SinkInfluxdbLines, KeysStayData) {
  EXPECT_EQ(Format(R"({"a=1,b c": 1, "time": 2, "_field": 3, "topic": 4})"),
            "field__field=3,a\\=1\\,b\\ c=1,field_time=2,field_topic=4 7000\n");
  for (const char* payload : {R"({"a\nm": 1})", R"({"a\\": 1})", R"({"": 1})", R"({"\"": 1})"}) {
    EXPECT_TRUE(Format(payload).starts_with("!the name of a field")) << payload;
  }
  settings.tags = {{"z", "{payload/z}"}};
  settings.fields = {{"*", "{payload/all}"}};
  EXPECT_EQ(Format(R"({"z": "\u0000", "all": {"k\u0000": 1}})"), "z=\uFFFD k\uFFFD=1 7000\n");
}

TEST_F(SinkInfluxdbLines, AMessageHasALimitedNumberOfFields) {
  std::string list = R"({"a": [0)";
  for (int i = 1; i < 256; ++i) list += ",0";
  EXPECT_TRUE(Format(list + "]}").starts_with("a_0=0,"));
  EXPECT_EQ(Format(list + ",0]}"), "!the message has more than 256 fields");
  EXPECT_EQ(Format(R"({"a": {")" + std::string(255, 'k') + R"(": 1}})"),
            "!the name of a field exceeds 256 bytes");
}

TEST_F(SinkInfluxdbLines, WordsAndMissingReadingsLackAValue) {
  for (const char* payload : {"online", "21.5", "[1]", "{}", R"({"t": NaN})"}) {
    EXPECT_TRUE(Format(payload).starts_with('-')) << payload;
  }
  settings.fields = {{"v", "{payload}"}};
  for (const char* payload : {"nan", "NaN\n", "-inf", ""}) {
    EXPECT_EQ(Format(payload), "-no field has a value");
  }
  EXPECT_EQ(Format("ON"), "v=\"ON\" 7000\n");
}

TEST_F(SinkInfluxdbLines, APointCanHaveTheTimeOfItsDevice) {
  settings.fields = {{"v", "{qos}"}};
  settings.time = "{payload/t?}";
  EXPECT_EQ(Format(R"({"t": "1970-01-01T01:00:01.5+01:00"})"), "v=0 1500000000\n");
  EXPECT_EQ(Format(R"({"t": "1970-01-01T00:00:02"})"), "v=0 2000000000\n");
  EXPECT_EQ(Format("{}"), "v=0 7000\n");
  for (const char* payload : {R"({"t": 3})", R"({"t": "2300-01-01T00:00:00Z"})"}) {
    EXPECT_TRUE(Format(payload).starts_with("-the time")) << payload;
  }
  settings.types = {{"time", "unix_ms"}};
  EXPECT_EQ(Format(R"({"t": 3})"), "v=0 3000000\n");
}

TEST_F(SinkInfluxdbLines, ProblemsNameTheKey) {
  settings.fields = {{"v", "{payload}"}};
  for (const auto& type :
       config::SinkMapping{{"v", "double"}, {"w", "float"}, {"time", "unix_s"}, {"*", "float"}}) {
    settings.types = {type};
    EXPECT_TRUE(Format("1").starts_with("types." + type.first + ": ")) << type.first;
  }
  settings.tags = {{"room", "{1}"}};
  settings.types = {{"room", "text"}};
  settings.time = "ts";
  settings.fields = {{"*", "{topic}"}};
  EXPECT_TRUE(Format("1").starts_with("fields.*: "));
  settings.fields = {{"*", "{payload}"}};
  EXPECT_TRUE(Format("1").starts_with("types.room: "));
  settings.types.clear();
  EXPECT_TRUE(Format("1").starts_with("time: "));
}

}  // namespace
}  // namespace tern::sink
