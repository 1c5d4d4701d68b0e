#include "tools/ternctl/stream_output.h"

#include <cmath>
#include <sstream>
#include <utility>
#include <vector>

#include "tools/ternctl/admin_commands.h"
#include "tools/ternctl/plural.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

std::string FormatStreamCell(const Json& value) {
  if (value.is_number_float()) return std::to_string(std::llround(value.get<double>()));
  if (!value.is_array()) return Shown(value);
  std::string text;
  for (const Json& item : value) text += (text.empty() ? "" : ", ") + Shown(item);
  return text;
}

// The definition, then the figures, without nesting. Unless there is a `state`, the flags become
// one.
Json FlattenStreamInfo(const Json& info) {
  Json flat = Json::object();
  const Json definition = info.value("definition", Json::object());
  for (const auto& [key, value] : definition.items()) {
    if (!value.is_object()) flat[key] = FormatStreamCell(value);
  }
  for (const auto& [key, value] : definition.items()) {
    if (!value.is_object()) continue;
    for (const auto& inner : value.items()) flat[key + "." + inner.key()] = Shown(inner.value());
  }
  Json state = Json::array();
  for (const auto& [key, value] : info.items()) {
    if (value.is_boolean() && !info.contains("state")) {
      if (value.get<bool>()) state.push_back(key);
    } else if (value.is_primitive()) {
      flat[key] = FormatStreamCell(value);
    }
  }
  if (!info.contains("state")) flat["state"] = state.empty() ? "ok" : FormatStreamCell(state);
  return flat;
}

std::string FormatStreamRows(const Json& rows, const std::vector<Column>& columns) {
  std::vector<std::string> cells;
  cells.reserve(columns.size());
  for (const Column& column : columns) cells.emplace_back(column.title);
  TextTable table(cells);
  for (const Json& row : rows) {
    const Json flat = FlattenStreamInfo(row);
    for (std::size_t i = 0; i < cells.size(); ++i) cells[i] = flat.value(columns[i].field, "-");
    table.Add(cells);
  }
  return table.Take();
}

std::string FormatStreamSection(const Json& rows, const std::vector<Column>& columns) {
  return rows.empty() ? "" : "\n" + FormatStreamRows(rows, columns);
}

std::string FormatDurableReaders(const Json& readers) {
  Json rows = readers.value("worst", Json::array());
  for (Json& row : rows) row["state"] = row.value("connected", false) ? "connected" : "offline";
  std::string text = FormatStreamSection(rows, {{"READER", "client_id"},
                                                {"STATE", "state"},
                                                {"LAG", "lag_messages"},
                                                {"LOST", "lost"},
                                                {"SUBSCRIPTION", "subscription"}});
  if (const auto count = readers.value("count", std::size_t{0}); count > rows.size()) {
    text += "these are the worst " + std::to_string(rows.size()) + " of " +
            FormatCount(count, "durable reader") + "\n";
  }
  if (readers.value("partial", false)) {
    text += "the durable readers are incomplete: a shard did not respond, or there are too many\n";
  }
  return text;
}

}  // namespace

Answer CheckStreamResponse(const Json& response) {
  Json rows = Json::array({response});
  for (const char* const list : {"streams", "queues", "sinks"}) rows = response.value(list, rows);
  for (const Json& info : rows) {
    if (info.value("partial", false))
      return Failure("the figures are incomplete: a shard's leader did not respond");
  }
  if (const std::string remaining = response.value("remaining", "0"); remaining != "0") {
    return Failure("dead letters that were not handled yet: " + remaining +
                   (response.value("full", false)
                        ? "; the stream is full, so repeat the command when its backlog is smaller"
                        : "; repeat the command"));
  }
  if (const std::string error = response.value("target_error", ""); !error.empty()) {
    return Failure("node " + Shown(response.at("node")) +
                   " cannot write to the target: " + Printable(error));
  }
  if (const std::string error = response.value("record_error", ""); !error.empty()) {
    return Failure("the message would be a dead letter: " + Printable(error));
  }
  Answer answer;
  for (const Json& warning : response.value("warnings", Json::array())) {
    answer.problem += "ternctl: warning: " + Printable(Shown(warning)) + "\n";
  }
  return answer;
}

std::string FormatStreamList(const Json& response) {
  return FormatStreamRows(response.at("streams"), {{"NAME", "name"},
                                                   {"KIND", "kind"},
                                                   {"STATE", "state"},
                                                   {"PARTITIONS", "partitions"},
                                                   {"MESSAGES", "messages"},
                                                   {"BYTES", "bytes"},
                                                   {"MAX_BYTES", "max_bytes"},
                                                   {"MAX_AGE", "max_age"},
                                                   {"OLDEST", "oldest"},
                                                   {"FILTERS", "filters"}});
}

