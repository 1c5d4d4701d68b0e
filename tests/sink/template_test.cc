#include "broker/sink/template.h"

#include <gtest/gtest.h>

#include "broker/sink/postgresql_rows.h"

namespace tern::sink {
namespace {

class SinkTemplate : public ::testing::Test {
 protected:
  using Kind = Value::Kind;

  static std::span<const std::uint8_t> View(std::string_view text) {
    return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
  }

  static Item MakeItem(std::string_view payload) {
    static constexpr char kProperties[] = "\x26\0\1k\0\1x\x26\0\1k\0\1y";
    Item item{.client_id = "c1",
              .time_us = 1'709'251'198'000'042,
              .stream_id = "77",
              .partition = 3,
              .offset = 9};
    item.message.topic = "a//c";
    item.message.payload = View(payload);
    item.message.properties = View({kProperties, sizeof kProperties - 1});
    item.message.qos = mqtt::QoS::k2;
    return item;
  }

  static config::SinkPostgresql MakeSettings(config::SinkMapping columns) {
    config::SinkPostgresql settings;
    settings.columns = std::move(columns);
    return settings;
  }

  // Empty if there is none.
  static std::string FindProblem(std::string_view text, std::string_view payload = "{}") {
    Templates templates;
    if (auto problem = templates.Add(text)) return *problem;
    return templates.Render(MakeItem(payload)).value_or(Refusal()).reason;
  }
};

TEST_F(SinkTemplate, RendersEachPlaceholderWithItsKind) {
  constexpr std::string_view kPayload =
      R"({"n": 0.10000000000000000001, "big": 123456789012345678901,
      "a": [-1, {"b": "\"\u00e9\n", "c": [null, []]}, true], "~/": null, "d": {"x": 1}, "d": {}})";
  const struct {
    std::string_view text;
    Kind kind;
    std::string_view value;
  } cases[] = {
      {"", Kind::kText, ""},
      {"{topic}", Kind::kText, "a//c"},
      {"{2}", Kind::kText, ""},
      {"{4?}", Kind::kMissing, ""},
      {"{{{1}}}{4?}{qos}{3}", Kind::kText, "{a}2c"},
      {"{time}", Kind::kTime, "2024-02-29T23:59:58.000042Z"},
      {"{client_id}", Kind::kText, "c1"},
      {"{user?}", Kind::kMissing, ""},
      {"{qos}", Kind::kNumber, "2"},
      {"{retain}", Kind::kBool, "false"},
      {"{property/k}", Kind::kText, "x"},
      {"{id}", Kind::kText, "77:3:9"},
      {"{payload}", Kind::kBytes, kPayload},
      {"{payload}{2}", Kind::kBytes, kPayload},
      {"{payload/n}", Kind::kNumber, "0.10000000000000000001"},
      {"{payload/big}", Kind::kNumber, "123456789012345678901"},
      {"{payload/a}", Kind::kJson, R"([-1,{"b":"\"é\u000a","c":[null,[]]},true])"},
      {"{payload/a/1/b}", Kind::kText, "\"é\n"},
      {"{payload/a/1/c/1}", Kind::kJson, "[]"},
      {"{payload/a/2}", Kind::kBool, "true"},
      {"{payload/a/02?}", Kind::kMissing, ""},
      {"{payload/b?}", Kind::kMissing, ""},
      {"{payload/~0~1}", Kind::kNull, ""},
      {"{payload/d/x?}", Kind::kMissing, ""},
  };
  Templates templates;
  for (const auto& each : cases) ASSERT_FALSE(templates.Add(each.text)) << each.text;
  EXPECT_TRUE(templates.Render(MakeItem(R"({"b": "of an earlier item", "a": [[)")));
  ASSERT_FALSE(templates.Render(MakeItem(kPayload)));
  for (std::size_t i = 0; i < std::size(cases); ++i) {
    EXPECT_EQ(templates.values().at(i).kind, cases[i].kind) << cases[i].text;
    EXPECT_EQ(templates.values().at(i).text, cases[i].value) << cases[i].text;
  }
}

TEST_F(SinkTemplate, RejectsMalformedTemplates) {
  for (const char* text : {"{", "}", "a{topic", "{topic}}"}) {
    EXPECT_TRUE(FindProblem(text).starts_with("unmatched brace")) << text;
  }
  for (const std::string text : {"{}", "{?}", "{0}", "{-1}", "{1x}", "{65537}", "{Topic}",
                                 "{property/}", "{payload.a}", "{payload/~}", "{payload/~2}"}) {
    EXPECT_TRUE(FindProblem(text).starts_with("unknown placeholder " + text)) << text;
  }
}

