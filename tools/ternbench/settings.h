// What to run: everything the command line can say, and nothing else. Immutable once a run starts.
//
// Clients that publish to each other form a *flow*: some publishers and some subscribers that share
// topics. A flow lives in one thread, so that its accounting needs no synchronisation.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/ternbench/wire.h"

namespace tern::bench {

enum class Scenario {
  kConnect,
  kIdle,
  kReconnect,
  kPublish,
  kSubscribe,
  kOneToOne,
  kFanIn,
  kFanOut
};
std::string_view Name(Scenario scenario);

// How to speak TLS.
struct TlsSettings {
  bool enabled = false;
  bool resume = false;
  std::string ca;  // file; empty: whatever certificate the broker shows is taken
  std::string cert;
  std::string key;
  std::string server_name;  // asked for by SNI
  std::string groups;       // for the key exchange; empty: as OpenSSL is configured
  unsigned version = 0;     // 12 or 13 only; 0: what both sides like best
};

struct Settings {
  Scenario scenario = Scenario::kOneToOne;

  // HOST:PORT. Clients are placed round robin; the two specific lists win where they are given.
  std::vector<std::string> hosts{"127.0.0.1:1883"};
  std::vector<std::string> publish_hosts;
  std::vector<std::string> subscribe_hosts;
  bool cross = false;  // a flow's subscribers start one host further than its publishers
  Version version = Version::k311;
  TlsSettings tls;
  std::string websocket_path;  // empty: plain TCP
  std::string user;
  std::string password;

  unsigned flows = 1;        // pairs, or groups of publishers and subscribers
  unsigned publishers = 1;   // in each flow
  unsigned subscribers = 1;  // in each flow; 0 in the publish scenario
  unsigned topics = 1;       // of each publisher, used in turn
  unsigned clients = 1;      // without flows: connections, or connections at once
  unsigned qos = 0;
  unsigned subscriber_qos = 0;  // of the subscriptions
  std::uint64_t payload_bytes = 64;
  bool retain = false;
  bool durable = false;   // sessions that outlive their connection
  bool wildcard = false;  // subscribe with one + filter instead of every topic
  bool shared = false;    // all subscribers of a flow in one shared subscription
  std::string prefix = "tb";
  bool incompressible = false;
  std::string replay;  // a subscription that delivers the messages of an earlier run

  unsigned window = 1;  // closed loop: messages in flight per publisher (requests per client)
  double rate = 0;      // open loop: messages (requests) a second of the whole run; 0: closed
  double seconds = 5;   // measured interval, or its bound where count is given
  double warmup_s = 1;
  std::uint64_t count = 0;  // messages (requests) to measure; 0: as many as fit into the time
  double setup_s = 60;      // bound on connecting and subscribing
  double drain_s = 10;      // bound on waiting for what is still on its way at the end
  double stall_s = 3;       // no delivery for so long with a full window is a stall

  bool with_subscription = false;  // connect, idle, reconnect
  bool unsubscribe = false;        // subscribe: remove each filter again
  bool no_disconnect = false;      // connect: close without DISCONNECT
  unsigned source_addresses = 0;   // 127.x.y.z addresses to connect from; 0: as many as are needed

  std::vector<int> pids;  // processes of the broker to charge
  unsigned threads = 1;
  std::uint64_t seed = 0;  // 0: drawn and printed
  std::string json;        // file, or - for standard output; empty: none
  std::string label;       // goes into the output as it is
  bool quiet = false;      // no progress lines
};

// True where messages are delivered to subscribers of the run.
inline bool Delivers(const Settings& settings) {
  return settings.scenario == Scenario::kOneToOne || settings.scenario == Scenario::kFanIn ||
         settings.scenario == Scenario::kFanOut;
}
// True where flows run (with or without subscribers).
inline bool HasFlows(const Settings& settings) {
  return Delivers(settings) || settings.scenario == Scenario::kPublish;
}
// Connections open at the same time.
std::uint64_t Connections(const Settings& settings);
// What stands in client identifiers and topics to tell runs apart: the seed in hexadecimal.
std::string RunName(const Settings& settings);

// The first thing that is wrong with `settings`, as a sentence that names the option; empty if they
// can be run.
std::string Problem(const Settings& settings);

}  // namespace tern::bench
