#include "tools/ternctl/admin_commands.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <iostream>
#include <utility>

#include "tools/ternctl/bridge_output.h"
#include "tools/ternctl/member_commands.h"
#include "tools/ternctl/overview_output.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

using enum Parameter::Kind;

const Parameter kClient = {kArgument, "CLIENT", "client_id", "Client identifier"};
const Parameter kTopic = {kArgument, "TOPIC", "topic", "Topic name"};
const Parameter kNode = {kArgument, "NODE", "name", "Node name"};
const Parameter kBridge = {kArgument, "NAME", "name", "Bridge name"};
const Parameter kLimit = {kNumber, "--limit", "limit", "Maximum number of rows; 0: all"};
const Parameter kByPrefix = {kOption, "--prefix", "prefix",
                             "Only client identifiers with this prefix"};
const Parameter kByUser = {kOption, "--user", "user", "Only clients of this user"};
const Parameter kByAddress = {
    kOption, "--address", "address",
    "Only clients connected from this address or network, such as 10.0.0.0/8"};
const Parameter kByNode = {kOption, "--node", "node", "Only clients connected to this node"};
const Parameter kSort = {kOption, "--sort", "sort",
                         "client_id, or queued or dropped, largest first"};
const std::vector<Parameter> kFileParameters = {
    {kOption, "--prefix", "prefix", "Only user names, or banned values, with this prefix"},
    {kOption, "--node", "node", "Node whose files are listed; default: the queried node"},
    kLimit};

// "tern-0, tern-1 (12 behind), tern-3 (learner, copying)"
std::string ShownCopies(const Json& copies) {
  std::string text;
  for (const Json& copy : copies) {
    std::string details;
    const auto add = [&details](const std::string& detail) {
      details += (details.empty() ? "" : ", ") + detail;
    };
    if (!copy.value("votes", true)) add("learner");
    if (copy.value("copying", false)) add("copying");
    if (const auto behind = copy.value("behind", 0U); behind > 0) {
      add(std::to_string(behind) + " behind");
    }
    text += (text.empty() ? "" : ", ") + copy.value("node", "") +
            (details.empty() ? "" : " (" + details + ")");
  }
  return text;
}

std::string FormatRate(const Json& rate) {
  const auto tenths = std::llround(rate.get<double>() * 10);
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10);
}

std::string CountVoters(const Json& copies) {
  return std::to_string(std::count_if(copies.begin(), copies.end(),
                                      [](const Json& copy) { return copy.value("votes", true); }));
}

std::string FormatSplit(const Json& answer) {
  const std::string shards = Shown(answer.at("shards"));
  const std::string change = shards + (shards == "1" ? " shard into " : " shards into ") +
                             Shown(answer.at("target_shards"));
  if (answer.value("started", false))
    return "splitting " + change + "; ternctl cluster shards shows the progress\n";
  const auto mib = [](const Json& node, const char* field) {
    const Json& bytes = node.at(field);
    return std::to_string(((std::stoull(Shown(bytes)) + (1U << 20U) - 1) >> 20U));
  };
  TextTable table({"NODE", "LARGEST_SHARD", "MEMORY_NEEDED_MIB", "MEMORY_SPARE_MIB",
                   "DISK_NEEDED_MIB", "DISK_SPARE_MIB"});
  for (const Json& node : answer.at("nodes")) {
    table.Add({Shown(node.at("node")), Shown(node.at("largest_shard")),
               mib(node, "memory_needed_bytes"), mib(node, "memory_spare_bytes"),
               mib(node, "disk_needed_bytes"), mib(node, "disk_spare_bytes")});
  }
  return table.Take() + "With --yes, this would split " + change +
         ", one at a time. Clients stay connected, and each shard\npauses for its own split. "
         "A split cannot be undone. Nothing has changed yet.\n";
}

