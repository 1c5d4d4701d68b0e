#include "cluster/life/founding.h"

#include <algorithm>
#include <utility>

namespace tern::life {

std::string Founding::Clash(const Card& other) const {
  const std::string both = Text(card_.self) + " and " + Text(other.self) + " ";
  if (other.self.name == card_.self.name) {
    return both + "have one name; give each its own with node.name";
  }
  if (other.expect != card_.expect) {
    return both + "have different cluster.expect: " + std::to_string(card_.expect) + " and " +
           std::to_string(other.expect);
  }
  if (other.shards != card_.shards) {
    return both + "have different cluster.shards: " + std::to_string(card_.shards) + " and " +
           std::to_string(other.shards);
  }
  if (other.sections != card_.sections) {
    return both + "have different cluster.store_leaders: " + std::to_string(card_.sections) +
           " and " + std::to_string(other.sections);
  }
  if (card_.record && other.record && *card_.record != *other.record) {
    return both + "have agreed to found different clusters; empty the data directory of one";
  }
  const bool theirs = other.record && !card_.record;
  if (theirs && !other.record->PlaceOf(card_.self.name)) {
    return both + "are not of one cluster: it was founded without node " + card_.self.name;
  }
  if (theirs &&
      other.record->founders[*other.record->PlaceOf(card_.self.name)].disk != card_.self.disk) {
    return both + "are not of one cluster: node " + card_.self.name +
           " of it had another data directory";
  }
  return {};
}

std::string Founding::Heard(const Card& other) {
  if (other.self == card_.self) return {};  // Its own voice.
  if (std::string clash = Clash(other); !clash.empty()) return clash;
  others_[other.self.name].card = other;
  if (!card_.record && other.record) card_.record = other.record;
  Decide();
  return {};
}

void Founding::Decide() {
  if (!card_.record) {
    if (others_.size() + 1 < card_.expect) return;
    Record record{cluster_, card_.shards, {card_.self}, card_.sections};
    for (const auto& [name, other] : others_) record.founders.push_back(other.card.self);
    std::ranges::sort(record.founders, {}, &Founder::name);
    record.founders.resize(card_.expect);
    // One proposes; if it cannot, the others wait for it rather than agree on something else.
    if (record.founders.front().name != card_.self.name) return;
    card_.record = std::move(record);
  }
  card_.complete =
      card_.complete || std::ranges::all_of(card_.record->founders, [this](const Founder& founder) {
        if (founder.name == card_.self.name) return true;
        const auto found = others_.find(founder.name);
        return found != others_.end() && (found->second.gone || found->second.card.record);
      });
}

void Founding::Shown(const std::string& node) {
  if (card_.complete) shown_.insert(node);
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
    add(std::to_string(card_.expect - std::min<std::size_t>(card_.expect, others_.size() + 1)) +
        " more nodes");
    return missing;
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
