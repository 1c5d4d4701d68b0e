// From `cluster:` in the settings to the cluster that this node is one of: recalled from its data
// directory, or founded now together with the others, or joined.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "broker/config/settings.h"
#include "cluster/life/record.h"
#include "cluster/peer/channel.h"
#include "storage/disk/files.h"

namespace tern::node {

// A node that starts asks its seeds in rounds: how long it waits for one of them, how long between
// two rounds, and how often it logs what it waits for.
inline constexpr auto kMeetingPatience = std::chrono::milliseconds(500);
inline constexpr auto kMeetingPause = std::chrono::milliseconds(100);
inline constexpr auto kMeetingTellEvery = std::chrono::seconds(5);

// What this node has agreed to, and its own part in it.
struct Membership {
  life::Record record;
  life::Founder self;
};

// Somebody has asked the program to end while it waited for its place in a cluster.
struct Stopped {};

// Is told what the start waits for.
using ReportPhase = std::function<void(const std::string& phase)>;

// Nothing: no seeds, a cluster of one. While it is founded this waits for the other nodes; throws
// Stopped when `stopped` says so, disk::DataDirError for a directory that does not fit,
// std::runtime_error for a port that cannot be had.
[[nodiscard]] std::optional<Membership> JoinCluster(
    const config::Settings& settings, disk::Files& files, const std::function<bool()>& stopped,
    const ReportPhase& report = [](const std::string&) {});

// How this process introduces itself to the others.
[[nodiscard]] peer::Identity IdentityOf(const Membership& membership, peer::Boot boot);

[[nodiscard]] peer::TlsFiles TlsFilesOf(const config::Cluster& cluster);

// Whether this node agrees to change its cluster to one leader per shard. The change begins when
// all live nodes do, and all nodes accept life::kLeadsByShard.
[[nodiscard]] bool WantsLeaderPerShard(const config::Cluster& cluster);

}  // namespace tern::node
