// Checks G14. It heals only a core of the cluster, leaves the other nodes and links faulty, and
// sends one canary after the other to every node that is ready. From the deadline on, some node
// must be ready, and no canary may wait for long. In a run with streams, each node also has a
// queue, whose canaries join it and wait for the job that they publish.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/cluster/canary.h"
#include "tests/sim/cluster/lasting_faults.h"
#include "tests/sim/cluster/nodes.h"

namespace tern::sim::cluster {

class LivenessChecker : public Nodes {
 protected:
  LivenessChecker(const Options& options, Rng rng, bool trace)
      : Nodes(options, rng, trace), draws_(rng.Fork()), shards_(options.shards) {}

  void Step() override;
  // Before any fault: waits for all nodes, and creates a durable session in every shard.
  void PrepareCanaries();
  // Without a pattern, the core and the faults are random. They are repaired at the end.
  void CheckLiveness(const std::optional<LinkPattern>& pattern);

  [[nodiscard]] const std::vector<mqtt::Verdict>& liveness_verdicts() const { return verdicts_; }

 private:
  struct Watch {
    std::optional<Canary> canary;
    bool is_worker = false;
    Micros since = 0;  // when the node was last unready, or its first unanswered canary was due
  };

  void LogChanges();
  void StepUntil(const std::string& what, const std::function<bool()>& holds);
  [[nodiscard]] bool IsReady(std::size_t place) const;
  [[nodiscard]] bool HoldsEveryQuorum(const std::vector<bool>& is_in_core) const;
  [[nodiscard]] std::vector<bool> DrawCore();
  void Inject(const NodeFault& fault);
  void SetLink(const LinkFault& fault, bool is_faulty);
  // Returns what violates the guarantee, or an empty string.
  [[nodiscard]] std::string RunCanaries(const LastingFaults& faults);
  void TurnCanary(std::size_t place, Watch& watch, std::size_t payload_bytes);

  Rng draws_;
  const std::uint16_t shards_;
  life::DirectoryView newest_;  // of any node so far
  std::vector<bool> is_in_core_;
  // The last time that the directory changed while the core lacked a quorum.
  std::optional<Micros> lacked_quorum_at_;
  std::vector<std::string> logged_ = std::vector<std::string>(count());
  std::uint64_t canaries_ = 0;
  std::vector<mqtt::Verdict> verdicts_;
};

}  // namespace tern::sim::cluster
