// What members of a cluster say to each other about their lives, as values and as bytes
// (FORMAT.md).
#pragma once

#include <optional>
#include <string>
#include <variant>

#include "cluster/directory/entry.h"
#include "cluster/directory/leader.h"
#include "cluster/directory/nodes.h"
#include "cluster/life/demotion_policy.h"
#include "storage/base/shared_bytes.h"

namespace tern::life {

// "I want to live."
struct Wish {
  std::string name;
  directory::DiskId disk{};
  std::string address;
  directory::BootId boot;
  directory::FormatVersion version;
};
struct Goodbye {
  directory::NodeId node;
  directory::Incarnation incarnation;
};
struct Denial {
  directory::NodeRefusal refusal = directory::NodeRefusal::kNone;
};

// Somebody wants a node to have this duty. Since version 2.
struct Order {
  directory::NodeId node;
  directory::Node::Duty duty = directory::Node::Duty::kFull;
};

// A PlaceChange is what has come about in a shard's group, as its leader says (see
// directory::Leader::OnSeated). Since version 5.
using Word =
    std::variant<Wish, directory::LeaseQuestion, directory::LeaseAnswer, Goodbye, Denial, Order,
                 directory::PlaceChange, DiskReport, directory::ProfileEntry, directory::SplitStep>;

[[nodiscard]] SharedBytes EncodeWord(const Word& word);
// Nothing if the bytes are no such word.
[[nodiscard]] std::optional<Word> DecodeWord(const SharedBytes& bytes);
// Nothing for any other message.
[[nodiscard]] std::optional<DiskReport> DecodeDiskReport(const SharedBytes& bytes);

}  // namespace tern::life
