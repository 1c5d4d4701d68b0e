// What bootstrap needs from a node's configuration, and what it returns.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/life/record.h"
#include "cluster/peer/channel.h"

namespace tern::bootstrap {

struct SeedAddress {
  std::string text;  // as configured: host:port
  std::string host;
  std::uint16_t port = 0;
};

struct Options {
  std::string node_name;
  std::string instance;  // node.instance
  std::string listen;    // host:port
  std::string advertise;
  std::string advertise_host;
  std::vector<SeedAddress> seeds;  // empty: a standalone node
  // These three apply only to a new cluster.
  std::uint16_t expect = 1;
  std::uint16_t shards = 1;
  directory::FormatVersion formats;  // the highest that this node accepts
  peer::TlsFiles tls;
};

// The cluster that this node belongs to, and its own entry there.
struct Membership {
  life::Record record;
  life::Founder self;
};

// Thrown when the process is asked to stop while it waits for its cluster.
struct Stopped {};

}  // namespace tern::bootstrap
