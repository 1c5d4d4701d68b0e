// Single-decree Paxos among empty nodes. It chooses the one record, the cluster's identity and its
// first `expect` nodes, however many nodes take part. Quorums are those of SeedQuorum.
//
// There are no separate messages. Nodes exchange their whole Vote, and any Vote that a node has
// ever shown stays valid evidence, so loss, delay and reordering are harmless:
//
//   prepare  a node raises its own `promised` to a new ballot; whoever sees it promises the same
//   accept   with a quorum of promises it takes the highest accepted proposal, or makes one;
//            whoever sees it accepts, unless it has promised a higher ballot
//   decide   whoever sees a quorum accept one ballot sets `decided`; whoever sees that copies it
//
// Pure. The caller must make state() durable before another node sees it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/life/record.h"
#include "cluster/life/seed_quorum.h"

namespace tern::life {

class BootstrapVote {
 public:
  // How long a quorum waits for silent seeds, which may be starting or belong to a cluster.
  static constexpr std::uint64_t kSilentSeedWaitMs = 2000;

  // `card`: with the stored vote, if any. `cluster`: a new identity, in case this node proposes.
  BootstrapVote(const Card& card, const directory::ClusterId& cluster);

  void ObserveVote(const Founder& node, const Vote& vote);
  void RecordAnswer(const std::string& address, const std::string& node);
  void AdoptDecision(const Record& record);
  // Counts votes against freshly resolved seeds. Called once per round of requests to the seeds.
  void Advance(std::vector<Seed> seeds, std::uint64_t now_ms);

  [[nodiscard]] const Vote& state() const { return state_; }
  [[nodiscard]] std::string DescribeMissing() const;

 private:
  struct Voter {
    Founder node;
    Vote vote;
  };

  // This node, then the others whose vote matches, by name.
  [[nodiscard]] std::vector<Founder> SelectVoters(
      const std::function<bool(const Vote&)>& matches) const;
  [[nodiscard]] std::vector<Founder> ListVoters() const;
  void MaybeStartBallot(std::uint64_t now_ms);
  void MaybePropose();

  Founder self_;
  std::size_t expect_;
  Record blank_;  // this node's proposal, without founders
  Vote state_;
  SeedQuorum quorum_;
  std::map<std::string, Voter> voters_;  // the others, by name
  std::optional<std::uint64_t> quorum_since_ms_;
  std::uint64_t idle_rounds_ = 0;  // with a quorum, since `state_` last changed
};

}  // namespace tern::life
