// The two streams of a shard between its leader and another node (FORMAT.md).
#pragma once

#include <cstdint>
#include <string>

#include "broker/store/body/bodies.h"
#include "cluster/wire/stream_port.h"

namespace tern::replica {

// Set in the terms of a shard's streams, unless life::ShardFollowsDirectory().
inline constexpr std::uint64_t kOwnElectionsTermBit = std::uint64_t{1} << 62U;

struct ShardStreams {
  static constexpr std::uint64_t kFirstId = 66;

  // Out of range for any other stream, and for those of a cluster's only shard.
  [[nodiscard]] static std::uint64_t ShardOf(stream::StreamId id) {
    return (id.raw() - kFirstId) / 2;
  }

  // `shards` at bootstrap. `port` is null on a standalone node. `taker` gets the records of both
  // streams.
  ShardStreams(std::uint32_t shard, std::uint32_t shards, wire::StreamPort* stream_port,
               wire::Taker& record_taker, BodyEnvironment& body_environment)
      : requests((shards == 1 && shard == 0 ? 2 : kFirstId) + 2ULL * shard),
        events(requests.raw() + 1),
        port(stream_port),
        taker(record_taker),
        bodies(body_environment) {}

  [[nodiscard]] stream::Writer MakeWriter() { return {incarnation, ++last_epoch}; }
  void Listen(const std::string& node, stream::StreamId id, std::uint64_t term) const {
    port->Listen(node, id,
                 stream::Receiver(id, stream::Term(term), {}, stream::Receiver::Memory::kEvery),
                 taker);
  }

  const stream::StreamId requests;
  const stream::StreamId events;
  wire::StreamPort* const port;
  wire::Taker& taker;
  BodyEnvironment& bodies;
  std::uint64_t incarnation = 0;  // of this node
  std::uint64_t last_epoch = 0;
};

}  // namespace tern::replica
