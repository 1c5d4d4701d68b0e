// Who may talk to us: judges the introductions of both ends of a stream.
//
// Remembers the newest process seen of each peer, so an older one (a disk that was put back in
// time) or a second one from a copy of its disk is refused. And remembers where each has said that
// it is: a node that has moved cannot put that into the directory before the others reach it. Pure;
// the channel locks.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "cluster/peer/hello.h"
#include "cluster/peer/refusal.h"
#include "cluster/peer/types.h"

namespace tern::peer {

class Doorkeeper {
 public:
  // `address`: where this process is reached; empty: it tells nobody.
  Doorkeeper(Identity self, const Limits& limits, std::string address = {})
      : self_(std::move(self)), address_(std::move(address)), limits_(limits) {}

  // Whoever is not among them is refused from now on.
  void SetPeers(std::span<const Peer> peers);

  [[nodiscard]] Hello Introduce(std::string_view to, Lane lane) const;
  // What somebody who dialled us is told.
  [[nodiscard]] Answer Judge(const Hello& hello);
  // Believes a notice of somebody who would be let in, and passes over any other.
  void TakeNotice(const Hello& notice);
  // Whether `welcome` came from the node that we meant to reach. A refusal here is ours.
  [[nodiscard]] std::optional<Refusal> JudgeWelcome(std::string_view to, const Welcome& welcome);
  // Whether a stream from `identity` that was accepted before would be accepted still.
  [[nodiscard]] bool StillWelcome(const Identity& identity) const;
  // Where a peer is to be dialled: what it has said itself, which is never older than what
  // SetPeers() says of it, else that. Empty if it is no peer.
  [[nodiscard]] std::string AddressOf(std::string_view node) const;

  [[nodiscard]] const Identity& self() const { return self_; }

 private:
  struct Known {
    Incarnation incarnation_min;
    std::optional<Boot> boot;
    std::optional<RegisteredBoot> registered;
    std::uint32_t version_min = kVersionMin;
    std::uint32_t version = kVersionMax;  // the newest that its last process speaks
    std::string address;
    std::optional<Incarnation> address_from;  // which has said so; nothing: SetPeers() has
  };

  [[nodiscard]] std::optional<Refusal> JudgeIdentity(const Identity& identity,
                                                     std::uint32_t version);
  // Of a peer that is let in.
  void TakeAddress(const Hello& hello);
  [[nodiscard]] Refusal Refuse(RefusalReason reason, std::string_view node,
                               std::string_view because) const;

  Identity self_;
  std::string address_;
  const Limits& limits_;
  std::map<std::string, Known, std::less<>> peers_;
};

}  // namespace tern::peer
