// ternctl: what people who run ternmq do with it from a shell.
//
// The command line is described here, most of it from the table of admin_commands.h.

#include <curl/curl.h>

#include <CLI/CLI.hpp>
#include <deque>
#include <exception>
#include <functional>
#include <iostream>
#include <map>
#include <vector>

#include "broker/auth/password_file.h"
#include "broker/auth/scram.h"
#include "broker/config/quantity.h"
#include "broker/config/version.h"
#include "broker/tenancy/names.h"
#include "storage/base/commit.h"
#include "storage/base/text_file.h"
#include "tools/ternctl/account_commands.h"
#include "tools/ternctl/admin_commands.h"
#include "tools/ternctl/answer.h"
#include "tools/ternctl/backup.h"
#include "tools/ternctl/config_check.h"
#include "tools/ternctl/explain.h"
#include "tools/ternctl/health.h"
#include "tools/ternctl/help.h"
#include "tools/ternctl/member_commands.h"
#include "tools/ternctl/messages.h"
#include "tools/ternctl/mosquitto/import.h"
#include "tools/ternctl/passwords.h"
#include "tools/ternctl/rebalance.h"
#include "tools/ternctl/reload.h"
#include "tools/ternctl/stream_commands.h"
#include "tools/ternctl/tenant_commands.h"
#include "tools/ternctl/trace.h"
#include "tools/ternctl/words.h"

namespace {

namespace ctl = tern::ctl;
using ctl::Answer;
using ctl::Output;

constexpr const char* kFooter =
    "\nThe options of ternctl --help apply to every command.\n"
    "Exit codes: 0 success, 1 rejected or failed (reason on stderr), 2 usage error.\n";

struct Arguments {
  ctl::ConnectionOptions connection;
  Output output = Output::kTable;
  bool live_only = false;
  ctl::PasswordChange password{.file = {}, .user = {}, .iterations = ctl::kDefaultIterations};
  bool delete_user = false;
  std::string config_file;
  std::vector<std::string> sets;
  std::string topic;
  bool raw = false;
  ctl::PublishArguments publish;
  ctl::TraceArguments trace;
  ctl::BackupArguments backup;
  ctl::MemberArguments member;
  ctl::RebalanceArguments rebalance;
  std::vector<std::string> help_words;
  ctl::mosquitto::ImportArguments mosquitto;
  std::deque<ctl::AdminPort::Fields> fields;  // of the commands of the table, in its order
  std::function<Answer()> command;

