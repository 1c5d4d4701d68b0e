// What a store worker turns beside its store: the groups of its shards. ShardGroups in the product;
// tests have one that commits at once.
//
// Life: made on the worker's loop; Add() for every shard before the loop runs, then both halves of
// a turn in each turn of the loop; BeginStop() and turns until Stopped(). Home: the worker, before
// its loop runs and after it has ended the composition root.
#pragma once

#include <cstdint>
#include <memory>

#include "broker/net/loop.h"
#include "broker/store/shard_host.h"
#include "cluster/group/host.h"
#include "cluster/group/machine.h"

namespace tern::replica {

class ShardHosting : public ShardHost {
 public:
  // The number of shards at bootstrap.
  [[nodiscard]] virtual std::uint32_t shards() const = 0;
  // Which life of the node this is.
  [[nodiscard]] virtual std::uint64_t boot() const = 0;
  // Loads the machine, as its last life left it. Throws when it cannot be had.
  virtual void Add(std::uint32_t shard, std::unique_ptr<group::Machine> machine) = 0;

  // Of a node of several: group 0, likewise, and the host of all groups. Others have none.
  virtual void AddDirectory(std::unique_ptr<group::Machine> machine) { static_cast<void>(machine); }
  [[nodiscard]] virtual group::Host* host() { return nullptr; }
  // In a cluster: a host for group 0 alone, on the same storage and another loop.
  [[nodiscard]] virtual std::unique_ptr<ShardHosting> MakeDirectoryHosting(
      net::Loop& /*loop*/, group::Transport& /*transport*/) const {
    return nullptr;
  }

  // The first half of a turn: what became durable is applied. The second: what was proposed is
  // handed on. It sees to it that the loop turns again when there is something to do.
  virtual void Receive(std::uint64_t now_ms) = 0;
  virtual void Submit() = 0;

  // In order: everything proposed is applied and kept, as far as the disk lets it be.
  virtual void BeginStop() = 0;
  [[nodiscard]] virtual bool Stopped() const = 0;
};

}  // namespace tern::replica
