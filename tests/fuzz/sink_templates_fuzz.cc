// A template, a line break and a payload. They make one row of COPY and one point, or none.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>

#include "broker/mqtt/utf8.h"
#include "broker/sink/influxdb_lines.h"
#include "broker/sink/postgresql_rows.h"
#include "tests/fuzz/expect.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace sink = tern::sink;
  using tern::fuzz::Expect;
  const std::uint8_t* const line_end = std::find(data, data + size, '\n');
  const std::string text(data, line_end);
  sink::Item item;
  item.message.topic = "a/\t\\/c";
  item.message.payload = {line_end, data + size};

  sink::JsonWalker walker;
  sink::JsonVisitor nobody;
  const std::string payload(line_end, data + size);
  const std::optional<sink::Refusal> refusal = walker.Walk(payload, nobody);
  const bool is_plain = !payload.contains('\0') && !payload.starts_with('\xEF');
  Expect(!is_plain || !nlohmann::json::accept(payload) || walker.was_strict() ||
             (refusal && !refusal->lacks_value),
         "what another parser accepts is JSON");
  Expect(refusal || (!walker.Walk(walker.MakeStrict(), nobody) && walker.was_strict()),
         "rewritten JSON is strict");

  const char* const types[] = {"float", "integer", "boolean", "text", "unix_s", "unix_us"};
  tern::config::SinkInfluxdb influxdb;
  influxdb.measurement = "m";
  influxdb.fields = {{"*", "{payload}"}, {"v", text}};
  influxdb.types = {{"v", types[size % std::size(types)]}};
  sink::InfluxdbLines lines;
  sink::Item plain = item;
  plain.message.topic = "t";
  if (std::string line; !lines.Configure(influxdb) && !lines.Append(line, plain)) {
    bool is_quoted = false;
    for (std::size_t i = 0; i + 1 < line.size(); i += line[i] == '\\' ? 2 : 1) {
      is_quoted = is_quoted != (line[i] == '"');
      Expect(is_quoted || line[i] != '\n', "a key or value adds no point");
    }
    Expect(!is_quoted, "each string is closed");
  }

  sink::Templates templates;
  if (templates.Add(text) || templates.Render(item)) return 0;
  if (const sink::Value value = templates.values()[0]; value.kind == sink::Value::Kind::kJson) {
    sink::JsonPicker picker;
    picker.Add("/0");
    Expect(!picker.Parse("[" + std::string(value.text) + "]") && picker.Get(0).text == value.text,
           "a part of the payload is JSON that reads back the same");
  }

  sink::PostgresqlRows rows;
  tern::config::SinkPostgresql postgresql;
  postgresql.columns = {{"bytea", text}, {"json", text}, {"text", text}};
  rows.Configure(postgresql);
  rows.columns()[0].type = sink::PostgresqlRows::Type::kBytea;
  rows.columns()[1].type = sink::PostgresqlRows::Type::kJson;
  const bool is_refused = rows.Add(item).has_value();
  std::string separators = rows.data();
  std::erase_if(separators, [](char each) { return each != '\t' && each != '\n' && each != '\r'; });
  Expect(separators == (is_refused ? "" : "\t\t\n"), "a value adds no column or row");
  Expect(tern::mqtt::ValidUtf8String(rows.DescribeFirstRow()), "a row is UTF-8 without NUL");
  return 0;
}
