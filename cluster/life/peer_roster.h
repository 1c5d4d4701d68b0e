// The nodes that this one keeps connections to: the directory's members, and newer ones that a seed
// has announced. One of those may lead by now, and be the only source of the log that lists it.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/life/member.h"
#include "cluster/peer/channel.h"

namespace tern::life {

class PeerRoster {
 public:
  // The bootstrap record and the name of this node. All three outlive the roster.
  PeerRoster(const Member& member, const Record& record, const std::string& name)
      : member_(member), record_(record), name_(name) {}

  // Returns the nodes of `record` that were unknown.
  [[nodiscard]] std::vector<Founder> AddAnnounced(const Record& record);
  [[nodiscard]] std::vector<peer::Peer> ListPeers();

 private:
  [[nodiscard]] bool WasAdmitted(NodeId id) const;

  const Member& member_;
  const Record& record_;
  const std::string& name_;
  std::map<NodeId, Founder> announced_;
};

}  // namespace tern::life