  [[nodiscard]] ctl::AdminPort port() const { return ctl::AdminPort(connection); }
};

// Rewrites a duration such as "1h30m" as a number of seconds.
std::string ConvertToSeconds(std::string& text) {
  const auto milliseconds = tern::config::ParseDurationMs(text);
  if (!milliseconds) return "expected a duration; " + std::string(tern::config::kDurationForms);
  if (*milliseconds % 1000 != 0) return "expected a duration in whole seconds";
  text = std::to_string(*milliseconds / 1000);
  return "";
}

Answer Version(Output output) {
  const std::string version(tern::config::Version());
  if (output == Output::kJson) return {0, "{\"ternctl\":\"" + version + "\"}\n", {}};
  return {0, "ternctl " + version + "\n", {}};
}

Answer Passwd(const Arguments& arguments) {
  if (arguments.delete_user) return ctl::DeleteUser(arguments.password);
  return ctl::SetPassword(arguments.password, ctl::ReadPassword());
}

void AddPasswd(CLI::App& app, Arguments& arguments) {
  CLI::App* passwd = app.add_subcommand(
      "passwd",
      "Add a user to a password file (auth.password_file), or change a user's password.\n"
      "Reads the password from the first line of stdin, or prompts on a terminal.");
  passwd->add_option("FILE", arguments.password.file, "Password file")->required();
  passwd->add_option("USER", arguments.password.user, "User name")->required();
  CLI::Option* create = passwd->add_flag("-c,--create", arguments.password.create,
                                         "Create the file; fails if it exists");
  passwd->add_flag("-D,--delete", arguments.delete_user, "Delete the user")->excludes(create);
  passwd->add_flag("--scram", arguments.password.scram,
                   "FILE holds SCRAM-SHA-256 credentials (auth.scram_file)");
  const CLI::Option* iterations =
      passwd
          ->add_option("--iterations", arguments.password.iterations,
                       "PBKDF2 iterations; with --scram, 4096 by default and at least")
          ->check(CLI::Range(1U, tern::auth::PasswordHash::kIterationsMax).description(""))
          ->type_name("N")
          ->capture_default_str();
  passwd->callback([&arguments, iterations] {
    // The count that the broker announces for unknown users, so that it reveals no user name.
    if (arguments.password.scram && iterations->count() == 0) {
      arguments.password.iterations = tern::auth::ScramUser::kIterationsMin;
    }
    arguments.command = [&] { return Passwd(arguments); };
  });
}

const char* DescribeGroup(std::string_view name) {
  if (name == "clients") return "List, search, inspect and disconnect clients";
  if (name == "files") return "List the users, rules and bans that a node has loaded from files";
  if (name == "cluster")
    return "Inspect the cluster; drain, resume and remove nodes; rebalance clients";
  if (name == "sessions") return "List, inspect and delete durable sessions";
  if (name == "subscriptions") return "List subscriptions";
  if (name == "topics") return "Show the message rates of declared topic filters";
  if (name == "retained") return "List, read and delete retained messages";
  if (name == "hook") return "Inspect hooks, the calls to plugins";
  if (name == "bridge") return "Inspect bridges; skip a message or delete a queue";
  if (name == "config") return "Show, validate, convert and reload the configuration";
  return "";
}

// The commands of one subject: "clients".
CLI::App& Group(CLI::App& app, const char* name) {
  const auto is_it = [name](const CLI::App* command) { return command->get_name() == name; };
  if (const auto there = app.get_subcommands(is_it); !there.empty()) return *there.front();
  return *app.add_subcommand(name, DescribeGroup(name))->require_subcommand(1);
}

void AddConfig(CLI::App& app, Arguments& arguments) {
  CLI::App& config = Group(app, "config");
  CLI::App* check =
      config.add_subcommand("check", "Validate a configuration and the files it references");
  check->add_option("FILE", arguments.config_file, "Configuration file: YAML or mosquitto.conf");
  check->add_option("--set", arguments.sets, "Override one configuration key; may be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  check->callback([&] {
    arguments.command = [&] {
      return ctl::CheckConfiguration(arguments.config_file, arguments.sets, arguments.output);
    };
  });
  CLI::App* convert =
      config.add_subcommand("convert", "Print the YAML that is equivalent to a mosquitto.conf");
  convert->add_option("FILE", arguments.config_file, "Mosquitto's configuration file")->required();
  convert->callback([&] {
    arguments.command = [&] {
      return ctl::ConvertConfiguration(arguments.config_file, arguments.output);
    };
  });
  config.add_subcommand("reload", "Reload the node's configuration and the files it references")
      ->callback([&] {
        arguments.command = [&] { return ctl::Reload(arguments.port(), arguments.output); };
      });
}

void AddParameter(CLI::App& command, const ctl::Parameter& parameter, std::string& value) {
  using enum ctl::Parameter::Kind;
  if (parameter.kind == kFlag) {
    command.add_flag_callback(
        parameter.name, [&value] { value = "true"; }, parameter.help);
    return;
  }
  CLI::Option* option = command.add_option(parameter.name, value, parameter.help);
  if (parameter.kind == kArgument) option->required();
  if (parameter.kind == kNumber)
    option->type_name("N")->check(CLI::Range(0U, UINT32_MAX).description(""));
}

void AddAdminCommands(CLI::App& app, Arguments& arguments) {
  for (const ctl::AdminCommand& admin : ctl::AdminCommands()) {
    CLI::App* command = Group(app, admin.group).add_subcommand(admin.name, admin.help);
    ctl::AdminPort::Fields& fields = arguments.fields.emplace_back();
    for (const ctl::Parameter& parameter : admin.parameters)
      fields.emplace_back(parameter.field, "");
    for (std::size_t i = 0; i < fields.size(); ++i) {
      AddParameter(*command, admin.parameters[i], fields[i].second);
    }
    command->callback([&] {
      arguments.command = [&] {
        return ctl::Run(admin, arguments.port(), fields, arguments.output);
      };
    });
  }
}

