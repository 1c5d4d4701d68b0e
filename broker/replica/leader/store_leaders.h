// The leaders of all sections of the store, as this node has them: its store, for whoever turns it
// or looks at shards and clients by number and name. What they have of sections that are led
// elsewhere is a replica, a moment behind.
//
// Life: as its leaders. Home: the worker.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/replica/leader/placement.h"
#include "broker/replica/leader/store_leader.h"

namespace tern::replica {

class StoreLeaders {
 public:
  using Sections = std::vector<std::unique_ptr<StoreLeader>>;

  // The leaders of the founding sets; in a cluster, one for each shard follows them.
  StoreLeaders(Sections all, std::size_t founding_sets, std::uint32_t shards)
      : all_(std::move(all)),
        sections_(all_.data(), founding_sets),
        shards_(shards),
        machines_(shards) {}

  // Those of the current layout, by set.
  [[nodiscard]] std::span<const std::unique_ptr<StoreLeader>> sections() const { return sections_; }
  // Of both layouts; any thread.
  [[nodiscard]] const Sections& all() const { return all_; }
  [[nodiscard]] bool is_per_shard() const { return sections_.data() != all_.data(); }

  // Once for each shard. The machine outlives the last turn.
  [[nodiscard]] std::unique_ptr<ShardMachine> MakeMachine(std::uint32_t shard) {
    std::unique_ptr<ShardMachine> machine = OfShard(shard).MakeMachine(shard);
    machines_[shard] = machine.get();
    return machine;
  }
  // Gives every shard to its own leader, if those of the founding sets have all stepped down.
  void MaybeSwitchToPerShard() {
    if (!std::ranges::all_of(sections_, &StoreLeader::is_out)) return;
    const auto per_shard = std::span(all_).subspan(sections_.size());
    for (std::uint32_t shard = 0; shard < shards_; ++shard) {
      per_shard[shard]->AdoptShard(*machines_[shard], OfShard(shard));
    }
    for (const auto& founding : sections_) founding->Retire();
    sections_ = per_shard;
  }

  // Each set may keep an equal part of `bytes_max`, and whatever the others leave unused.
  void ShareQueueMemory(std::uint64_t bytes_max) {
    const auto get_used = [](const auto& section) {
      return static_cast<std::uint64_t>(section->store_counters().queue_memory.Value());
    };
    std::uint64_t used = 0;
    for (const auto& section : sections_) used += get_used(section);
    for (const auto& section : sections_) {
      const std::uint64_t left = bytes_max - std::min(bytes_max, used - get_used(section));
      section->SetQueueMemory(std::max<std::uint64_t>(left, bytes_max / sections_.size()));
    }
  }

  // Of the cluster.
  [[nodiscard]] std::uint32_t shards() const { return shards_; }
  [[nodiscard]] StoreLeader& OfShard(std::uint32_t number) const {
    return *sections_[number % sections_.size()];
  }
  [[nodiscard]] StoreLeader& OfClient(std::string_view client_id) const {
    return OfShard(ShardOf(client_id, shards_));
  }

  [[nodiscard]] const ShardLeader& shard_leader(std::uint32_t number) const {
    return OfShard(number).shard_leader(number);
  }
  [[nodiscard]] const Shard& shard(std::uint32_t number) const {
    return shard_leader(number).shard();
  }
  [[nodiscard]] std::int64_t now_ms() const { return sections_.front()->now_ms(); }
  // Who is connected with this identifier, if its section is led here.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const {
    return OfClient(client_id).ConnectionOf(client_id);
  }
  [[nodiscard]] const SessionRecord* FindSession(std::string_view client_id) const {
    return OfClient(client_id).FindSession(client_id);
  }
  [[nodiscard]] std::optional<SessionImport> ImportFor(net::ConnectionHandle connection) const {
    for (const auto& section : sections_) {
      if (auto import = section->ImportFor(connection)) return import;
    }
    return std::nullopt;
  }

  // The sum of a number of all sections; any thread.
  template <typename Member>
  [[nodiscard]] auto Sum(Member StoreCounters::*member) const {
    decltype((all_.front()->store_counters().*member).Value()) sum = 0;
    for (const auto& section : all_) sum += (section->store_counters().*member).Value();
    return sum;
  }

 private:
  const Sections all_;
  std::span<const std::unique_ptr<StoreLeader>> sections_;
  const std::uint32_t shards_;
  std::vector<ShardMachine*> machines_;  // by shard
};

}  // namespace tern::replica