// Scripts may read a column by its title or its position, so new columns go last.
const std::vector<AdminCommand> kCommands = {
    {.group = "clients",
     .name = "list",
     .help = "List the connected clients of all nodes",
     .verb = "GET",
     .path = "/clients",
     .parameters = {kByPrefix, kByUser, kByAddress, kByNode, kSort, kLimit},
     .rows = "clients",
     .columns = {{"CLIENT", "client_id"},
                 {"USER", "user_name"},
                 {"NODE", "node"},
                 {"ADDRESS", "address"},
                 {"LISTENER", "listener"},
                 {"MQTT", "protocol"},
                 {"CONNECTED", "connected_at"},
                 {"SUBSCRIPTIONS", "subscriptions"},
                 {"QUEUED", "queued"},
                 {"INFLIGHT", "inflight"},
                 {"DROPPED", "dropped"},
                 {"DROPPED_SLOW", "dropped_slow"}}},
    {.group = "clients",
     .name = "search",
     .help = "Search connected clients and offline sessions together; find slow consumers",
     .verb = "GET",
     .path = "/search/clients",
     .parameters = {kByPrefix,
                    kByUser,
                    kByAddress,
                    kByNode,
                    {kOption, "--state", "state", "connected or offline; default: both"},
                    {kOption, "--kind", "kind", "durable or ephemeral; default: both"},
                    kSort,
                    kLimit},
     .rows = "clients",
     .columns = {{"CLIENT", "client_id"},
                 {"USER", "user_name"},
                 {"CONNECTED", "connected"},
                 {"DURABLE", "durable"},
                 {"NODE", "node"},
                 {"ADDRESS", "address"},
                 {"SUBSCRIPTIONS", "subscriptions"},
                 {"QUEUED", "queued"},
                 {"DROPPED", "dropped"}}},
    {.group = "clients",
     .name = "show",
     .help = "Show a connected client",
     .verb = "GET",
     .path = "/clients/{client_id}",
     .parameters = {kClient}},
    {.group = "clients",
     .name = "kick",
     .help = "Disconnect a client; its session is kept and it may reconnect",
     .verb = "DELETE",
     .path = "/clients/{client_id}",
     .parameters = {kClient},
     .done = "disconnected "},
    {.group = "cluster",
     .name = "members",
     .help = "List the cluster's nodes, as seen by the queried node.\n"
             "MODE: active, draining or leaving. REPLICAS: hosts voting replicas.\n"
             "LEADER: leads the cluster directory. DUTY, KEEPS and LEADS are their former names",
     .verb = "GET",
     .path = "/cluster/members",
     .parameters = {},
     .rows = "members",
     .columns = {{"NODE", "name"},
                 {"ADDRESS", "address"},
                 {"STATE", "state"},
                 {"DUTY", "duty"},
                 {"KEEPS", "keeps"},
                 {"INCARNATION", "incarnation"},
                 {"LEADS", "leads"},
                 {"ROLE", "role"},
                 {"ZONE", "zone"},
                 {"MODE", "duty",
                  [](const Json& mode) {
                    return mode == "full" ? std::string("active") : Shown(mode);
                  }},
                 {"REPLICAS", "keeps"},
                 {"LEADER", "leads"}},
     .fetch = &ListMembers},
    {.group = "cluster",
     .name = "resume",
     .help = "Return a drained node to service",
     .verb = "POST",
     .path = "/cluster/members/{name}/resume",
     .parameters = {kNode},
     .done = "resumed "},
    {.group = "cluster",
     .name = "overview",
     .help = "Show the cluster's totals, and each node's version, resources and shards",
     .verb = "GET",
     .path = "/overview",
     .parameters = {},
     .format = &FormatOverview},
    {.group = "cluster",
     .name = "shards",
     .help = "List each shard's leader, replicas and replication lag",
     .verb = "GET",
     .path = "/cluster/shards",
     .parameters = {},
     .rows = "shards",
     .columns = {{"SHARD", "shard"},
                 {"GROUP", "group"},
                 {"LEADER", "leader"},
                 {"COPIES", "copies", &ShownCopies},
                 {"SESSIONS", "sessions"},
                 {"QUEUED", "queued"},
                 {"RETAINED", "retained"},
                 {"LOG_BYTES", "log_bytes"},
                 {"VOTERS", "copies", &CountVoters},
                 {"SPLIT", "split"}}},
    {.group = "cluster",
     .name = "split",
     .help =
         "Double the shards, once every node has been restarted with twice the cluster.shards.\n"
         "Clients stay connected. It cannot be undone. Without --yes, only say what would happen",
     .verb = "POST",
     .path = "/cluster/split",
     .parameters = {{kFlag, "--yes", "confirm", "Begin the split"}},
     .format = &FormatSplit},
    {.group = "cluster",
     .name = "status",
     .help = "Show each node's readiness and client count, and whether it leads a shard",
     .verb = "GET",
     .path = "/cluster/status",
     .parameters = {},
     .rows = "nodes",
     .columns = {{"NODE", "node"},
                 {"STATE", "state"},
                 {"LEADS", "leads"},
                 {"LEASE_MS", "lease_ms"},
                 {"CLIENTS", "connections"},
                 {"RECEIVED", "received"},
                 {"SENT", "sent"},
                 {"NOT_READY", "not_ready"}}},
    {.group = "sessions",
     .name = "list",
     .help = "List durable sessions",
     .verb = "GET",
     .path = "/sessions",
     .parameters = {kByPrefix, kByUser, kByAddress, kByNode, kSort, kLimit},
     .rows = "sessions",
     .columns = {{"CLIENT", "client_id"},
                 {"USER", "user_name"},
                 {"CONNECTED", "connected"},
                 {"EXPIRES_IN_S", "expires_in_s"},
                 {"SUBSCRIPTIONS", "subscriptions"},
                 {"QUEUED", "queued"},
                 {"DROPPED", "dropped"}}},
    {.group = "sessions",
     .name = "show",
     .help = "Show a durable session",
     .verb = "GET",
     .path = "/sessions/{client_id}",
     .parameters = {kClient}},
    {.group = "sessions",
     .name = "queue",
     .help = "List the oldest messages in a session's queue, without their payloads",
     .verb = "GET",
     .path = "/sessions/{client_id}/messages",
     .parameters = {kClient,
                    {kNumber, "--limit", "limit", "Maximum number of rows; 0: 1000, the most"}},
     .rows = "messages",
     .columns = {{"TOPIC", "topic"},
                 {"QOS", "qos"},
                 {"RETAIN", "retain"},
                 {"BYTES", "payload_bytes"},
                 {"EXPIRES_IN_S", "expires_in_s"},
                 {"GROUP", "group"}}},
    {.group = "sessions",
     .name = "skip",
     .help = "Discard the first queued message, if the client never acknowledges it",
     .verb = "POST",
     .path = "/sessions/{client_id}/skip",
     .parameters = {kClient,
                    {kFlag, "--force", "force", "Also if the session is not known to be stuck"}},
     .format = &FormatSkippedMessage},
    {.group = "sessions",
     .name = "delete",
     .help = "Delete a session and its queued messages; disconnects the client first",
     .verb = "DELETE",
     .path = "/sessions/{client_id}",
     .parameters = {kClient},
     .done = "deleted the session of "},
    {.group = "subscriptions",
     .name = "list",
     .help = "List subscriptions",
     .verb = "GET",
     .path = "/subscriptions",
     .parameters = {{kOptionalArgument, "FILTER", "filter",
                     "Only subscriptions covered by this topic filter: a/# covers a/+/b"},
                    {kOption, "--topic", "topic", "Only subscriptions that match this topic name"},
                    {kOption, "--client", "client_id", "Only subscriptions of this client"},
                    kLimit},
     .rows = "subscriptions",
     .columns =
         {{"CLIENT", "client_id"}, {"FILTER", "filter"}, {"QOS", "qos"}, {"DURABLE", "durable"}}},
    {.group = "topics",
     .name = "rates",
     .help = "List the message rates and counts of the filters in admin.topic_metrics",
     .verb = "GET",
     .path = "/topic-metrics",
     .parameters = {},
     .rows = "filters",
     .columns = {{"FILTER", "filter"},
                 {"MESSAGES/S", "messages_per_s", &FormatRate},
                 {"BYTES/S", "payload_bytes_per_s", &FormatRate},
                 {"MESSAGES", "messages"},
                 {"BYTES", "payload_bytes"},
                 {"UNDECLARED_ON", "undeclared_on", &FormatNodeNames}}},
    {.group = "retained",
     .name = "list",
     .help = "List topics that have a retained message",
     .verb = "GET",
     .path = "/retained",
     .parameters = {{kOptionalArgument, "FILTER", "filter",
                     "Only topics that match this topic filter"},
                    kLimit},
     .rows = "topics",
     .columns = {{"TOPIC", "topic"},
                 {"QOS", "qos"},
                 {"BYTES", "payload_bytes"},
                 {"EXPIRES_IN_S", "expires_in_s"},
                 {"PUBLISHER", "publisher"}}},
    {.group = "retained",
     .name = "delete",
     .help = "Delete a topic's retained message without notifying subscribers",
     .verb = "DELETE",
     .path = "/retained/{topic}",
     .parameters = {kTopic},
     .done = "deleted the retained message of "},
    {.group = "bridge",
     .name = "list",
     .help = "List the bridges, with their state and queue",
     .verb = "GET",
     .path = "/bridges",
     .parameters = {},
     .rows = "bridges",
     .columns = {{"BRIDGE", "name"},
                 {"STATE", "state"},
                 {"NODE", "node"},
                 {"ADDRESS", "address"},
                 {"QUEUED", "queue", [](const Json& queue) { return Shown(queue.at("messages")); }},
                 {"AGE_S", "queue", [](const Json& queue) { return Shown(queue.at("age_s")); }},
                 {"DROPPED", "queue", [](const Json& queue) { return Shown(queue.at("dropped")); }},
                 {"DIFFERS_ON", "differs_on", &FormatNodeNames},
                 {"LAST_ERROR", "last_error"}}},
    {.group = "bridge",
     .name = "show",
     .help = "Show a bridge: its state, queue, counters and rules",
     .verb = "GET",
     .path = "/bridges/{name}",
     .parameters = {kBridge},
     .format = &FormatBridge},
    {.group = "bridge",
     .name = "skip",
     .help = "Discard the first queued message, if the remote broker never accepts it",
     .verb = "POST",
     .path = "/bridges/{name}/skip",
     .parameters = {kBridge},
     .format = &FormatSkippedMessage},
    {.group = "bridge",
     .name = "delete",
     .help = "Delete the queue of a bridge that is no longer configured",
     .verb = "DELETE",
     .path = "/bridges/{name}",
     .parameters = {kBridge},
     .format = &FormatDeletedBridge},
    {.group = "hook",
     .name = "list",
     .help = "List the hooks of all nodes, with their state and last failure",
     .verb = "GET",
     .path = "/hooks",
     .parameters = {},
     .rows = "hooks",
     .columns = {{"HOOK", "name"},
                 {"NODE", "node"},
                 {"STATE", "state"},
                 {"ITEMS", "items"},
                 {"FAILURES", "failures"},
                 {"LAST_ERROR_TIME", "last_error_time"},
                 {"LAST_ERROR", "last_error"}}},
    {.group = "files",
     .name = "users",
     .help = "List the users in the password and SCRAM files",
     .verb = "GET",
     .path = "/files/users",
     .parameters = kFileParameters,
     .rows = "users",
     .columns = {{"USER", "name"}, {"KIND", "kind"}, {"FILE", "file"}}},
    {.group = "files",
     .name = "rules",
     .help = "List the rules in the ACL files",
     .verb = "GET",
     .path = "/files/rules",
     .parameters = kFileParameters,
     .rows = "rules",
     .columns = {{"SCOPE", "scope"},
                 {"USER", "user"},
                 {"ACCESS", "access"},
                 {"FILTER", "filter"},
                 {"FILE", "file"}}},
    {.group = "files",
     .name = "bans",
     .help = "List the bans in the ban file",
     .verb = "GET",
     .path = "/files/bans",
     .parameters = kFileParameters,
     .rows = "bans",
     .columns = {{"KIND", "kind"}, {"VALUE", "value"}}},
    {.group = "config",
     .name = "show",
     .help = "Show the effective settings and their sources",
     .verb = "GET",
     .path = "/config",
     .parameters = {{kOptionalArgument, "PREFIX", "prefix",
                     "Only keys with this prefix, such as mqtt."}},
     .rows = "settings",
     .columns = {{"KEY", "key"}, {"VALUE", "value"}, {"ORIGIN", "origin"}}},
};