void AddMemberCommands(CLI::App& app, Arguments& arguments) {
  ctl::MemberArguments& member = arguments.member;
  const auto add = [&](const char* name, const char* help, auto run) {
    CLI::App* command = Group(app, "cluster").add_subcommand(name, help);
    command->add_option("NODE", member.node, "Node name")->required();
    command->callback([&arguments, run] {
      arguments.command = [&arguments, run] {
        return run(arguments.port(), arguments.member, arguments.output);
      };
    });
    return command;
  };
  CLI::App* drain =
      add("drain", "Move clients and leadership off a node until it is resumed", &ctl::DrainMember);
  drain->add_flag("--force", member.force,
                  "Drain the node even if no other one serves, or the quorum is at risk");
  CLI::Option* wait = drain->add_flag_callback(
      "--wait", [&member] { member.wait = true; },
      "Wait until the node is drained, for up to 60 s; the default on a terminal");
  drain
      ->add_flag_callback(
          "--no-wait", [&member] { member.wait = false; },
          "Return once the drain has started; the default in scripts")
      ->excludes(wait);
  add("leave", "Remove a node permanently, after moving its replicas to other nodes",
      &ctl::RemoveMember)
      ->add_flag("--force", member.force, "Remove the node even if that reduces fault tolerance");
}

