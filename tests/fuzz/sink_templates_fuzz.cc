// A template, a line break and a payload. They make one row of COPY, or none.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "broker/mqtt/utf8.h"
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

  sink::Templates templates;
  if (templates.Add(text) || templates.Render(item)) return 0;
  if (const sink::Value value = templates.values()[0]; value.kind == sink::Value::Kind::kJson) {
    sink::JsonPicker picker;
    picker.Add("/0");
    Expect(!picker.Parse("[" + std::string(value.text) + "]") && picker.Get(0).text == value.text,
           "a part of the payload is JSON that reads back the same");
  }

  sink::PostgresqlRows rows;
  rows.Configure({{"bytea", text}, {"json", text}, {"text", text}});
  rows.columns()[0].type = sink::PostgresqlRows::Type::kBytea;
  rows.columns()[1].type = sink::PostgresqlRows::Type::kJson;
  const bool is_refused = rows.Add(item).has_value();
  std::string separators = rows.data();
  std::erase_if(separators, [](char each) { return each != '\t' && each != '\n' && each != '\r'; });
  Expect(separators == (is_refused ? "" : "\t\t\n"), "a value adds no column or row");
  Expect(tern::mqtt::ValidUtf8String(rows.DescribeFirstRow()), "a row is UTF-8 without NUL");
  return 0;
}
