#include "tools/ternctl/explain.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/config/quantity.h"
#include "tools/ternctl/admin_commands.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

struct ExplainArguments {
  std::string client;
  std::string topic;
  std::string from;
  std::string to;
  std::string user;
  std::string qos;
  std::string limit;
  std::string size;
  bool retain = false;
};

std::string FormatLabelledLine(const std::string& label, const std::string& text) {
  constexpr std::size_t kLabelWidth = 14;
  return "  " + label + ":" + std::string(kLabelWidth - label.size(), ' ') + Printable(text) + "\n";
}

std::string FormatEventTime(const Json& event) {
  constexpr std::size_t kSecondsLength = std::string_view("2026-01-01T00:00:00").size();
  return event.value("time", "").substr(0, kSecondsLength) + "Z";
}

std::string DescribeConnectionEnd(const Json& end) {
  std::string facts;
  const auto add = [&facts, &end](const char* label, const char* field) {
    const std::string value = end.value(field, "");
    if (!value.empty()) facts += (facts.empty() ? "" : ", ") + (label + value);
  };
  add("", "cause");
  add("by ", "setting");
  add("node ", "node");
  add("from ", "address");
  add("user ", "user_name");
  return FormatEventTime(end) + ", " + end.value("detail", "") + " (" + facts + ")";
}

std::string FormatClientHeading(const std::string& role, const Json& client, bool is_partial) {
  const std::string id = client.value("client_id", "");
  const std::string user = client.value("user_name", "");
  if (id.empty()) return "\nUser " + Printable(user) + "\n";
  std::string state = client.value("state", "");
  if (state == "absent") {
    const bool is_elsewhere = !client.value("found_in", Json::array()).empty();
    state = is_partial ? "state unknown" : "not connected, no durable session";
    if (is_elsewhere) state = "not in this tenant";
  }
  if (client.contains("connection")) state += " to " + client["connection"].value("node", "");
  if (!user.empty()) state = "user " + user + "; " + state;
  return "\n" + role + " " + Printable(id + " (" + state + ")") + "\n";
}

std::string FormatClientReport(const std::string& role, const Json& client, const Json& answer) {
  std::string text = FormatClientHeading(role, client, !answer.at("missing").empty());
  if (client.contains("may_publish")) {
    text += FormatLabelledLine("Publish", client["may_publish"].value("detail", ""));
    text += FormatLabelledLine("Read", client["may_read"].value("detail", ""));
  }
  if (const std::string mount = client.value("mount_point", ""); !mount.empty())
    text += FormatLabelledLine("Mount point", mount);
  if (client.contains("session")) {
    const Json& session = client["session"];
    text +=
        FormatLabelledLine("Session", "subscriptions " + Shown(session["subscriptions"]) +
                                          ", queued " + Shown(session["queued"]) +
                                          ", dropped at a full queue " + Shown(session["dropped"]));
  }
  if (client.contains("last_disconnect")) {
    text += FormatLabelledLine("Last left", DescribeConnectionEnd(client["last_disconnect"]));
  }
  if (client.contains("last_refusal")) {
    text += FormatLabelledLine("Last refused", DescribeConnectionEnd(client["last_refusal"]));
  }
  return text;
}

// Empty without rows.
std::string FormatSection(const std::string& heading, std::vector<std::string> titles,
                          const Json& rows,
                          std::vector<std::string> (*get_cells)(const Json& row)) {
  if (rows.empty()) return {};
  TextTable table(std::move(titles));
  for (const Json& row : rows) table.Add(get_cells(row));
  return "\n" + heading + "\n" + table.Take();
}

std::vector<std::string> GetDropCells(const Json& drop) {
  const std::string topic = drop.value("topic", "");
  return {FormatEventTime(drop), drop.value("direction", ""), drop.value("reason", ""),
          Shown(drop.at("count")), topic.empty() ? "(not known)" : topic};
}

std::vector<std::string> GetRecipientCells(const Json& row) {
  std::string filters;
  for (const Json& filter : row.at("filters")) {
    filters += (filters.empty() ? "" : ", ") + filter.get<std::string>();
  }
  std::string why = row.value("detail", "");
  if (row.contains("may_read") && row["may_read"].value("allowed", false) &&
      !row["may_read"].value("rule", "").empty()) {
    why += "; reading is " + row["may_read"].value("detail", "");
  }
  return {row.value("client_id", ""), filters, Shown(row.at("qos")), row.value("outcome", ""), why};
}

std::vector<std::string> GetGroupCells(const Json& group) {
  return {group.value("filter", ""), Shown(group.at("members")), Shown(group.at("denied")),
          group.value("outcome", ""), group.value("detail", "")};
}

std::vector<std::string> GetMatchedStreamCells(const Json& row) {
  return {row.value("name", ""), row.value("kind", ""), Shown(row.at("partition")),
          row.value("outcome", ""), row.value("detail", "")};
}

std::vector<std::string> GetNearMissCells(const Json& miss) {
  return {miss.value("client_id", ""), miss.value("filter", ""), miss.value("difference", "")};
}

std::string FormatClientExplanation(const Json& answer) {
  const Json& client = answer.at("client");
  return FormatClientReport("Client", client, answer) +
         FormatSection("Latest dropped messages", {"TIME", "DIRECTION", "REASON", "COUNT", "TOPIC"},
                       client.at("drops"), &GetDropCells);
}

