#include "tools/ternbench/arguments.h"

#include <CLI/CLI.hpp>
#include <random>
#include <utility>

namespace tern::bench {
namespace {

constexpr const char* kAbout =
    "Load generator for MQTT brokers. Verifies that every message arrives once, in order and "
    "intact,\n"
    "and measures throughput, latency and the broker's CPU time and memory.\n"
    "\n"
    "Exit codes: 0 passed; 1 a message was lost (QoS 1 and 2), duplicated, reordered or corrupted, "
    "or\n"
    "the broker rejected or closed a connection; 2 usage error.";

void AddHosts(CLI::App& app, Settings& settings) {
  app.add_option("-H,--host", settings.hosts,
                 "Brokers as HOST:PORT; clients are assigned round robin")
      ->delimiter(',')
      ->capture_default_str();
  app.add_flag("--tls", settings.tls.enabled, "Use TLS, with a full handshake per connection");
  app.add_flag("--tls-resume", settings.tls.resume,
               "Resume TLS sessions from tickets instead; fails if the broker declines one")
      ->needs("--tls");
  app.add_option("--ca", settings.tls.ca, "CA file that verifies the broker's certificate")
      ->needs("--tls");
  app.add_option("--cert", settings.tls.cert, "Client certificate file")->needs("--tls");
  app.add_option("--key", settings.tls.key, "Client private key file")->needs("--tls");
  app.add_option("--server-name", settings.tls.server_name, "TLS server name (SNI)")
      ->needs("--tls");
  app.add_option("--tls-groups", settings.tls.groups,
                 "Key exchange groups to offer, such as X25519:P-256")
      ->needs("--tls");
  app.add_option("--tls-version", settings.tls.version, "Use only this TLS version: 12 or 13")
      ->needs("--tls")
      ->check(CLI::IsMember({12, 13}));
  app.add_flag_callback(
      "--ws", [&settings] { settings.websocket_path = "/mqtt"; },
      "Use WebSocket with the path /mqtt");
  app.add_option("--ws-path", settings.websocket_path, "Use WebSocket with this path");
  app.add_option("--user", settings.user, "User name");
  app.add_option("--password", settings.password, "Password");
  app.add_option_function<unsigned>(
         "--mqtt",
         [&settings](const unsigned version) {
           settings.version = version == 5 ? Version::k5 : Version::k311;
         },
         "Protocol: 4 is MQTT 3.1.1, 5 is MQTT 5.0 (default 4)")
      ->check(CLI::IsMember({4, 5}));
}

void AddRun(CLI::App& app, Settings& settings) {
  app.add_option("-s,--seconds", settings.seconds,
                 "Measurement time, in seconds; an upper bound with --count")
      ->capture_default_str();
  app.add_option("--warmup", settings.warmup_s, "Warm-up time, in seconds")->capture_default_str();
  app.add_option("--drain", settings.drain_s,
                 "Maximum wait for in-flight messages at the end, in seconds")
      ->capture_default_str();
  app.add_option("--stall", settings.stall_s, "Seconds without a response that count as a stall")
      ->capture_default_str();
  app.add_option("--setup-timeout", settings.setup_s,
                 "Timeout for connecting all clients, in seconds")
      ->capture_default_str();
  app.add_option("--source-addresses", settings.source_addresses,
                 "Number of 127.x.y.z source addresses for loopback brokers (0: automatic)");
  app.add_option("--threads", settings.threads, "Load generator threads")->capture_default_str();
  app.add_option("--pid", settings.pids, "Broker process IDs, to measure their CPU and memory")
      ->delimiter(',');
  app.add_option("--seed", settings.seed, "Seed for client identifiers, topics and payloads");
  app.add_option("--prefix", settings.prefix, "First topic level")->capture_default_str();
  app.add_option("--json", settings.json, "Write the result as JSON to this file, or - for stdout");
  app.add_option("--label", settings.label, "Label to include in the output");
  app.add_flag("-q,--quiet", settings.quiet, "Do not print progress");
}

void AddLoad(CLI::App& app, Settings& settings) {
  app.add_option("-w,--window", settings.window,
                 "Closed loop: requests in flight per publisher or client")
      ->capture_default_str();
  app.add_option("-r,--rate", settings.rate,
                 "Open loop: total rate per second; latency counts from the scheduled time (0: "
                 "closed loop)")
      ->capture_default_str();
  app.add_option("-n,--count", settings.count,
                 "Number of operations to measure (0: run for --seconds)");
}

void AddMessages(CLI::App& app, Settings& settings) {
  AddLoad(app, settings);
  app.add_option("--qos", settings.qos, "QoS of the messages")->capture_default_str();
  app.add_option("-b,--payload", settings.payload_bytes, "Payload size in bytes, at least 24")
      ->capture_default_str();
  app.add_flag("--incompressible", settings.incompressible,
               "Give each message different filler bytes");
  app.add_option("--topics", settings.topics, "Topics per publisher, used round robin")
      ->capture_default_str();
  app.add_flag("--retain", settings.retain, "Publish retained messages (cleared at the end)");
  app.add_flag("--durable", settings.durable, "Use durable sessions (deleted at the end)");
  app.add_option("--publish-host", settings.publish_hosts, "Brokers for the publishers")
      ->delimiter(',');
}

void AddSubscribers(CLI::App& app, Settings& settings) {
  app.add_option("--subscriber-qos", settings.subscriber_qos,
                 "QoS of the subscriptions (default: --qos)");
  app.add_flag("--wildcard", settings.wildcard,
               "Subscribe with a + wildcard instead of to each topic");
  app.add_flag("--shared", settings.shared, "Use one shared subscription per group");
  app.add_option("--replay", settings.replay,
                 "Publish nothing: read what a run with the same --seed, --count and publishers "
                 "has published, through this subscription, such as $stream/NAME@earliest")
      ->needs("--seed")
      ->needs("--count");
  app.add_option("--subscribe-host", settings.subscribe_hosts, "Brokers for the subscribers")
      ->delimiter(',');
  app.add_flag("--cross", settings.cross,
               "Connect subscribers to the next host after their publishers' host");
}

CLI::App* AddScenario(CLI::App& app, Settings& settings, Scenario scenario, const char* about) {
  CLI::App* sub = app.add_subcommand(std::string(Name(scenario)), about);
  sub->callback([&settings, scenario] { settings.scenario = scenario; });
  AddHosts(*sub, settings);
  AddRun(*sub, settings);
  return sub;
}

void AddClientScenarios(CLI::App& app, Settings& settings) {
  CLI::App* connect =
      AddScenario(app, settings, Scenario::kConnect, "Connect and disconnect repeatedly");
  AddLoad(*connect, settings);
  connect->add_option("-c,--clients", settings.clients, "Concurrent connections");
  connect->add_flag("--subscribe", settings.with_subscription, "Subscribe once per connection");
  connect->add_flag("--no-disconnect", settings.no_disconnect, "Close without DISCONNECT");
  connect->add_flag("--durable", settings.durable, "Use durable sessions");

  CLI::App* idle = AddScenario(app, settings, Scenario::kIdle,
                               "Hold idle connections; measure memory per connection");
  CLI::App* reconnect =
      AddScenario(app, settings, Scenario::kReconnect,
                  "Hold connections while you disrupt the broker; measure reconnect time");
  for (CLI::App* sub : {idle, reconnect}) {
    sub->add_option("-c,--clients", settings.clients, "Connections");
    sub->add_flag("--subscribe", settings.with_subscription,
                  "Subscribe each client to its own topic");
    sub->add_flag("--durable", settings.durable, "Use durable sessions");
  }

  CLI::App* subscribe = AddScenario(app, settings, Scenario::kSubscribe,
                                    "Subscribe to new filters; measure SUBACK latency");
  AddLoad(*subscribe, settings);
  subscribe->add_option("-c,--clients", settings.clients, "Clients");
  subscribe->add_option("--qos", settings.subscriber_qos, "QoS of the subscriptions");
  subscribe->add_flag("--wildcard", settings.wildcard, "End each filter with a + wildcard");
  subscribe->add_flag("--unsubscribe", settings.unsubscribe, "Unsubscribe after each subscribe");
  subscribe->add_flag("--durable", settings.durable, "Use durable sessions");
}

void AddFlowScenarios(CLI::App& app, Settings& settings) {
  CLI::App* publish =
      AddScenario(app, settings, Scenario::kPublish, "Publish to topics without subscribers");
  AddMessages(*publish, settings);
  publish->add_option("-c,--publishers", settings.flows, "Publishers");

  CLI::App* pairs =
      AddScenario(app, settings, Scenario::kOneToOne, "Pairs of one publisher and one subscriber");
  AddMessages(*pairs, settings);
  AddSubscribers(*pairs, settings);
  pairs->add_option("-c,--pairs", settings.flows, "Pairs");

  CLI::App* fan_in =
      AddScenario(app, settings, Scenario::kFanIn, "Many publishers, few subscribers");
  CLI::App* fan_out =
      AddScenario(app, settings, Scenario::kFanOut, "Few publishers, many subscribers");
  for (CLI::App* sub : {fan_in, fan_out}) {
    AddMessages(*sub, settings);
    AddSubscribers(*sub, settings);
    sub->add_option("-P,--publishers", settings.publishers, "Publishers per group");
    sub->add_option("-S,--subscribers", settings.subscribers, "Subscribers per group");
    sub->add_option("-g,--groups", settings.flows, "Number of groups; groups share no topics");
  }
}

// The options of each scenario begin with other values than those of Settings.
void SetScenarioDefaults(Settings& settings, const CLI::App& sub) {
  const auto given = [&sub](const char* option) { return sub.count(option) > 0; };
  if (settings.scenario == Scenario::kPublish) settings.subscribers = 0;
  if (settings.scenario == Scenario::kFanIn && !given("--publishers")) settings.publishers = 100;
  if (settings.scenario == Scenario::kFanOut && !given("--subscribers")) {
    settings.subscribers = 1000;
  }
  if (Delivers(settings) && !given("--subscriber-qos")) settings.subscriber_qos = settings.qos;
  if (!settings.replay.empty()) settings.warmup_s = 0;
  if (!given("--seed")) settings.seed = std::random_device{}();
}

}  // namespace

std::variant<Settings, EndNow> ParseArguments(int argc, const char* const* argv,
                                              std::string_view commit) {
  Settings settings;
  CLI::App app(kAbout, "ternbench");
  app.set_version_flag("--version",
                       "ternbench " TERN_VERSION " (commit " + std::string(commit) + ")");
  app.require_subcommand(1);
  AddFlowScenarios(app, settings);
  AddClientScenarios(app, settings);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    std::ostringstream text;
    const int code = app.exit(error, text, text);
    return EndNow{text.str(), code == 0 ? 0 : 2};
  }
  SetScenarioDefaults(settings, *app.get_subcommands().front());
  if (const std::string problem = Problem(settings); !problem.empty()) {
    return EndNow{"ternbench: " + problem + "\n", 2};
  }
  return settings;
}

}  // namespace tern::bench
