// The membership of a node without a cluster: itself, for ever. It has no lease and no peer port.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "broker/store/membership.h"
#include "cluster/life/admission.h"

namespace tern::replica {

class StandaloneMembership final : public Membership {
 public:
  // No shard is served before `is_ready` has returned true once. Null: at once.
  explicit StandaloneMembership(directory::FormatVersion format = life::kUnderstood,
                                std::function<bool()> is_ready = nullptr)
      : format_(format), is_ready_(std::move(is_ready)) {}

  [[nodiscard]] Setup GetSetup() override { return {}; }
  void Attach(Store& store, ShardHosting& hosting) override;
  void Poll() override;
  [[nodiscard]] bool MayLead(std::uint32_t /*shard*/) override { return is_ready_ == nullptr; }
  void ReportSplit(std::uint32_t child, bool finishes) override;
  [[nodiscard]] raft::Membership GetFirstMembers(std::uint32_t /*child*/) const override {
    return {{raft::ReplicaId(1)}, {}, raft::ReplicaId(1)};
  }

 private:
  const directory::FormatVersion format_;
  std::function<bool()> is_ready_;
  Store* store_ = nullptr;
};

}  // namespace tern::replica