TEST_F(SinkTemplate, NamesTheMissingValue) {
  for (const std::string text : {"{4}", "{user}", "{property/z}", "{payload/a}"}) {
    EXPECT_EQ(FindProblem("x" + text), text + " has no value");
  }
}

TEST_F(SinkTemplate, ParsesJsonOnlyOnDemandAndWithinLimits) {
  const auto nest = [](std::size_t levels) {
    return std::string(levels, '[') + std::string(levels, ']');
  };
  const std::string largest = "[1]" + std::string(JsonWalker::kBytesMax - 3, ' ');
  EXPECT_EQ(FindProblem("{payload/0}", nest(64)), "");
  EXPECT_EQ(FindProblem("{payload/0}", largest), "");
  const std::string payloads[] = {
      "",           "[1",   "[1]x",      "1,2",         "1] [2",      "[01]",          "[1.]",
      "[tru]",      "[1,]", "{\"a\" 1}", {"[1]\0x", 5}, "[\"\xff\"]", R"(["\ud800"])", nest(65),
      largest + ' '};
  for (const std::string& payload : payloads) {
    EXPECT_TRUE(FindProblem("{payload/0?}", payload).starts_with("the payload")) << payload.size();
    EXPECT_EQ(FindProblem("{payload}", payload), "");
  }
}

TEST_F(SinkTemplate, ARefusedRowLeavesTheBatchUnchanged) {
  PostgresqlRows rows;
  ASSERT_FALSE(rows.Configure(MakeSettings({{"a", "{1}"}, {"b", "{4?}"}, {"c", "{payload}"}})));
  rows.columns()[0].type = PostgresqlRows::Type::kBytea;
  EXPECT_FALSE(rows.Add(MakeItem("x\ty")));
  EXPECT_TRUE(rows.Add(MakeItem("\xff")));
  EXPECT_EQ(rows.data(), "\\\\x61\t\\N\tx\\ty\n");
  EXPECT_EQ(rows.DescribeFirstRow(), "a: \\x61\nb: NULL\nc: x\\ty\n");
}

TEST_F(SinkTemplate, ConvertsToTheNamedType) {
  using Type = ValueType;
  const struct {
    Type type;
    std::string_view payload;
    std::string_view value;  // "!": it has another type
  } cases[] = {
      {Type::kFloat, " +021.50\n", "21.5"},
      {Type::kFloat, "nan", ""},
      {Type::kFloat, "-Inf", ""},
      {Type::kFloat, "", ""},
      {Type::kFloat, "1e999", "!"},
      {Type::kFloat, "ON", "!"},
      {Type::kInteger, "21.0", "21"},
      {Type::kInteger, "-21.6", "-22"},
      {Type::kInteger, "9223372036854775807", "9223372036854775807"},
      {Type::kInteger, "9223372036854775808", "!"},
      {Type::kBoolean, "ON", "true"},
      {Type::kBoolean, "off", "false"},
      {Type::kBoolean, "2", "!"},
      {Type::kText, "nan", "nan"},
      {Type::kText, "\xff", "!"},
      {Type::kUnixS, "1798861234.5", "2027-01-02T03:40:34.500000Z"},
      {Type::kUnixMs, "1798861234001", "2027-01-02T03:40:34.001000Z"},
      {Type::kUnixUs, "1798861234000001", "2027-01-02T03:40:34.000001Z"},
      {Type::kUnixS, "1798861234001", "!"},
      {Type::kUnixS, "-1", "!"},
  };
  for (const auto& [type, payload, value] : cases) {
    Templates required;
    Templates optional;
    ASSERT_FALSE(required.Add("{payload}", type) || optional.Add("{payload?}", type));
    const std::optional<Refusal> refusal = required.Render(MakeItem(payload));
    EXPECT_EQ(refusal ? "!" : required.values()[0].text, value) << payload;
    EXPECT_TRUE(!refusal || refusal->lacks_value);
    ASSERT_FALSE(optional.Render(MakeItem(payload)));
    EXPECT_EQ(optional.values()[0].is_absent(), value.empty() || value == "!") << payload;
  }
}

