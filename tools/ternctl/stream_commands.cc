#include "tools/ternctl/stream_commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/auth/base64.h"
#include "storage/base/fields.h"
#include "tools/ternctl/plural.h"
#include "tools/ternctl/stream_output.h"
#include "tools/ternctl/stream_read.h"
#include "tools/ternctl/text_table.h"

namespace tern::ctl {
namespace {

// Builds one of the groups, which have many commands in common.
class StreamGroupBuilder {
 public:
  using Format = std::function<std::string(const Json& response)>;

  StreamGroupBuilder(CLI::App& app, const std::string& noun, const char* help,
                     std::function<void(const PortCommand&)> select)
      : group_(*app.add_subcommand(noun, help)->require_subcommand(1)),
        select_(std::move(select)) {}

  // `path` is below /streams, /queues or /sinks.
  CLI::App& AddCall(const char* name, const char* help, const std::string& verb,
                    const std::string& path, const Format& format) {
    CLI::App& command = *group_.add_subcommand(name, help);
    const std::string target = "/" + group_.get_name() + "s" + path;
    const PortCommand run = [=, body = body_](const AdminPort& port, Output output) {
      const Json response =
          port.Ask(verb, target, {{"name", path.empty() ? "" : body->value("name", "")}},
                   verb == "POST" ? *body : Json());
      Answer answer = CheckStreamResponse(response);
      answer.output = output == Output::kJson ? response.dump() + "\n" : format(response);
      return answer;
    };
    command.callback([&command, body = body_, select = select_, run] {
      if (command.get_name() == "set" && body->size() == 1) {
        throw CLI::RequiredError("an option that says what to change");
      }
      select(run);
    });
    if (verb != "GET" || !path.empty()) {
      AddField<std::string>(command, "NAME", "name", "Name of the " + group_.get_name())
          ->required();
    }
    return command;
  }

  CLI::App& AddChange(const char* name, const char* help, const char* verb, const char* path,
                      const std::string& done) {
    return AddCall(name, help, verb, path,
                   [text = done + " " + group_.get_name() + " ", body = body_](const Json&) {
                     return text + Printable(body->value("name", "")) + "\n";
                   });
  }

  // `key` is a JSON pointer into the request, without its first slash.
  template <typename Value>
  CLI::Option* AddField(CLI::App& command, const std::string& name, const std::string& key,
                        const std::string& help) {
    return command.add_option_function<Value>(
        name,
        [body = body_, key](const Value& value) { (*body)[Json::json_pointer("/" + key)] = value; },
        help);
  }

  // The option is named after its key: retry/min is --retry-min. The node validates the value.
  template <typename Value = std::string>
  void AddKey(CLI::App& command, const std::string& key, const char* type, const char* help) {
    std::string name = "--" + key;
    std::ranges::replace_if(
        name, [](char c) { return c == '_' || c == '/'; }, '-');
    AddField<Value>(command, name, key, help)->type_name(type);
  }

  [[nodiscard]] const std::shared_ptr<Json>& body() const { return body_; }