// Rows in a request; the node gives no more at once.
constexpr std::uint64_t kPageRows = 1000;

// Writes rows as they come: a table, or the one JSON object that all pages make together.
class RowWriter {
 public:
  RowWriter(const AdminCommand& command, Output output)
      : command_(command), json_(output == Output::kJson), table_(Titles(command)) {}
  void Write(const Json& rows) {
    // Not before the first page is there, so that a failed request prints nothing.
    if (json_ && !std::exchange(has_begun_, true)) std::cout << "{\"" << command_.rows << "\":[";
    for (const Json& row : rows) {
      if (json_) {
        std::cout << std::exchange(separator_, ",") << row.dump();
      } else {
        table_.Add(Cells(row));
      }
    }
    if (!json_) std::cout << table_.Take();
  }
  // `missing`: nodes whose rows are not there.
  void End(const Json& missing) {
    if (!json_) return;
    std::cout << "]";
    if (!missing.empty()) std::cout << ",\"missing\":" << missing.dump();
    std::cout << "}\n";
  }

 private:
  static std::vector<std::string> Titles(const AdminCommand& command) {
    std::vector<std::string> titles;
    for (const Column& column : command.columns) titles.emplace_back(column.title);
    return titles;
  }
  [[nodiscard]] std::vector<std::string> Cells(const Json& row) const {
    std::vector<std::string> cells;
    for (const Column& column : command_.columns) {
      const auto show = column.show != nullptr ? column.show : &Shown;
      if (column.field == nullptr) {
        cells.push_back(show(row));
      } else {
        cells.push_back(row.contains(column.field) ? show(row[column.field]) : "");
      }
    }
    return cells;
  }

