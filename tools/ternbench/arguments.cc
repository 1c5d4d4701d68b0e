#include "tools/ternbench/arguments.h"

#include <CLI/CLI.hpp>
#include <random>
#include <utility>

namespace tern::bench {
namespace {

constexpr const char* kAbout =
    "Puts load on an MQTT broker, checks that every message arrives once, in order and intact, "
    "and\n"
    "measures throughput, latency and the broker's CPU time and memory.\n\n"
    "Exit codes: 0 all right; 1 a message was lost (QoS 1 and 2), repeated, reordered or changed, "
    "or\n"
    "the broker refused or closed a connection; 2 usage.";

void AddHosts(CLI::App& app, Settings& settings) {
  app.add_option("-H,--host", settings.hosts, "Brokers, HOST:PORT; clients go round robin")
      ->delimiter(',')
      ->capture_default_str();
  app.add_flag("--tls", settings.tls.enabled, "Over TLS; each connection makes a full handshake");
  app.add_option("--ca", settings.tls.ca, "Authority that signed the broker's certificate")
      ->needs("--tls");
  app.add_option("--cert", settings.tls.cert, "Certificate to show")->needs("--tls");
  app.add_option("--key", settings.tls.key, "Its key")->needs("--tls");
  app.add_option("--server-name", settings.tls.server_name, "Name to ask for (SNI)")
      ->needs("--tls");
  app.add_option("--tls-version", settings.tls.version, "12 or 13 only")
      ->needs("--tls")
      ->check(CLI::IsMember({12, 13}));
  app.add_flag_callback(
      "--ws", [&settings] { settings.websocket_path = "/mqtt"; }, "Over WebSocket, path /mqtt");
  app.add_option("--ws-path", settings.websocket_path, "Over WebSocket, with this path");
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
                 "Measured interval; with --count its upper bound")
      ->capture_default_str();
  app.add_option("--warmup", settings.warmup_s, "Seconds of load before it")->capture_default_str();
  app.add_option("--drain", settings.drain_s, "At most so long for what is on its way at the end")
      ->capture_default_str();
  app.add_option("--stall", settings.stall_s, "No answer for so many seconds is a stall")
      ->capture_default_str();
  app.add_option("--setup-timeout", settings.setup_s, "Bound on connecting all clients, seconds")
      ->capture_default_str();
  app.add_option("--source-addresses", settings.source_addresses,
                 "Connect to 127.0.0.0/8 from so many 127.x.y.z addresses (0: as needed)");
  app.add_option("--threads", settings.threads, "Threads that make load")->capture_default_str();
  app.add_option("--pid", settings.pids, "Processes of the broker: measure their CPU and memory")
      ->delimiter(',');
  app.add_option("--seed", settings.seed, "Tells runs apart in client ids, topics and payloads");
  app.add_option("--prefix", settings.prefix, "First topic level")->capture_default_str();
  app.add_option("--json", settings.json, "Write the result as JSON to this file, or - for stdout");
  app.add_option("--label", settings.label, "Goes into the output as it is");
  app.add_flag("-q,--quiet", settings.quiet, "No progress lines");
}

void AddLoad(CLI::App& app, Settings& settings) {
  app.add_option("-w,--window", settings.window,
                 "Closed loop: on their way at once, for each publisher or client")
      ->capture_default_str();
  app.add_option("-r,--rate", settings.rate,
                 "Open loop: so many a second in all, latency from the intended time (0: closed)")
      ->capture_default_str();
  app.add_option("-n,--count", settings.count, "Measure so many (0: what fits into the time)");
}

void AddMessages(CLI::App& app, Settings& settings) {
  AddLoad(app, settings);
  app.add_option("--qos", settings.qos, "QoS of the messages")->capture_default_str();
  app.add_option("-b,--payload", settings.payload_bytes, "Payload bytes, at least 24")
      ->capture_default_str();
  app.add_option("--topics", settings.topics, "Topics of each publisher, used in turn")
      ->capture_default_str();
  app.add_flag("--retain", settings.retain, "Messages are retained (and cleared at the end)");
  app.add_flag("--durable", settings.durable, "Sessions outlive connections (erased at the end)");
  app.add_option("--publish-host", settings.publish_hosts, "Brokers of the publishers")
      ->delimiter(',');
}

void AddSubscribers(CLI::App& app, Settings& settings) {
  app.add_option("--subscriber-qos", settings.subscriber_qos,
                 "QoS of the subscriptions (default: that of the messages)");
  app.add_flag("--wildcard", settings.wildcard, "Subscribe with + instead of every topic");
  app.add_flag("--shared", settings.shared, "One shared subscription for each group");
  app.add_option("--subscribe-host", settings.subscribe_hosts, "Brokers of the subscribers")
      ->delimiter(',');
  app.add_flag("--cross", settings.cross, "Subscribers one host further than their publishers");
}

CLI::App* AddScenario(CLI::App& app, Settings& settings, Scenario scenario, const char* about) {
  CLI::App* sub = app.add_subcommand(std::string(Name(scenario)), about);
  sub->callback([&settings, scenario] { settings.scenario = scenario; });
  AddHosts(*sub, settings);
  AddRun(*sub, settings);
  return sub;
}

void AddClientScenarios(CLI::App& app, Settings& settings) {
  CLI::App* connect = AddScenario(app, settings, Scenario::kConnect, "Connect and close");
  AddLoad(*connect, settings);
  connect->add_option("-c,--clients", settings.clients, "Connections at once");
  connect->add_flag("--subscribe", settings.with_subscription, "Each subscribes once");
  connect->add_flag("--no-disconnect", settings.no_disconnect, "Close without DISCONNECT");
  connect->add_flag("--durable", settings.durable, "Sessions outlive connections");

  CLI::App* idle =
      AddScenario(app, settings, Scenario::kIdle, "Hold idle connections; memory for each");
  CLI::App* reconnect = AddScenario(app, settings, Scenario::kReconnect,
                                    "Hold connections that you break; time until each is back");
  for (CLI::App* sub : {idle, reconnect}) {
    sub->add_option("-c,--clients", settings.clients, "Connections");
    sub->add_flag("--subscribe", settings.with_subscription, "Each subscribes to its own topic");
    sub->add_flag("--durable", settings.durable, "Sessions outlive connections");
  }

  CLI::App* subscribe =
      AddScenario(app, settings, Scenario::kSubscribe, "Subscribe to new filters; time to SUBACK");
  AddLoad(*subscribe, settings);
  subscribe->add_option("-c,--clients", settings.clients, "Clients");
  subscribe->add_option("--qos", settings.subscriber_qos, "QoS of the subscriptions");
  subscribe->add_flag("--wildcard", settings.wildcard, "Filters end in +");
  subscribe->add_flag("--unsubscribe", settings.unsubscribe, "Take each filter away again");
  subscribe->add_flag("--durable", settings.durable, "Sessions outlive connections");
}

void AddFlowScenarios(CLI::App& app, Settings& settings) {
  CLI::App* publish =
      AddScenario(app, settings, Scenario::kPublish, "Publish what nobody subscribes to");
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
    sub->add_option("-P,--publishers", settings.publishers, "Publishers in each group");
    sub->add_option("-S,--subscribers", settings.subscribers, "Subscribers in each group");
    sub->add_option("-g,--groups", settings.flows, "Groups that share no topic");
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
  if (!given("--seed")) settings.seed = std::random_device{}();
}

}  // namespace

std::variant<Settings, EndNow> ParseArguments(int argc, const char* const* argv) {
  Settings settings;
  CLI::App app(kAbout, "ternbench");
  app.set_version_flag("--version", "ternbench " TERN_VERSION);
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
