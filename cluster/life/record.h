// The founding of a cluster: who its first nodes are, as all of them have agreed once and for ever.
// A node that came later keeps a record of the same form: the nodes that were there then.
//
// A *card* is what nodes show each other while there is no cluster yet (FORMAT.md). Values only.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/directory/types.h"
#include "storage/base/fields.h"

namespace tern::life {

struct Founder {
  std::string name;
  directory::DiskId disk{};
  std::string address;  // host:port for other nodes
  // Its number in the cluster. 0: it is a founder, whose number is its place and one.
  directory::NodeId id{};

  friend bool operator==(const Founder&, const Founder&) = default;
};

// For sentences: "node NAME (ADDRESS)".
[[nodiscard]] inline std::string Text(const Founder& node) {
  return "node " + node.name + " (" + node.address + ")";
}

struct Record {
  directory::ClusterId cluster{};
  std::uint16_t shards = 0;
  std::vector<Founder> founders;  // by name
  // The shard sets with which an older release has bootstrapped the cluster. They still decide
  // where retained messages are, and how the beginning of a log is applied.
  std::uint16_t sections = 1;
  // Every set holds retained messages, not just the first. Never with one set, which holds them
  // all.
  bool spreads_retained = false;

  // Retained messages are in the shards whose numbers are multiples of this.
  [[nodiscard]] std::uint16_t retained_stride() const {
    return spreads_retained ? std::uint16_t{1} : sections;
  }
  // From 0; nothing: it is none of them.
  [[nodiscard]] std::optional<std::size_t> PlaceOf(const std::string& name) const;
  [[nodiscard]] directory::NodeId IdAt(std::size_t place) const;
  // It says who has founded the cluster, not who was there when somebody came.
  [[nodiscard]] bool OfFounders() const { return founders.front().id.raw() == 0; }

  friend bool operator==(const Record&, const Record&) = default;
};

// A Paxos ballot. Round 0 is no ballot.
struct Ballot {
  std::uint64_t round = 0;
  directory::DiskId proposer{};

  friend std::strong_ordering operator<=>(const Ballot&, const Ballot&) = default;
};

// One node's Paxos state in the choice of the record (bootstrap_vote.h).
struct Vote {
  Ballot promised;
  Ballot accepted;
  std::optional<Record> proposal;  // accepted, or decided
  bool decided = false;

  friend bool operator==(const Vote&, const Vote&) = default;
};

struct Card {
  Founder self;
  std::uint16_t expect = 0;  // nodes that are to found the cluster
  std::uint16_t shards = 0;
  std::optional<Record> record;  // to which the node has consented
  bool complete = false;         // it knows that all founders have
  // The node may leave the cluster for good, as others keep all that it kept: which instance of it
  // did (a setting; may be empty).
  std::optional<std::string> left;
  std::uint16_t sections = 1;  // as `shards`
  std::optional<Vote> vote;    // absent in cards of version 1, whose nodes do not vote
  // It would propose a record with this flag: it accepts that format, as does every node it has
  // heard.
  bool spreads_retained = false;

  friend bool operator==(const Card&, const Card&) = default;
};

// For what contains a record, with numbers if it is not of founders. Damage makes `in` fail.
void PutRecord(FieldWriter& out, const Record& record);
[[nodiscard]] Record GetRecord(FieldReader& in, bool numbered);

[[nodiscard]] std::vector<std::uint8_t> EncodeCard(const Card& card);
// Nothing if the bytes are no such card, or one of another version.
[[nodiscard]] std::optional<Card> DecodeCard(std::span<const std::uint8_t> bytes);

}  // namespace tern::life
