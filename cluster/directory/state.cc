// The directory as bytes: what a checkpoint of group 0 keeps (FORMAT.md, "State").
#include <algorithm>
#include <string>

#include "cluster/directory/directory.h"
#include "storage/base/fields.h"

namespace tern::directory {
namespace {

constexpr std::uint8_t kStateVersion = 4;
// That of a cluster that has never split.
constexpr std::uint8_t kProfilesVersion = 3;
// That of a state without profiles.
constexpr std::uint8_t kLeavingVersion = 2;
// That of a state without seats that are leaving: older programs can read it.
constexpr std::uint8_t kFirstVersion = 1;

// The counts of two lists that no release has filled.
constexpr std::uint64_t kNoRoutes = 0;
// Of a seat.
constexpr std::uint8_t kVotes = 1;
constexpr std::uint8_t kLeaves = 2;

void Put(FieldWriter& out, const Node& node) {
  out.Put(node.id.raw());
  out.PutText(node.name);
  out.Append(node.disk);
  out.PutText(node.address);
  out.Put(node.incarnation.raw());
  out.Put(node.boot.number);
  out.Put(node.boot.nonce);
  out.Put(node.version.raw());
  out.Put(static_cast<std::uint8_t>(node.life));
  out.Put(static_cast<std::uint8_t>(node.duty));
}

Node GetNode(FieldReader& in) {
  Node node;
  node.id = NodeId(in.Get<std::uint64_t>());
  node.name = in.GetText();
  in.Fill(node.disk);
  node.address = in.GetText();
  node.incarnation = Incarnation(in.Get<std::uint64_t>());
  node.boot.number = in.Get<std::uint64_t>();
  node.boot.nonce = in.Get<std::uint64_t>();
  node.version = FormatVersion(in.Get<std::uint16_t>());
  node.life = static_cast<Node::Life>(in.Get<std::uint8_t>());
  in.Demand(node.life >= Node::Life::kJoining && node.life <= Node::Life::kReplaced);
  node.duty = static_cast<Node::Duty>(in.Get<std::uint8_t>());
  in.Demand(node.duty <= Node::Duty::kLeaving);
  return node;
}

ShardPlace GetPlace(FieldReader& in) {
  ShardPlace place;
  place.highest = raft::ReplicaId(in.Get<std::uint64_t>());
  for (std::uint32_t left = in.GetCount(17); left > 0; --left) {
    Seat seat;
    seat.replica = raft::ReplicaId(in.Get<std::uint64_t>());
    seat.node = NodeId(in.Get<std::uint64_t>());
    const auto flags = in.Get<std::uint8_t>();
    in.Demand(flags <= (kVotes | kLeaves));
    seat.voter = (flags & kVotes) != 0;
    seat.leaving = (flags & kLeaves) != 0;
    place.seats.push_back(seat);
  }
  return place;
}

}  // namespace

std::vector<std::uint8_t> Directory::Encode() const {
  const bool leaving = std::ranges::any_of(placement_.shards(), [](const ShardPlace& place) {
    return std::ranges::any_of(place.seats, &Seat::leaving);
  });
  const auto profiles = std::ranges::count_if(
      nodes_.all(), [](const auto& entry) { return entry.second.profile.IsReported(); });
  const std::uint8_t older_version = leaving ? kLeavingVersion : kFirstVersion;
  FieldWriter out;
  const bool has_split = placement_.shards().size() != placement_.bootstrap_shards();
  const std::uint8_t unsplit_version = profiles > 0 ? kProfilesVersion : older_version;
  out.Put(has_split ? kStateVersion : unsplit_version);
  out.Put(replicas_);
  out.Append(cluster_);
  out.Put(static_cast<std::uint32_t>(nodes_.all().size()));
  for (const auto& [id, node] : nodes_.all()) Put(out, node);
  out.Put(static_cast<std::uint32_t>(placement_.shards().size()));
  for (const ShardPlace& place : placement_.shards()) {
    out.Put(place.highest.raw());
    out.Put(static_cast<std::uint32_t>(place.seats.size()));
    for (const Seat& seat : place.seats) {
      out.Put(seat.replica.raw());
      out.Put(seat.node.raw());
      out.Put(
          static_cast<std::uint8_t>((seat.voter ? kVotes : 0U) | (seat.leaving ? kLeaves : 0U)));
    }
  }
  out.Put(static_cast<std::uint32_t>(settings_.size()));
  for (const auto& [key, value] : settings_) {
    out.PutText(key);
    out.PutText(value);
  }
  out.Put(kNoRoutes);
  if (profiles == 0 && !has_split) return out.Take();
  out.Put(agreed_factor_);
  out.Put(static_cast<std::uint32_t>(profiles));
  for (const auto& [id, node] : nodes_.all()) {
    if (!node.profile.IsReported()) continue;
    out.Put(id.raw());
    PutProfile(out, node.profile);
  }
  if (has_split)
    out.Put(placement_.bootstrap_shards(), static_cast<std::uint8_t>(placement_.is_splitting()));
  return out.Take();
}

Status Directory::Decode(std::span<const std::uint8_t> bytes) {
  *this = {};
  FieldReader in(bytes);
  const auto version = in.Get<std::uint8_t>();
  if (version > kStateVersion) {
    return {Status::Kind::kNotSupported,
            "the cluster directory was written by a newer TernMQ (state version " +
                std::to_string(version) + "); upgrade this node"};
  }
  in.Demand(version >= kFirstVersion);
  replicas_ = in.Get<std::uint8_t>();
  in.Fill(cluster_);
  for (std::uint32_t left = in.GetCount(60); left > 0 && in.ok(); --left) {
    Node node = GetNode(in);
    in.Demand(nodes_.Find(node.id) == nullptr);
    if (in.ok()) nodes_.Restore(std::move(node));
  }
  const std::uint32_t shards = in.GetCount(12);
  in.Demand(shards <= kShardsMax);
  for (std::uint32_t i = 0; i < shards && in.ok(); ++i) {
    placement_.Restore(ShardNumber(static_cast<std::uint16_t>(i)), GetPlace(in));
  }
  for (std::uint32_t left = in.GetCount(4); left > 0 && in.ok(); --left) {
    const std::string key(in.GetText());
    settings_[key] = in.GetText();
  }
  in.Demand(in.Get<std::uint64_t>() == kNoRoutes);
  if (version > kLeavingVersion) {
    agreed_factor_ = in.Get<std::uint8_t>();
    for (std::uint32_t left = in.GetCount(12); left > 0 && in.ok(); --left) {
      const Node* const node = nodes_.Find(NodeId(in.Get<std::uint64_t>()));
      const Profile profile = GetProfile(in);
      in.Demand(node != nullptr && nodes_.SetProfile(node->id, node->incarnation, profile));
    }
  }
  if (version > kProfilesVersion) {
    const auto bootstrap_shards = in.Get<std::uint16_t>();
    const auto is_splitting = in.Get<std::uint8_t>();
    in.Demand(bootstrap_shards != 0 && bootstrap_shards < shards && is_splitting <= 1);
    placement_.RestoreSplits(bootstrap_shards, is_splitting != 0);
  } else {
    placement_.RestoreSplits(static_cast<std::uint16_t>(placement_.shards().size()), false);
  }
  if (in.Complete()) return {};
  return {Status::Kind::kCorrupt, "the stored cluster directory is corrupted"};
}

}  // namespace tern::directory