 private:
  CLI::App& group_;
  const std::function<void(const PortCommand&)> select_;
  const std::shared_ptr<Json> body_ = std::make_shared<Json>(Json::object());
};

StreamGroupBuilder::Format MakeCountFormat(const std::string& field, const char* noun) {
  return [field, noun](const Json& response) {
    return field + " " + FormatCount(std::stoull(response.value(field, "0")), noun) + "\n";
  };
}

void AddDeadLetterCommands(StreamGroupBuilder& group, const char* retry_help,
                           const char* reason_help) {
  CLI::App& retry = group.AddCall("retry", retry_help, "POST", "/{name}/retry", &FormatRetry);
  CLI::App& discard =
      group.AddCall("discard", "Delete the dead letters that the options select", "POST",
                    "/{name}/discard", MakeCountFormat("discarded", "dead letter"));
  for (CLI::App* const command : {&retry, &discard}) {
    group.AddKey(*command, "filter", "FILTER", "Only topics that match this filter");
    group.AddKey(*command, "reason", "REASON", reason_help);
    group.AddKey(*command, "offsets", "OFFSETS",
                 "Only these, as 'stream read NAME.dead' shows them, such as 0:17,0:20");
  }
}

void BuildStreamGroup(StreamGroupBuilder group) {
  using Filters = std::vector<std::string>;
  group.AddCall("list", "List streams, including those of queues and sinks, and dead letters",
                "GET", "", &FormatStreamList);
  CLI::App& add = group.AddChange("add", "Create a stream, which keeps all matching messages",
                                  "POST", "", "added");
  group.AddField<Filters>(add, "FILTER", "filters", "Topic filters, up to 16")->required();
  group.AddKey<std::uint32_t>(add, "partitions", "N", "Number of partitions; default: 1");
  group.AddCall("show", "Show a stream with its partitions, consumers and durable readers", "GET",
                "/{name}", &FormatStreamDetails);
  CLI::App& set =
      group.AddChange("set", "Change the given settings of a stream", "POST", "/{name}", "changed");
  group.AddField<Filters>(set, "--filter", "filters", "Replace all topic filters; may be repeated")
      ->allow_extra_args(false);
  for (CLI::App* const command : {&add, &set}) {
    group.AddKey(*command, "max_age", "DURATION", "Delete older messages, or never; initially 7d");
    group.AddKey(*command, "max_bytes", "SIZE",
                 "Size limit; initially 1GiB, or less on a small disk");
    group.AddKey(*command, "full", "POLICY",
                 "At the size limit: drop_oldest (initially) or refuse");
    group.AddKey<bool>(*command, "keep_qos0", "BOOL",
                       "Also keep QoS 0 messages: true (initially) or false");
  }
  group.AddCall("purge",
                "Delete all messages of a stream, even those that a queue has not finished", "POST",
                "/{name}/purge", MakeCountFormat("purged", "message"));
  group.AddChange("delete", "Delete a stream and its messages", "DELETE", "/{name}", "deleted");
}

void BuildQueueGroup(StreamGroupBuilder group) {
  group.AddCall("list", "List work queues", "GET", "", &FormatQueueList);
  CLI::App& add = group.AddChange(
      "add", "Create a work queue, which gives each message to one member", "POST", "", "added");
  group.AddField<std::string>(add, "FILTER", "filter", "Topic filter")->required();
  group.AddKey(add, "stream", "NAME", "Consume this stream instead of owning one");
  group.AddKey(add, "start", "START", "With --stream: earliest (default) or latest");
  group.AddKey(add, "order", "ORDER",
               "none (default), or topic: one message of a topic in flight at a time");
  group.AddKey<std::uint32_t>(add, "partitions", "N", "Partitions of its own stream; default: 1");
  group.AddCall("show", "Show a queue with its partitions and members", "GET", "/{name}",
                &FormatQueueDetails);
  CLI::App& set =
      group.AddChange("set", "Change the given settings of a queue", "POST", "/{name}", "changed");
  for (CLI::App* const command : {&add, &set}) {
    group.AddKey(*command, "ack_timeout", "DURATION",
                 "Retry a message that is unacknowledged for this long; initially 30s");
    group.AddKey<std::uint32_t>(
        *command, "prefetch", "N",
        "Jobs that a worker holds at a time; initially 0: adapted to its speed");
    group.AddKey<std::uint32_t>(*command, "retry/attempts", "N",
                                "Failed deliveries that make a dead letter; initially 5");
    group.AddKey(*command, "retry/min", "DURATION",
                 "First pause before a retry, which doubles; initially 1s");
    group.AddKey(*command, "retry/max", "DURATION", "Longest pause before a retry; initially 1m");
    group.AddKey(*command, "dead_letters/max_age", "DURATION",
                 "Delete older dead letters, or never; initially 14d");
    group.AddKey(*command, "dead_letters/max_bytes", "SIZE",
                 "Size limit of the dead letters; initially up to 64MiB");
    group.AddKey(*command, "max_bytes", "SIZE",
                 "Size limit of its own stream; initially up to 1GiB");
    group.AddKey(*command, "full", "POLICY", "At that limit: refuse (initially) or drop_oldest");
  }
  group.AddCall("purge", "Discard a queue's unfinished messages, but not its dead letters", "POST",
                "/{name}/purge", MakeCountFormat("purged", "message"));
  group.AddChange("delete", "Delete a queue, its dead letters, and its stream if it owns one",
                  "DELETE", "/{name}", "deleted");
  AddDeadLetterCommands(group, "Offer all or the selected dead letters again, to this queue only",
                        "Only this reason, such as rejected or ack_timeout");
}

void AddSinkTest(StreamGroupBuilder& group) {
  CLI::App& test = group.AddCall(
      "test",
      "Connect to a sink's target, and show a message as it would be written; write nothing",
      "POST", "/{name}/test", &FormatSinkTest);
  const auto set_payload = [body = group.body()](const std::string& text) {
    (*body)["payload"] = auth::EncodeBase64(AsBytes(text));
  };
  const auto set_properties = [body = group.body()](const std::vector<std::string>& properties) {
    for (const std::string& text : properties) {
      const std::size_t equals = text.find('=');
      if (equals == std::string::npos)
        throw CLI::ValidationError("--property", "expected NAME=VALUE");
      (*body)["user_properties"].push_back(
          {{"name", text.substr(0, equals)}, {"value", text.substr(equals + 1)}});
    }
  };
  group.AddField<std::string>(test, "--topic", "topic", "Topic name")
      ->type_name("TOPIC")
      ->required();
  test.add_option_function<std::string>("-m,--message", set_payload, "Payload");
  group.AddKey(test, "client_id", "ID", "Client identifier of its publisher");
  group.AddField<std::string>(test, "--user", "user_name", "User name of its publisher")
      ->type_name("USER");
  test.add_option_function<std::vector<std::string>>("--property", set_properties,
                                                     "User property; may be repeated")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false);
}

void BuildSinkGroup(StreamGroupBuilder group) {
  group.AddCall("list", "List sinks", "GET", "", &FormatSinkList);
  group.AddCall("show", "Show a sink with the node, state, lag and last error of each partition",
                "GET", "/{name}", &FormatSinkDetails);
  AddSinkTest(group);
  group.AddChange("pause", "Stop a sink, and wait for its batches in flight", "POST",
                  "/{name}/pause", "paused");
  group.AddChange("resume", "Let a paused sink write again", "POST", "/{name}/resume", "resumed");
  group.AddCall("skip", "Make a dead letter of the message on which each stuck partition fails",
                "POST", "/{name}/skip", &FormatSinkSkip);
  AddDeadLetterCommands(group, "Send all or the selected dead letters again, out of order",
                        "Only errors that contain this text");
  CLI::App& seek = group.AddCall("seek", "Rewind or advance a paused sink", "POST", "/{name}/seek",
                                 &FormatSinkSeek);
  group
      .AddField<std::string>(
          seek, "START", "start",
          "earliest, latest, a Unix time, an RFC 3339 time or an age such as -1h")
      ->required();
  group.AddChange(
      "delete",
      "Forget a sink that is no longer configured, its dead letters, and its stream if it owns one",
      "DELETE", "/{name}", "deleted");
}

}  // namespace

