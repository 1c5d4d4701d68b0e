// How this node asks for a place in a cluster that is there already, and where its seeds are.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/settings.h"
#include "broker/node/founding_of.h"
#include "cluster/life/admission.h"
#include "cluster/peer/meeting.h"

namespace tern::node {

// What this node writes and reads at most, as its settings say.
[[nodiscard]] directory::FormatVersion FormatsOf(const config::Cluster& cluster);

// Where the seeds are now: a name may stand for many nodes.
[[nodiscard]] std::vector<peer::Meeting::Place> Resolve(const std::vector<config::HostPort>& seeds);

// host:port, as a node is known to others.
[[nodiscard]] peer::Meeting::Place PlaceAt(const std::string& address);

// Asks the node of the cluster that is at `place`. Nothing: nobody is reached there, or he is not
// understood.
[[nodiscard]] std::optional<life::Admission> AskToJoin(peer::Meeting& meeting,
                                                       const peer::Meeting::Place& place,
                                                       const life::Newcomer& newcomer);

// Logs what stands between this node and others, with their addresses. They are asked again and
// again, so each sentence is logged only when it is news.
class Complaints {
 public:
  // An empty sentence is none.
  void Tell(const peer::Meeting::Place& place, const std::string& sentence);

 private:
  std::map<std::string, std::string> told_;  // by address
};

// A node that may not serve asks the others whether it has a place at all: while it was away, or
// stood still, it may have left, or another disk may have got its name. And it tells them where it
// is: when all nodes have moved at once, only the seeds lead from one to another.
class PlaceWatch {
 public:
  // `cluster` and `membership` outlive it.
  PlaceWatch(const config::Cluster& cluster, const Membership& membership, peer::Boot boot);

  // Asks if it is time to; may take a moment. Throws disk::DataDirError if there is no place for
  // this data directory any more. Returns who belongs to the cluster, as each has said who was
  // asked.
  [[nodiscard]] std::vector<life::Record> Look();
  // Throws disk::DataDirError if a seed or a node at one of `addresses` says that this node has no
  // place any more. Asks at once, also while this node has a lease.
  void RequireNotFenced(const std::vector<std::string>& addresses) const;
  // Why a node rejected this one when it last asked; empty if none did.
  [[nodiscard]] const std::string& rejection() const { return rejection_; }

 private:
  const config::Cluster& cluster_;
  const Membership& membership_;
  peer::Meeting::Bytes notice_;
  Complaints complaints_;
  std::string rejection_;
  std::chrono::steady_clock::time_point next_ = std::chrono::steady_clock::now() + kPause;
  static constexpr auto kPause = std::chrono::seconds(2);
};

}  // namespace tern::node