void AddRebalance(CLI::App& app, Arguments& arguments) {
  ctl::RebalanceArguments& rebalance = arguments.rebalance;
  CLI::App* command =
      Group(app, "cluster")
          .add_subcommand("rebalance",
                          "Spread clients evenly, by disconnecting each node's surplus");
  CLI::Option* rate =
      command->add_option("--rate", rebalance.rate, "Disconnects per second, 1 to 10000")
          ->type_name("N")
          ->check(CLI::Range(1U, 10'000U).description(""))
          ->capture_default_str();
  CLI::Option* timeout = command
                             ->add_option("--reconnect-timeout", rebalance.reconnect_timeout_s,
                                          "Stop if clients stay away this long, 1s to 1h")
                             ->type_name("DURATION")
                             ->transform(CLI::Validator(ConvertToSeconds, ""))
                             ->check(CLI::Range(1U, 3600U).description(""))
                             ->capture_default_str();
  CLI::Option* wait = command->add_flag_callback(
      "--wait", [&rebalance] { rebalance.wait = true; },
      "Show progress until the end; the default on a terminal");
  command
      ->add_flag_callback(
          "--no-wait", [&rebalance] { rebalance.wait = false; },
          "Return once it has started; the default in scripts")
      ->excludes(wait);
  CLI::Option* status =
      command->add_flag("--status", rebalance.status, "Only show the running or last rebalance")
          ->excludes(rate, timeout, wait);
  command->add_flag("--stop", rebalance.stop, "Stop the running rebalance")
      ->excludes(rate, timeout, wait, status);
  command->callback([&] {
    arguments.command = [&] {
      return ctl::Rebalance(arguments.port(), arguments.rebalance, arguments.output);
    };
  });
}

void AddMessages(CLI::App& app, Arguments& arguments) {
  CLI::App* get = Group(app, "retained").add_subcommand("get", "Show a topic's retained message");
  get->add_option("TOPIC", arguments.topic, "Topic name")->required();
  get->add_flag("--raw", arguments.raw, "Write only the raw payload");
  get->callback([&] {
    arguments.command = [&] {
      return ctl::GetRetained(arguments.port(), arguments.topic, arguments.raw, arguments.output);
    };
  });

  CLI::App* purge =
      Group(app, "retained")
          .add_subcommand("purge", "Delete all retained messages that match a filter");
  purge->add_option("FILTER", arguments.topic, "Topic filter")->required();
  purge->callback([&] {
    arguments.command = [&] {
      return ctl::PurgeRetained(arguments.port(), arguments.topic, arguments.output);
    };
  });

  ctl::PublishArguments& publish = arguments.publish;
  CLI::App* command = app.add_subcommand("publish", "Publish a message");
  command->add_option("TOPIC", publish.topic, "Topic name")->required();
  CLI::Option* text = command->add_option("-m,--message", publish.text, "Payload");
  command->add_option("-f,--file", publish.file, "Read the payload from this file (- for stdin)")
      ->excludes(text);
  command->add_option("-q,--qos", publish.qos, "QoS: 0, 1 or 2")
      ->type_name("QOS")
      ->check(CLI::Range(0U, 2U).description(""));
  command->add_flag("-r,--retain", publish.retain,
                    "Retain the message; an empty payload deletes the retained message");
  command
      ->add_option("--expiry", publish.expiry_s,
                   "Message expiry interval: seconds, or such as 1h30m")
      ->type_name("DURATION")
      ->transform(CLI::Validator(ConvertToSeconds, ""));
  command->add_option("--content-type", publish.content_type, "Content type (MQTT 5.0)");
  command->add_option("--response-topic", publish.response_topic, "Response topic (MQTT 5.0)");
  command
      ->add_option("--property", publish.user_properties,
                   "User property (MQTT 5.0); may be repeated")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  command->callback([&] {
    arguments.command = [&] {
      return ctl::Publish(arguments.port(), arguments.publish, arguments.output);
    };
  });
}

void AddTrace(CLI::App& app, Arguments& arguments) {
  CLI::App* trace = app.add_subcommand(
      "trace", "Trace messages live: received, matched, queued, sent, acknowledged, dropped");
  trace->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, const char* argument,
                       const char* meaning, std::string& of) {
    CLI::App* command = trace->add_subcommand(name, help);
    command->add_option(argument, of, meaning)->required();
    command
        ->add_option("--duration", arguments.trace.duration_s,
                     "Stop after this time, 1s to 1h; a bare number is seconds")
        ->type_name("DURATION")
        ->transform(CLI::Validator(ConvertToSeconds, ""))
        ->check(CLI::Range(1U, 3600U).description(""))
        ->capture_default_str();
    command
        ->add_option("--events", arguments.trace.events_max,
                     "Stop after this many events, 1 to 10000")
        ->type_name("N")
        ->check(CLI::Range(1U, 10'000U).description(""))
        ->capture_default_str();
    command->callback([&] {
      arguments.command = [&] {
        return ctl::FollowTrace(arguments.port(), arguments.trace, arguments.output);
      };
    });
  };
  add("client", "Trace messages from and to a client", "CLIENT", "Client identifier",
      arguments.trace.client_id);
  add("topic", "Trace messages whose topic matches a filter", "FILTER", "Topic filter",
      arguments.trace.filter);
}

// A repeatable option whose values are CLIENT=VALUE.
CLI::Option* AddClientMap(CLI::App& command, const char* name, const char* form, const char* help,
                          std::map<std::string, std::string, std::less<>>& values) {
  const auto store = [&values](const std::vector<std::string>& pairs) {
    for (const std::string& pair : pairs) {
      const std::size_t equals = pair.find('=');
      values[pair.substr(0, equals)] = pair.substr(equals + 1);
    }
  };
  return command.add_option_function<std::vector<std::string>>(name, store, help)
      ->type_name(form)
      ->check([form](const std::string& pair) {
        return pair.find('=') == std::string::npos ? std::string("expected ") + form
                                                   : std::string();
      })
      ->allow_extra_args(false)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
}

void AddMosquittoImport(CLI::App& command, Arguments& arguments) {
  ctl::mosquitto::ImportArguments& mosquitto = arguments.mosquitto;
  ctl::mosquitto::PlanOptions& plan = mosquitto.plan;
  CLI::Option* lines = command.get_option("FILE")->required(false);
  CLI::Option* database =
      command
          .add_option("--mosquitto-db", mosquitto.file,
                      "Import retained messages, sessions and queues from this mosquitto.db")
          ->type_name("FILE")
          ->excludes(lines);
  for (CLI::Option* option : {
           command.add_flag("--dry-run", mosquitto.dry_run, "Check and report; import nothing"),
           command.add_flag("--force", mosquitto.force,
                            "Import the rest although problems were reported"),
           command.add_flag_callback(
               "--replace", [&plan] { plan.replace_sessions = plan.replace_retained = true; },
               "Overwrite existing sessions and retained topics instead of keeping them"),
           command.add_flag_callback(
               "--replace-sessions", [&plan] { plan.replace_sessions = true; },
               "Overwrite existing sessions, but keep existing retained topics"),
           AddClientMap(command, "--owner", "CLIENT=USER",
                        "User who may resume this session (empty: anonymous); may be repeated",
                        plan.owners.by_client_id),
           command
               .add_option_function<std::string>(
                   "--default-owner",
                   [&plan](const std::string& user) { plan.owners.fallback = user; },
                   "Owner of sessions whose user the file does not tell (empty: anonymous)")
               ->type_name("USER"),
           command
               .add_option_function<std::string>(
                   "--user-names",
                   [&plan](const std::string& word) {
                     plan.owners.keep_user_names = word == "keep";
                   },
                   "Keep or drop the file's user names; default: keep those that the node verifies")
               ->transform(CLI::IsMember({"keep", "drop"}, CLI::ignore_case)),
           AddClientMap(command, "--bridge", "CLIENT=NAME",
                        "Bridge that gets the queue of this session; may be repeated",
                        plan.bridge_by_client_id),
       }) {
    option->needs(database);
  }
  command.callback([&arguments, lines, database] {
    if (lines->empty() && database->empty()) throw CLI::RequiredError("FILE or --mosquitto-db");
    arguments.backup.sealed = false;
    arguments.command = [&arguments, database] {
      return database->empty() ? ctl::Restore(arguments.port(), arguments.backup, arguments.output)
                               : ctl::mosquitto::ImportDatabase(
                                     arguments.port(), arguments.mosquitto, arguments.output);
    };
  });
}

void AddBackup(CLI::App& app, Arguments& arguments) {
  using Do = Answer (*)(const ctl::AdminPort&, const ctl::BackupArguments&, Output);
  const auto add = [&](const char* name, const char* help, const char* file, bool sealed, Do run) {
    CLI::App* command = app.add_subcommand(name, help);
    command->add_option("FILE", arguments.backup.file, file)->required();
    if (run == &ctl::Backup) {
      command->add_flag(
          "--history", arguments.backup.history,
          "Include all records of streams, not only unfinished ones and dead letters");
    }
    command->callback([&arguments, sealed, run] {
      arguments.backup.sealed = sealed;
      arguments.command = [&arguments, run] {
        return run(arguments.port(), arguments.backup, arguments.output);
      };
    });
    return command;
  };
  add("backup", "Back up durable sessions, retained messages, wills, users, streams and queues",
      "Output file (- for stdout), compressed if it ends in .zst or .gz.\n"
      "It appears only once the backup is complete",
      true, &ctl::Backup);
  add("restore", "Restore a backup into a broker without sessions or retained messages",
      "Backup file (- for stdin), which may be compressed", true, &ctl::Restore)
      ->add_flag(
          "--replace", arguments.backup.replace,
          "Restore into a non-empty broker, overwriting sessions and topics found in the backup");
  add("export", "Export sessions and retained messages as JSON lines",
      "Output file (- for stdout), compressed if it ends in .zst or .gz", false, &ctl::Backup);
  AddMosquittoImport(
      *add("import",
           "Import JSON lines written by export, overwriting matching sessions and topics,\n"
           "or Mosquitto's persistence file",
           "Input file (- for stdin), which may be compressed", false, &ctl::Restore),
      arguments);
}

void AddConnectionOptions(CLI::App& app, ctl::ConnectionOptions& options) {
  app.add_option("--endpoint", options.endpoints,
                 "Admin port of any node: HOST:PORT, or an http:// or https:// URL.\n"
                 "With several, separated by commas, the first ready one is used")
      ->type_name("ENDPOINT")
      ->envname("TERNCTL_ENDPOINT")
      ->default_str(ctl::kDefaultEndpoint)
      ->allow_extra_args(false)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  app.add_option("--token-file", options.token_file, "File whose first word is the admin API token")
      ->envname("TERNCTL_TOKEN_FILE");
  app.add_option("--ca-file", options.ca_file,
                 "CA certificates (PEM) that verify the node, instead of the system's")
      ->envname("TERNCTL_CA_FILE");
  app.add_option("--cert-file", options.cert_file, "Client certificate (PEM) for mTLS")
      ->envname("TERNCTL_CERT_FILE");
  app.add_option("--key-file", options.key_file, "Private key (PEM) of the client certificate")
      ->envname("TERNCTL_KEY_FILE");
  app.add_option("--tls-server-name", options.tls_server_name,
                 "Name to verify in the node's certificate, instead of the endpoint's host")
      ->envname("TERNCTL_TLS_SERVER_NAME");
}

// To the command, or else to those below it.
void AddTenantOption(CLI::App& command, std::string& tenant) {
  const auto commands = command.get_subcommands([](CLI::App*) { return true; });
  for (CLI::App* each : commands) AddTenantOption(*each, tenant);
  if (!commands.empty()) return;
  CLI::Option* option =
      command.add_option("--tenant", tenant, "Act within this tenant, with its local names")
          ->type_name("NAME")
          ->check([](const std::string& name) {
            return tern::tenancy::IsValidName(name) ? "" : tern::tenancy::kNameRule;
          });
  if (CLI::Option* database = command.get_option_no_throw("--mosquitto-db"))
    option->excludes(database);
}

void AddCommands(CLI::App& app, Arguments& arguments) {
  AddConnectionOptions(app, arguments.connection);
  app.add_option_function<std::string>(
         "-o,--output",
         [&](const std::string& format) {
           arguments.output =
               tern::EqualsIgnoringCase(format, "json") ? Output::kJson : Output::kTable;
         },
         "Output format: table (default) or json")
      ->type_name("FORMAT")
      ->check([](const std::string& format) {
        return tern::EqualsIgnoringCase(format, "table") || tern::EqualsIgnoringCase(format, "json")
                   ? ""
                   : "expected table or json";
      });
  app.require_subcommand(1);
  app.fallthrough();
  app.add_subcommand("version", "Print the version")->callback([&] {
    arguments.command = [&] { return Version(arguments.output); };
  });
  CLI::App* help = app.add_subcommand("help", "Describe a command");
  help->add_option("COMMAND", arguments.help_words, "A command, such as: clients list");
  help->callback(
      [&] { arguments.command = [&] { return ctl::ShowHelp(app, arguments.help_words); }; });
  CLI::App* health =
      app.add_subcommand("health", "Check a node's liveness and readiness, and list problems");
  health->add_flag("--live", arguments.live_only, "Check liveness only");
  health->callback([&] {
    arguments.command = [&] {
      return ctl::Health(arguments.connection, arguments.live_only, arguments.output);
    };
  });
  AddAdminCommands(app, arguments);
  AddMemberCommands(app, arguments);
  AddRebalance(app, arguments);
  const auto select = [&arguments](const ctl::PortCommand& run) {
    arguments.command = [&arguments, run] { return run(arguments.port(), arguments.output); };
  };
  ctl::AddTenantCommands(app, select);
  ctl::AddAccountCommands(app, select);
  ctl::AddExplainCommand(app, select);
  ctl::AddStreamCommands(app, select);
  AddMessages(app, arguments);
  AddTrace(app, arguments);
  AddBackup(app, arguments);
  for (const char* name :
       {"clients", "sessions", "subscriptions", "retained", "publish", "trace", "explain", "stream",
        "queue", "sink", "user", "ban", "export", "import"}) {
    AddTenantOption(*app.get_subcommand(name), arguments.connection.tenant);
  }
  AddConfig(app, arguments);
  AddPasswd(app, arguments);
  CLI::App* completion = app.add_subcommand("completion", "Print a shell completion script");
  completion->require_subcommand(1);
  completion->add_subcommand("bash", "For bash: source <(ternctl completion bash)")->callback([&] {
    arguments.command = [] { return Answer{0, std::string(ctl::BashCompletion()), {}}; };
  });
}

Answer Complete(const CLI::App& app, const std::vector<std::string>& words) {
  Answer answer;
  for (const std::string& word : ctl::NextWords(app, std::span(words).subspan(1))) {
    answer.output += word + "\n";
  }
  return answer;
}

Answer Run(int argc, char** argv) {
  const std::vector<std::string> words(argv + 1, argv + argc);
  Arguments arguments;
  CLI::App app("Command-line administration tool for TernMQ", "ternctl");
  app.footer(kFooter);
  ctl::UseHelpLayout(app);
  app.set_version_flag("--version",
                       "ternctl " + std::string(tern::config::Version()) + " (commit " +
                           std::string(tern::GetCommit()) + ")",
                       "Print the version and the commit, and exit");
  AddCommands(app, arguments);
  ctl::AddCommandAliases(app);
  if (!words.empty() && words.front() == "complete") return Complete(app, words);
  try {
    app.parse(argc, argv);
  } catch (const CLI::CallForHelp&) {
    return {0, app.help(), {}};
  } catch (const CLI::CallForVersion& version) {
    return {0, std::string(version.what()) + "\n", {}};
  } catch (const CLI::CallForAllHelp&) {
    return {0, app.help("", CLI::AppFormatMode::All), {}};
  } catch (const CLI::ParseError& error) {
    const std::string wrong = ctl::WrongWord(app, words);
    return {ctl::kUsage,
            {},
            "ternctl: " + (wrong.empty() ? error.what() : wrong) + "\nTry ternctl --help.\n"};
  }
  try {
    return arguments.command();
  } catch (const std::exception& error) {
    return ctl::Failure(error.what());
  }
}

}  // namespace

int main(int argc, char** argv) {
  curl_global_init(CURL_GLOBAL_DEFAULT);
  const Answer answer = Run(argc, argv);
  std::cout << answer.output << std::flush;
  std::cerr << answer.problem;
  // What nobody could read is not done.
  return std::cout ? answer.exit_code : ctl::kFailed;
}
