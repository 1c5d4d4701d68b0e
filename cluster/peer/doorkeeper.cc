#include "cluster/peer/doorkeeper.h"

#include <algorithm>
#include <utility>

namespace tern::peer {

std::string_view Name(RefusalReason reason) {
  switch (reason) {
    case RefusalReason::kMalformed:
      return "malformed";
    case RefusalReason::kVersion:
      return "version";
    case RefusalReason::kCluster:
      return "cluster";
    case RefusalReason::kWrongNode:
      return "wrong_node";
    case RefusalReason::kOwnName:
      return "own_name";
    case RefusalReason::kUnknown:
      return "unknown";
    case RefusalReason::kIncarnation:
      return "incarnation";
    case RefusalReason::kOlderBoot:
      return "older_boot";
    case RefusalReason::kTwoProcesses:
      return "two_processes";
    case RefusalReason::kLane:
      return "lane";
  }
  return "other";
}

void Doorkeeper::SetPeers(std::span<const Peer> peers) {
  std::map<std::string, Known, std::less<>> next;
  for (const Peer& peer : peers) {
    Known& known = next[peer.node];
    known.incarnation_min = peer.incarnation_min;
    known.address = peer.address;
    known.registered = peer.registered;
    known.version_min = peer.version_min;
    const auto found = peers_.find(peer.node);
    if (found == peers_.end()) continue;
    const Known& before = found->second;
    known.version = before.version;
    // Another disk of that name counts its starts anew.
    if (before.incarnation_min == peer.incarnation_min) known.boot = before.boot;
    if (before.address_from && *before.address_from >= peer.incarnation_min) {
      known.address = before.address;
      known.address_from = before.address_from;
    }
  }
  peers_ = std::move(next);
}

Hello Doorkeeper::Introduce(std::string_view to, Lane lane) const {
  Hello hello;
  hello.from = self_;
  hello.address = address_;
  hello.to = to;
  hello.lane = lane;
  return hello;
}

Refusal Doorkeeper::Refuse(RefusalReason reason, std::string_view node,
                           std::string_view because) const {
  std::string sentence = "node " + self_.node + " of cluster " + self_.cluster + " refused ";
  sentence.append(node).append(": ").append(because);
  return {reason, std::move(sentence)};
}

Answer Doorkeeper::Judge(const Hello& hello) {
  const std::string& node = hello.from.node;
  if (hello.version_max < kVersionMin)
    return Refuse(RefusalReason::kVersion, node, kOlderReleaseAdvice);
  if (hello.version_min > kVersionMax || hello.version_min > hello.version_max) {
    return Refuse(RefusalReason::kVersion, node,
                  "it supports link protocol versions " + std::to_string(hello.version_min) +
                      " to " + std::to_string(hello.version_max) + ", but this node supports " +
                      std::to_string(kVersionMin) + " to " + std::to_string(kVersionMax));
  }
  if (hello.from.cluster == self_.cluster && hello.to != self_.node) {
    return Refuse(RefusalReason::kWrongNode, node, "it was trying to reach node " + hello.to);
  }
  if (auto refusal = JudgeIdentity(hello.from, hello.version_max)) return *std::move(refusal);
  if (!limits_.Has(hello.lane)) {
    return Refuse(RefusalReason::kLane, node,
                  "there is no lane " + std::to_string(hello.lane.number) + " of class " +
                      std::to_string(static_cast<unsigned>(hello.lane.kind)) + " here");
  }
  TakeAddress(hello);
  Welcome welcome;
  welcome.version = std::min(hello.version_max, kVersionMax);
  welcome.from = self_;
  const LaneLimits& lane = limits_.Of(hello.lane.kind);
  welcome.credit = {lane.window_frames, lane.window_bytes};
  welcome.frame_bytes_max = limits_.frame_bytes;
  return welcome;
}

void Doorkeeper::TakeNotice(const Hello& notice) {
  if (!JudgeIdentity(notice.from, notice.version_max)) TakeAddress(notice);
}

void Doorkeeper::TakeAddress(const Hello& hello) {
  if (hello.address.empty()) return;
  Known& known = peers_.at(hello.from.node);
  known.address = hello.address;
  known.address_from = hello.from.incarnation;
}

std::string Doorkeeper::AddressOf(std::string_view node) const {
  const auto found = peers_.find(node);
  return found == peers_.end() ? std::string() : found->second.address;
}

std::optional<Refusal> Doorkeeper::JudgeWelcome(std::string_view to, const Welcome& welcome) {
  if (welcome.version < kVersionMin || welcome.version > kVersionMax) {
    return Refuse(RefusalReason::kVersion, welcome.from.node,
                  "it chose unsupported link protocol version " + std::to_string(welcome.version));
  }
  if (welcome.from.node != to) {
    return Refuse(RefusalReason::kWrongNode, welcome.from.node,
                  "it responded at the address of node " + std::string(to));
  }
  return JudgeIdentity(welcome.from, welcome.version);
}

std::optional<Refusal> Doorkeeper::JudgeIdentity(const Identity& identity, std::uint32_t version) {
  const std::string& node = identity.node;
  if (identity.cluster != self_.cluster) {
    return Refuse(RefusalReason::kCluster, node, "it belongs to cluster " + identity.cluster);
  }
  if (node == self_.node) {
    return Refuse(RefusalReason::kOwnName, node, "it has the same name as this node");
  }
  const auto found = peers_.find(node);
  if (found == peers_.end()) {
    return Refuse(RefusalReason::kUnknown, node, "it is not a known cluster member");
  }
  Known& known = found->second;
  if (version < known.version_min)
    return Refuse(RefusalReason::kVersion, node, kOlderReleaseAdvice);
  if (identity.incarnation < known.incarnation_min) {
    return Refuse(RefusalReason::kIncarnation, node,
                  "its incarnation " + std::to_string(identity.incarnation.raw()) +
                      " has ended; it must register again");
  }
  // After a restart of this node, only the directory remembers. A rolled-back disk must not vote.
  std::optional<Boot> newest = known.boot;
  if (known.registered && identity.incarnation <= known.registered->incarnation_max &&
      (!newest || newest->number < known.registered->boot.number)) {
    newest = known.registered->boot;
  }
  if (newest && identity.boot.number < newest->number) {
    return Refuse(RefusalReason::kOlderBoot, node,
                  "its boot number " + std::to_string(identity.boot.number) +
                      " is lower than the previously seen " + std::to_string(newest->number) +
                      "; its data directory was rolled back");
  }
  if (newest && identity.boot.number == newest->number && identity.boot != *newest) {
    return Refuse(RefusalReason::kTwoProcesses, node,
                  "another process has the same boot number " +
                      std::to_string(identity.boot.number) +
                      "; they run on copies of one data directory");
  }
  known.boot = identity.boot;
  known.version = version;
  return std::nullopt;
}

bool Doorkeeper::StillWelcome(const Identity& identity) const {
  const auto found = peers_.find(identity.node);
  return found != peers_.end() && found->second.version >= found->second.version_min &&
         identity.incarnation >= found->second.incarnation_min &&
         (!found->second.boot || identity.boot.number >= found->second.boot->number);
}

}  // namespace tern::peer
