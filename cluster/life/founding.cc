#include "cluster/life/founding.h"

#include <algorithm>
#include <utility>

namespace tern::life {
namespace {

// Null while the card's node knows of no decision.
const Record* FindDecision(const Card& card) {
  if (card.record) return &*card.record;
  return card.vote && card.vote->decided && card.vote->proposal ? &*card.vote->proposal : nullptr;
}

}  // namespace

Founding::Founding(Card card, const directory::ClusterId& cluster)
    : card_(std::move(card)), vote_(card_, cluster) {
  if (card_.record) vote_.AdoptDecision(*card_.record);
  card_.vote = vote_.state();
}

std::string Founding::Clash(const Card& other) const {
  const std::string both = Text(card_.self) + " and " + Text(other.self) + " ";
  if (other.self.name == card_.self.name) {
    return both + "have the same name; give each a unique node.name";
  }
  if (other.expect != card_.expect) {
    return both + "have different cluster.expect: " + std::to_string(card_.expect) + " and " +
           std::to_string(other.expect);
  }
  if (other.shards != card_.shards) {
    return both + "have different cluster.shards: " + std::to_string(card_.shards) + " and " +
           std::to_string(other.shards);
  }
  if (!other.vote || other.sections != card_.sections) {
    return both + "run different versions; bootstrap a cluster with one version on all nodes";
  }
  const Record* const ours = FindDecision(card_);
  const Record* const theirs = FindDecision(other);
  if (theirs == nullptr) return {};
  if (ours != nullptr && *ours != *theirs) {
    return both +
           "have committed to bootstrapping different clusters; empty the data directory of one";
  }
  const std::optional<std::size_t> place = theirs->PlaceOf(card_.self.name);
  if (place && theirs->founders[*place].disk != card_.self.disk) {
    return both + "are not in the same cluster: its node " + card_.self.name +
           " had a different data directory; restore it, or empty the data directories of all "
           "nodes";
  }
  return {};
}

std::string Founding::Heard(const Card& other) {
  if (other.self == card_.self) return {};  // Its own voice.
  if (std::string clash = Clash(other); !clash.empty()) return clash;
  others_[other.self.name].card = other;
  if (other.record) vote_.AdoptDecision(*other.record);
  vote_.ObserveVote(other.self, *other.vote);
  Decide();
  return {};
}

void Founding::Advance(std::vector<Seed> seeds, std::uint64_t now_ms) {
  vote_.Advance(std::move(seeds), now_ms);
  Decide();
}

void Founding::Decide() {
  card_.vote = vote_.state();
  if (!card_.record) {
    const Record* const decision = FindDecision(card_);
    if (decision == nullptr) return;
    const std::optional<std::size_t> place = decision->PlaceOf(card_.self.name);
    if (!place || decision->founders[*place].disk != card_.self.disk) return;
    card_.record = *decision;
  }
  card_.complete =
      card_.complete || std::ranges::all_of(card_.record->founders, [this](const Founder& founder) {
        if (founder.name == card_.self.name) return true;
        const auto found = others_.find(founder.name);
        return found != others_.end() && (found->second.gone || found->second.card.record);
      });
}

void Founding::RecordAnswer(const std::string& address, const std::string& node,
                            const Card& shown) {
  vote_.RecordAnswer(address, node);
  if (shown.record) shown_.insert(node);
}

std::vector<std::string> Founding::ListFounderAddresses() const {
  std::vector<std::string> addresses;
  if (const Record* const decision = FindDecision(card_)) {
    for (const Founder& founder : decision->founders) {
      if (founder.name != card_.self.name) addresses.push_back(founder.address);
    }
  }
  return addresses;
}

void Founding::Gone(const std::string& node) {
  if (!card_.record || !card_.record->PlaceOf(node)) return;
  others_[node].gone = true;
  Decide();
}

bool Founding::Done() const {
  return card_.complete &&
         std::ranges::all_of(card_.record->founders, [this](const Founder& founder) {
           const auto found = others_.find(founder.name);
           return founder.name == card_.self.name ||
                  (found != others_.end() && found->second.gone) || shown_.contains(founder.name);
         });
}

std::string Founding::Missing() const {
  std::string missing;
  const auto add = [&missing](const std::string& what) {
    missing += (missing.empty() ? "" : ", ") + what;
  };
  if (!card_.record) {
    return vote_.state().decided ? "the first nodes of the cluster, which this node will join"
                                 : vote_.DescribeMissing();
  }
  for (const Founder& founder : card_.record->founders) {
    const auto found = others_.find(founder.name);
    const bool there =
        founder.name == card_.self.name ||
        (found != others_.end() && (found->second.gone || found->second.card.record));
    if (!there) add(founder.name + " at " + founder.address);
  }
  return missing;
}

}  // namespace tern::life
