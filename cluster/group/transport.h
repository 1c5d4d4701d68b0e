// The way to the other replicas of groups.
#pragma once

#include "cluster/raft/message.h"

namespace tern::group {

// Called on the host's thread; never waits. A message may be lost, repeated or late.
class Transport {
 public:
  virtual ~Transport() = default;
  virtual void Send(raft::Message message) = 0;
};

// For a cluster of one, where every group has one replica: there is nobody to send to.
class NoPeers : public Transport {
 public:
  void Send(raft::Message) override {}
};

}  // namespace tern::group