TEST_F(SinkTemplate, AJsonColumnGetsWhatIsNotJsonAsAString) {
  for (const char* other : {"{qos}", "{payload/t?}"}) {
    for (const auto& [payload, field] : std::vector<std::pair<std::string, std::string>>{
             {"Online", R"("Online")"},
             {"", R"("")"},
             {"[nan, 1,-Infinity ]", "[null, 1,null ]"},
             {"nan", R"("nan")"},
             {"[123456789012345678901]", "[123456789012345678901]"},
             {"21.5", "21.5"}}) {
      PostgresqlRows rows;
      ASSERT_FALSE(rows.Configure(MakeSettings({{"a", "{payload}"}, {"b", other}})));
      rows.columns()[0].type = PostgresqlRows::Type::kJson;
      if (const auto refusal = rows.Add(MakeItem(payload))) {
        EXPECT_TRUE(other[1] == 'p' && refusal->lacks_value) << payload;
      } else {
        EXPECT_EQ(rows.data().substr(0, rows.data().find('\t')), field);
      }
    }
  }
}

TEST(SinkPostgresqlSettings, ProblemsNameTheKeyAndNoPassword) {
  using Settings = config::SinkPostgresql;
  Settings good;
  good.url = "postgresql://user@127.0.0.1:1/db?sslmode=verify-full";
  good.table = "schema.table";
  EXPECT_FALSE(CheckPostgresqlSettings(good));
  const auto expect_problem = [&](const std::string& key, auto field, const auto& value) {
    Settings bad = good;
    bad.*field = value;
    const std::string problem = CheckPostgresqlSettings(bad).value_or("");
    EXPECT_TRUE(problem.starts_with("postgresql." + key + ": ")) << key << ": " << problem;
    EXPECT_EQ(problem.find("sesame"), std::string::npos);
  };
  for (const char* url :
       {"postgresql://u:sesame@h/d", "postgresql://u:sesame/x@h/d", "postgresql://u:sesame%@h/d",
        "postgresql://h/d?password=sesame", "password=sesame", "mysql://sesame"}) {
    expect_problem("url", &Settings::url, url);
  }
  for (const char* url :
       {"postgresql://h:5432/d?user=me@example.org", "host=::1 user=me@example.org"}) {
    Settings other = good;
    other.url = url;
    EXPECT_EQ(CheckPostgresqlSettings(other), std::nullopt);
  }
  expect_problem("types.topic", &Settings::types, config::SinkMapping{{"topic", "string"}});
  expect_problem("types.other", &Settings::types, config::SinkMapping{{"other", "text"}});
  expect_problem("columns.time", &Settings::types, config::SinkMapping{{"time", "float"}});
  expect_problem("upsert", &Settings::upsert, std::vector<std::string>{"other"});
  for (const char* name : {"", "a.", ".a", "a.b.c", "{1}"}) {
    expect_problem("table", &Settings::table, name);
    expect_problem("offsets_table", &Settings::offsets_table, name);
  }
  expect_problem("password_file", &Settings::password_file, "/dev/null");
  expect_problem("columns.a", &Settings::columns, config::SinkMapping{{"a", "{x}"}});
}

TEST(SinkSettings, SkippingMustLeaveSomeMessagesAndCanApply) {
  config::Sink settings;
  settings.source.filter = "a/+/#";
  settings.http.url = "http://localhost/";
  for (const char* filter : {"#", "a/#", "+/+/#", "b/#", "a", "a/#/b"}) {
    settings.exclude = {"a/b", filter};
    EXPECT_TRUE(CheckTargetSettings(settings).value_or("").starts_with("exclude: ")) << filter;
  }
  settings.exclude = {"+/b/#", "a/+"};
  EXPECT_EQ(CheckTargetSettings(settings), std::nullopt);
  settings.if_missing = config::SinkIfMissing::kSkip;
  EXPECT_TRUE(CheckTargetSettings(settings).value_or("").starts_with("if_missing: "));
}

TEST_F(SinkTemplate, OnlyATenantsSinkRendersLocalNames) {
  const auto render = [](const char* tenant, const char* topic, const char* client_id) {
    config::Sink settings;
    settings.source.tenant = tenant;
    Item item{.client_id = client_id, .user = "u"};
    item.message.topic = topic;
    Templates templates;
    EXPECT_EQ(templates.Add("{tenant},{topic},{1},{client_id},{user?}"), std::nullopt);
    const auto problem = templates.Render(LocalizeItem(settings, item));
    return problem ? problem->reason : std::string(templates.values()[0].text);
  };
  EXPECT_EQ(render("a", "$tenant/a/x/y", "$tenant/a/c"), "a,x/y,x,c,u");
  EXPECT_EQ(render("a", "$tenant/a$/$x", "back-end"), "a,$x,$x,,");
  EXPECT_EQ(render("", "$tenant/a$/$x", "$tenant/a/c"), "a,$tenant/a$/$x,$tenant,$tenant/a/c,u");
  EXPECT_EQ(render("", "x", "c"), "{tenant} has no value");
}

}  // namespace
}  // namespace tern::sink