  const AdminCommand& command_;
  const bool json_;
  TextTable table_;
  const char* separator_ = "";
  bool has_begun_ = false;
};

Answer RunList(const AdminCommand& command, const AdminPort& port, const AdminPort::Fields& fields,
               Output output) {
  // Whoever takes a limit answers in pages.
  AdminPort::Fields asked;
  std::uint64_t left = UINT64_MAX;
  bool paged = false;
  for (const auto& [name, value] : fields) {
    if (name != "limit") {
      asked.emplace_back(name, value);
      continue;
    }
    paged = true;
    if (!value.empty() && value != "0") left = std::stoull(value);
  }
  RowWriter writer(command, output);
  Json missing = Json::array();
  std::string cursor;
  std::string quorum_problem;
  do {
    AdminPort::Fields page = asked;
    if (paged) page.emplace_back("limit", std::to_string(std::min(left, kPageRows)));
    page.emplace_back("cursor", cursor);
    const Json answer =
        command.fetch != nullptr ? command.fetch(port) : port.Ask(command.verb, command.path, page);
    const Json& rows = answer.at(command.rows);
    writer.Write(rows);
    for (const Json& node : answer.value("missing", Json::array())) {
      // Every page of a search reports the same nodes.
      if (std::find(missing.begin(), missing.end(), node) == missing.end()) missing.push_back(node);
    }
    left -= rows.size();
    cursor = answer.value("next", "");
    quorum_problem = answer.value("quorum_problem", "");
  } while (!cursor.empty() && left > 0 && std::cout);
  writer.End(missing);
  const std::string warning =
      quorum_problem.empty() ? "" : "ternctl: " + Printable(quorum_problem) + "\n";
  if (missing.empty()) return {0, {}, warning};
  return {kFailed, {}, "ternctl: the list is incomplete\n" + ShowMissing(missing) + warning};
}

}  // namespace

