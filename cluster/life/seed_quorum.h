// Decides whether a set of empty nodes is large enough to bootstrap a cluster.
//
// A quorum has at least `expect` nodes, covers a majority of the seeds, and misses fewer than
// `expect` of them. Two quorums therefore share a node
//
//   - if both are counted against the same seeds (two majorities), or
//   - if the seeds of one, such as a DNS name that has grown, include all nodes of the other: those
//     are at least `expect`, so they cannot all be missed.
//
// A seed counts as often as it is listed, so one that is listed `expect` times is in every quorum.
// The Helm chart relies on that.
//
// Pure: the caller resolves names and contacts the addresses.
#pragma once

#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "cluster/life/record.h"

namespace tern::life {

// One entry of cluster.seeds. It counts once per address of its larger IP family, so a dual-stack
// node counts once; and once if it does not resolve or is the address that a node advertises.
struct Seed {
  std::string name;                    // HOST:PORT as configured
  std::vector<std::string> addresses;  // IP:PORT or [IPV6]:PORT
};

class SeedQuorum {
 public:
  explicit SeedQuorum(std::size_t expect) : expect_(expect) {}

  void SetSeeds(std::vector<Seed> seeds);
  // The node with this name has answered at `address`.
  void RecordAnswer(const std::string& address, const std::string& node);

  [[nodiscard]] bool IsQuorum(std::span<const Founder> nodes) const;
  [[nodiscard]] bool CoversAllSeeds(std::span<const Founder> nodes) const;
  // What `nodes` lack to be a quorum, for the log. Empty if they are one.
  [[nodiscard]] std::string DescribeMissing(std::span<const Founder> nodes) const;

 private:
  struct Coverage {
    std::size_t total = 0;
    std::size_t covered = 0;
    std::string silent;  // the seeds that are not fully covered
  };

  [[nodiscard]] Coverage CountSeeds(std::span<const Founder> nodes) const;
  [[nodiscard]] std::size_t CountRequired(std::size_t total) const;

  std::size_t expect_;
  std::vector<Seed> seeds_;
  std::map<std::string, std::string> node_at_;  // by address
};

}  // namespace tern::life