std::string FormatStreamDetails(const Json& stream) {
  std::string text = ShowObject(FlattenStreamInfo(stream), Output::kTable);
  text += FormatStreamSection(stream.at("partitions"), {{"PARTITION", "partition"},
                                                        {"SHARD", "shard"},
                                                        {"STATE", "state"},
                                                        {"MESSAGES", "messages"},
                                                        {"BYTES", "bytes"},
                                                        {"NEXT_OFFSET", "next_offset"},
                                                        {"OLDEST", "oldest"}});
  text += FormatStreamSection(stream.at("consumers"), {{"CONSUMER", "name"},
                                                       {"LAG", "lag_messages"},
                                                       {"LAG_S", "lag_s"},
                                                       {"LOST", "lost"},
                                                       {"KIND", "kind"}});
  return text + FormatDurableReaders(stream.value("readers", Json::object()));
}

std::string FormatQueueList(const Json& response) {
  return FormatStreamRows(response.at("queues"), {{"NAME", "name"},
                                                  {"STATE", "state"},
                                                  {"MEMBERS", "member_count"},
                                                  {"LAG", "lag_messages"},
                                                  {"LAG_S", "lag_s"},
                                                  {"IN_FLIGHT", "in_flight"},
                                                  {"RETRYING", "retrying"},
                                                  {"DEAD_LETTERS", "dead_letters"},
                                                  {"LOST", "lost"},
                                                  {"FILTER", "filter"}});
}

std::string FormatQueueDetails(const Json& queue) {
  std::string text = ShowObject(FlattenStreamInfo(queue), Output::kTable);
  text += FormatStreamSection(queue.at("partitions"), {{"PARTITION", "partition"},
                                                       {"SHARD", "shard"},
                                                       {"STATE", "state"},
                                                       {"LAG", "lag_messages"},
                                                       {"LAG_S", "lag_s"}});
  return text + FormatStreamSection(queue.at("members"),
                                    {{"MEMBER", "client_id"}, {"IN_FLIGHT", "in_flight"}});
}

std::string FormatRetry(const Json& response) {
  const std::uint64_t expired = std::stoull(response.value("expired", "0"));
  return "retried " + FormatCount(std::stoull(response.value("retried", "0")), "dead letter") +
         (expired == 0 ? "" : "; left out " + FormatCount(expired, "expired message")) + "\n";
}

std::string FormatSinkList(const Json& response) {
  Json sinks = response.at("sinks");
  for (Json& sink : sinks) {
    // The error stays after a recovery, so it needs its time.
    if (!sink.contains("last_error_time")) continue;
    sink["last_error"] =
        sink.value("last_error", "") + " (at " + Shown(sink["last_error_time"]) + ")";
  }
  return FormatStreamRows(sinks, {{"NAME", "name"},
                                  {"TARGET", "target"},
                                  {"STREAM", "stream"},
                                  {"STATE", "state"},
                                  {"WRITTEN", "written"},
                                  {"LAG", "lag_messages"},
                                  {"LAG_S", "lag_s"},
                                  {"DEAD_LETTERS", "dead_letters"},
                                  {"LOST", "lost"},
                                  {"LAST_ERROR", "last_error"}});
}

std::string FormatSinkDetails(const Json& sink) {
  return ShowObject(FlattenStreamInfo(sink), Output::kTable) +
         FormatStreamSection(sink.at("partitions"), {{"PARTITION", "partition"},
                                                     {"SHARD", "shard"},
                                                     {"NODE", "node"},
                                                     {"STATE", "state"},
                                                     {"STUCK", "stuck"},
                                                     {"LAG", "lag_messages"},
                                                     {"LAG_S", "lag_s"},
                                                     {"LAST_ERROR", "last_error"}});
}

std::string FormatSinkTest(const Json& response) {
  std::string text;
  if (response.value("target_error", "").empty()) {
    text = "node " + Shown(response.at("node")) + " has reached the " +
           Shown(response.at("target")) + " target; nothing was written\n";
  }
  for (const Json& note : response.at("notes")) text += "note: " + Printable(Shown(note)) + "\n";
  if (const std::string statement = response.value("create_table", ""); !statement.empty()) {
    text += "-- The table is missing. This statement creates one for such messages:\n" +
            Printable(statement) + "\n";
  }
  std::istringstream record(response.value("record", ""));
  for (std::string line; std::getline(record, line);) text += "  " + Printable(line) + "\n";
  return text;
}

std::string FormatSinkSkip(const Json& response) {
  std::string text;
  for (const Json& partition : response.at("partitions")) {
    text += "the message on which partition " + Shown(partition) + " fails becomes a dead letter\n";
  }
  return text;
}

std::string FormatSinkSeek(const Json& sink) {
  const std::string name = Shown(sink.at("name"));
  return "sink " + name + " is now " +
         FormatCount(std::stoull(sink.value("lag_messages", "0")), "message") +
         " behind; it stays paused until 'ternctl sink resume'\n";
}

}  // namespace tern::ctl