void AddStreamCommands(CLI::App& app, const std::function<void(const PortCommand&)>& select) {
  BuildStreamGroup({app, "stream",
                    "Create, inspect and read streams, which keep the history of topics", select});
  BuildQueueGroup(
      {app, "queue", "Create and inspect work queues; retry or delete their dead letters", select});
  BuildSinkGroup({app, "sink",
                  "Inspect, test, pause and rewind sinks, which write streams to other systems",
                  select});

  const auto arguments = std::make_shared<StreamReadArguments>();
  CLI::App& read = *app.get_subcommand("stream")->add_subcommand(
      "read", "Print a stream's messages, oldest first");
  read.add_option("NAME", arguments->name,
                  "Name of the stream; NAME.dead for the dead letters of a queue or sink")
      ->required();
  read.add_option("FILTER", arguments->filter, "Only topics that match this filter");
  read.add_option(
          "--from", arguments->from,
          "earliest (default), latest, a Unix time, an RFC 3339 time, an age such as -1h, or "
          "PARTITION:OFFSET; in a list such as earliest,0:40,2:17 the time is for the other "
          "partitions, which otherwise start at latest")
      ->type_name("START");
  read.add_option("--to", arguments->to,
                  "Only messages before this time, in the same forms except offsets")
      ->type_name("END");
  read.add_flag("-f,--follow", arguments->follows,
                "Wait for new messages, until END or an interrupt");
  read.callback([arguments, select] {
    select([arguments](const AdminPort& port, Output output) {
      return PrintStream(port, *arguments, output);
    });
  });
}

}  // namespace tern::ctl
