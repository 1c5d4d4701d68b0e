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

  StoreLeaders(Sections sections, std::uint32_t shards)
      : sections_(std::move(sections)), shards_(shards) {}

  [[nodiscard]] const Sections& sections() const { return sections_; }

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
    decltype((sections_.front()->store_counters().*member).Value()) sum = 0;
    for (const auto& section : sections_) sum += (section->store_counters().*member).Value();
    return sum;
  }

 private:
  const Sections sections_;
  const std::uint32_t shards_;
};

}  // namespace tern::replica
