// How nodes with empty disks become one cluster, decided by each from what it hears.
//
//   alone -> votes until one record is decided (BootstrapVote) -> each node that it names consents,
//   synced, and to no other ever -> knows that all have -> founded
//
// Nodes that the record does not name join the cluster afterwards. If a named node loses its disk
// before it has consented, an operator must empty all data directories. Pure: the caller keeps the
// card and carries it about.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/life/bootstrap_vote.h"
#include "cluster/life/record.h"

namespace tern::life {

class Founding {
 public:
  // `card`: with what was kept. `cluster`: a new name, for the case that this node proposes.
  Founding(Card card, const directory::ClusterId& cluster);

  // Another node has shown its card. Empty, or a sentence that names both sides: why the two cannot
  // found a cluster together.
  [[nodiscard]] std::string Heard(const Card& other);
  // `node` has answered at `address`. It has seen `shown`, this node's card at the time.
  void RecordAnswer(const std::string& address, const std::string& node, const Card& shown);
  // See BootstrapVote::Advance().
  void Advance(std::vector<Seed> seeds, std::uint64_t now_ms);
  // A founder takes no cards any more: it is complete, and has gone on.
  void Gone(const std::string& node);

  // What others may see once it is durable here.
  [[nodiscard]] const Card& card() const { return card_; }
  // Addresses to contact besides the seeds: the other founders, once they are decided.
  [[nodiscard]] std::vector<std::string> ListFounderAddresses() const;
  // Everybody who needs this node's word has it.
  [[nodiscard]] bool Done() const;
  // Founders that have not been heard of, or not consented.
  [[nodiscard]] std::string Missing() const;

 private:
  struct Other {
    Card card;
    bool gone = false;
  };

  void Decide();
  [[nodiscard]] std::string Clash(const Card& other) const;

  Card card_;
  BootstrapVote vote_;
  std::map<std::string, Other> others_;
  std::set<std::string> shown_;  // who has seen our consent
};

}  // namespace tern::life
