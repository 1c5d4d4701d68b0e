// The part of a run that AddRetention() adds: a publisher, consumers, and an operator who purges,
// retries, deletes dead letters and changes definitions. Without a StreamAuditor it does nothing.
#pragma once

#include <vector>

#include "tests/sim/cluster/liveness_checker.h"
#include "tests/sim/cluster/stream_auditor.h"
#include "tests/sim/cluster/stream_consumer.h"

namespace tern::sim::cluster {

class RetentionRun : public LivenessChecker {
 public:
  void CountRetention(mqtt::RetentionTallies& tallies) const;

 protected:
  RetentionRun(const Options& options, Rng rng, bool trace)
      : LivenessChecker(options, rng, trace),
        auditor_(options.each.auditor.get()),
        choices_(~rng.Next()) {}

  void AddRetentionClients(const mqtt::Pace& pace);
  // After each step until the faults end.
  void MaybeOperate();
  // After Drain(). Members still hold jobs then, which must not keep a stream full. They finish
  // them, and each stream must come within its limits.
  void SettleRetention(Micros quiet);
  [[nodiscard]] std::vector<mqtt::Verdict> JudgeRetention() const;

 private:
  // Returns what is wrong with a partition, or null.
  using PartitionCheck = const char* (RetentionRun::*)(const streams::Stream&,
                                                       streams::PartitionKey) const;

  void ChangeDefinitions();
  void CallShard(Node& node, const streams::Queue& queue);
  [[nodiscard]] streams::call::Retry DrawRetry(const streams::Queue& queue, std::uint32_t partition,
                                               bool may_select);
  void AwaitPartitions(PartitionCheck check, Micros patience);
  [[nodiscard]] const char* CheckRoom(const streams::Stream& stream,
                                      streams::PartitionKey key) const;
  [[nodiscard]] const char* CheckLimits(const streams::Stream& stream,
                                        streams::PartitionKey key) const;

  StreamAuditor* const auditor_;
  Rng choices_;
  std::vector<StreamConsumer*> members_;
  std::vector<mqtt::Message> refused_;
  Micros next_operation_ = 2 * kSecond;
  std::uint64_t calls_ = 0;
  std::vector<mqtt::Verdict> unsettled_;
};

}  // namespace tern::sim::cluster