std::span<const AdminCommand> AdminCommands() {
  return kCommands;
}

Answer Run(const AdminCommand& command, const AdminPort& port, const AdminPort::Fields& fields,
           Output output) {
  if (command.rows != nullptr) return RunList(command, port, fields, output);
  AdminPort::Fields others;
  Json flags;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    if (command.parameters[i].kind != kFlag) {
      others.push_back(fields[i]);
    } else if (!fields[i].second.empty()) {
      flags[fields[i].first] = true;
    }
  }
  const Json answer = port.Ask(command.verb, command.path, others, flags);
  if (command.format != nullptr) {
    std::string text = output == Output::kJson ? answer.dump() + "\n" : command.format(answer);
    const std::string missing = ShowMissing(answer.value("missing", Json::array()));
    if (missing.empty()) return {0, std::move(text), {}};
    return {kFailed, std::move(text), "ternctl: the response is incomplete\n" + missing};
  }
  if (command.done == nullptr) return {0, ShowObject(answer, output), {}};
  if (output == Output::kJson) return {0, answer.dump() + "\n", {}};
  return {0, command.done + Printable(fields.front().second) + "\n", {}};
}

std::string ShowMissing(const Json& missing) {
  std::string lines;
  for (const Json& each : missing) {
    const std::string node = each.value("node", "");
    lines += "ternctl: " + (node.empty() ? "" : Printable(node) + ": ") +
             Printable(each.value("reason", "")) + "\n";
  }
  return lines;
}

std::string Shown(const Json& value) {
  if (value.is_string()) return value.get<std::string>();
  if (value.is_boolean()) return value.get<bool>() ? "yes" : "no";
  return value.dump();
}

std::string ShowObject(const Json& object, Output output) {
  if (output == Output::kJson) return object.dump() + "\n";
  TextTable table({"FIELD", "VALUE"});
  for (const auto& [name, value] : object.items()) table.Add({name, Shown(value)});
  return table.Take();
}

}  // namespace tern::ctl
