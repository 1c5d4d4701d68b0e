#include "cluster/life/bootstrap_vote.h"

#include <algorithm>
#include <utility>

namespace tern::life {
namespace {

// Rounds of requests that a ballot gets before the next node in name order starts another.
constexpr std::uint64_t kBallotRounds = 5;

}  // namespace

BootstrapVote::BootstrapVote(const Card& card, const directory::ClusterId& cluster)
    : self_(card.self),
      expect_(card.expect),
      blank_{cluster, card.shards, {}, card.sections, card.spreads_retained},
      state_(card.vote.value_or(Vote())),
      quorum_(card.expect) {}

void BootstrapVote::ObserveVote(const Founder& node, const Vote& vote) {
  // A node that was renamed must not vote twice.
  std::erase_if(voters_, [&](const auto& voter) { return voter.second.node.disk == node.disk; });
  voters_[node.name] = {node, vote};
  if (state_.decided) return;
  if (vote.decided && vote.proposal) return AdoptDecision(*vote.proposal);
  if (vote.promised > state_.promised) {
    state_.promised = vote.promised;
    idle_rounds_ = 0;
  }
  if (vote.accepted == state_.promised && vote.accepted != state_.accepted) {
    state_.accepted = vote.accepted;
    state_.proposal = vote.proposal;
    idle_rounds_ = 0;
  }
}

void BootstrapVote::RecordAnswer(const std::string& address, const std::string& node) {
  quorum_.RecordAnswer(address, node);
}

void BootstrapVote::AdoptDecision(const Record& record) {
  if (state_.decided) return;
  state_.decided = true;
  state_.proposal = record;
}

void BootstrapVote::Advance(std::vector<Seed> seeds, std::uint64_t now_ms) {
  if (state_.decided) return;
  quorum_.SetSeeds(std::move(seeds));
  const auto agrees = [this](const Vote& vote) { return vote.accepted == state_.accepted; };
  if (state_.proposal && quorum_.IsQuorum(SelectVoters(agrees))) {
    state_.decided = true;
  } else if (state_.promised.round != 0 && state_.promised.proposer == self_.disk) {
    MaybePropose();
  } else {
    MaybeStartBallot(now_ms);
  }
}

void BootstrapVote::MaybeStartBallot(std::uint64_t now_ms) {
  const std::vector<Founder> voters = ListVoters();
  if (!quorum_.IsQuorum(voters)) return;
  if (!quorum_since_ms_) quorum_since_ms_ = now_ms;
  if (!quorum_.CoversAllSeeds(voters) && now_ms < *quorum_since_ms_ + kSilentSeedWaitMs) return;
  // Waits are staggered by name and grow with each ballot, so that competing proposers settle.
  const auto rank = static_cast<std::uint64_t>(std::ranges::count_if(
      voters, [this](const Founder& node) { return node.name < self_.name; }));
  const std::uint64_t round = state_.promised.round;
  if (idle_rounds_++ < (kBallotRounds + round) * (round == 0 ? rank : rank + 1)) return;
  state_.promised = {round + 1, self_.disk};
}

void BootstrapVote::MaybePropose() {
  if (state_.accepted == state_.promised) return;
  const auto has_promised = [this](const Vote& vote) { return vote.promised == state_.promised; };
  std::vector<Founder> promisers = SelectVoters(has_promised);
  if (!quorum_.IsQuorum(promisers)) return;
  const Vote* highest = &state_;
  for (const auto& [name, voter] : voters_) {
    if (has_promised(voter.vote) && voter.vote.accepted > highest->accepted) highest = &voter.vote;
  }
  // Only promisers become founders: their disk identities are durable.
  promisers.resize(expect_);
  std::ranges::sort(promisers, {}, &Founder::name);
  Record own = blank_;
  own.founders = std::move(promisers);
  state_.proposal = highest->proposal.value_or(std::move(own));
  state_.accepted = state_.promised;
}

std::vector<Founder> BootstrapVote::SelectVoters(
    const std::function<bool(const Vote&)>& matches) const {
  std::vector<Founder> nodes{self_};
  for (const auto& [name, voter] : voters_) {
    if (matches(voter.vote)) nodes.push_back(voter.node);
  }
  return nodes;
}

std::vector<Founder> BootstrapVote::ListVoters() const {
  return SelectVoters([](const Vote&) { return true; });
}

std::string BootstrapVote::DescribeMissing() const {
  const std::string missing = quorum_.DescribeMissing(ListVoters());
  return missing.empty() ? "the votes of nodes that have answered before" : missing;
}

}  // namespace tern::life