std::string FormatMessageExplanation(const Json& answer) {
  std::string text;
  bool is_refused = !answer.value("refusal", "").empty();
  if (answer.contains("publisher")) {
    const Json& publisher = answer["publisher"];
    text += FormatClientReport("Publisher", publisher, answer);
    is_refused =
        is_refused || !publisher.value("may_publish", Json::object()).value("allowed", true);
  }
  if (answer.contains("subscriber"))
    text += FormatClientReport("Subscriber", answer["subscriber"], answer);
  const std::string condition = is_refused ? ", if it were accepted" : "";
  const Json& recipients = answer.at("recipients");
  text +=
      FormatSection("Matching subscriptions" + condition,
                    {"CLIENT", "FILTER", "QOS", "OUTCOME", "WHY"}, recipients, &GetRecipientCells);
  const std::size_t all =
      answer.value("sent", 0U) + answer.value("queued", 0U) + answer.value("dropped", 0U);
  if (all > recipients.size()) {
    text += "and " + std::to_string(all - recipients.size()) + " more; use --to or --limit\n";
  }
  text += FormatSection("Matching shared groups" + condition,
                        {"GROUP", "MEMBERS", "DENIED", "OUTCOME", "WHY"}, answer.at("groups"),
                        &GetGroupCells);
  if (answer.value("more_groups", false)) text += "and more; use --to or --limit\n";
  text += FormatSection("Matching streams, queues and sinks" + condition,
                        {"NAME", "KIND", "PARTITION", "OUTCOME", "WHY"},
                        answer.value("streams", Json::array()), &GetMatchedStreamCells);
  text += FormatSection("Nearest filters that do not match", {"CLIENT", "FILTER", "DIFFERENCE"},
                        answer.at("near_misses"), &GetNearMissCells);
  if (!answer.at("notes").empty()) text += "\n";
  for (const Json& note : answer.at("notes")) {
    text += "Note: " + Printable(note.get<std::string>()) + ".\n";
  }
  return text;
}

std::string ConvertPayloadSize(const std::string& text) {
  const auto bytes = config::ParseSize(text);
  if (!bytes) throw CLI::ValidationError(std::string(config::kSizeForms));
  return std::to_string(std::min<std::uint64_t>(*bytes, UINT32_MAX));
}

Answer RunExplain(const AdminPort& port, const ExplainArguments& arguments, Output output) {
  const bool is_client = !arguments.client.empty();
  const Json answer =
      is_client ? port.Ask("GET", "/explain/clients/{client_id}", {{"client_id", arguments.client}})
                : port.Ask("GET", "/explain/message",
                           {{"topic", arguments.topic},
                            {"from", arguments.from},
                            {"to", arguments.to},
                            {"user", arguments.user},
                            {"qos", arguments.qos},
                            {"retain", arguments.retain ? "true" : ""},
                            {"payload_bytes", arguments.size},
                            {"limit", arguments.limit}});
  std::string text = answer.dump() + "\n";
  if (output == Output::kTable) {
    text = Printable(answer.value("summary", "")) + "\n" +
           (is_client ? FormatClientExplanation(answer) : FormatMessageExplanation(answer));
  }
  const std::string missing = ShowMissing(answer.at("missing"));
  if (missing.empty()) return {0, std::move(text), {}};
  return {kFailed, std::move(text), "ternctl: the response is incomplete\n" + missing};
}

}  // namespace

void AddExplainCommand(CLI::App& app, const std::function<void(const PortCommand&)>& select) {
  const auto arguments = std::make_shared<ExplainArguments>();
  CLI::App* const command =
      app.add_subcommand("explain",
                         "Say what would happen to a message, without sending it,\n"
                         "or why a client left, was refused or lost messages");
  CLI::Option* const topic =
      command->add_option("--topic", arguments->topic, "Topic, as its publisher writes it")
          ->type_name("TOPIC");
  for (CLI::Option* const option : {
           command->add_option("--from", arguments->from, "Its publisher, whose rights are checked")
               ->type_name("CLIENT"),
           command
               ->add_option("--to", arguments->to, "Only this subscriber, with its nearest filters")
               ->type_name("CLIENT"),
           command
               ->add_option("--user", arguments->user,
                            "Check whether this user may publish to the topic and read it")
               ->type_name("USER"),
           command->add_option("-q,--qos", arguments->qos, "QoS of the message; default: 1")
               ->type_name("QOS")
               ->check(CLI::Range(0U, 2U).description("")),
           command->add_flag("-r,--retain", arguments->retain, "The message is retained"),
           command->add_option("--size", arguments->size, "Size of its payload, such as 2MiB")
               ->type_name("SIZE")
               ->transform(&ConvertPayloadSize),
           command
               ->add_option("--limit", arguments->limit,
                            "Maximum number of listed subscribers, up to 1000; default: 20")
               ->type_name("N")
               ->check(CLI::Range(1U, 1000U).description("")),
       }) {
    option->needs(topic);
  }
  command
      ->add_option("--client", arguments->client,
                   "Instead of a message: this client's last disconnect, refusal and drops")
      ->type_name("CLIENT")
      ->excludes(topic);
  command->callback([arguments, select] {
    if (arguments->topic.empty() && arguments->client.empty()) {
      throw CLI::RequiredError("--topic or --client");
    }
    select([arguments](const AdminPort& port, Output output) {
      return RunExplain(port, *arguments, output);
    });
  });
}

}  // namespace tern::ctl
