// Serves a shard's leader to the other nodes: decodes their requests, and encodes its events.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "broker/session/observe/counters.h"
#include "broker/store/body/body_receiver.h"
#include "broker/store/forward/event_stream.h"
#include "broker/store/forward/request_codec.h"
#include "broker/store/forward/shard_streams.h"

namespace tern::replica {

class ShardServer {
 public:
  // QoS 0 for a node that is `backlog_max` bytes behind is dropped.
  ShardServer(ShardStreams& streams, session::Counters& counters, std::size_t backlog_max)
      : streams_(streams), counters_(counters), backlog_max_(backlog_max) {}

  void Open(NodeNumber node, const std::string& name, std::uint64_t term);
  [[nodiscard]] bool IsOpen(NodeNumber node) const { return peers_.contains(node); }
  void Close(NodeNumber node);
  void CloseAll();

  // False if the record is invalid.
  [[nodiscard]] bool ReadRecord(const std::string& name, const stream::Record& record,
                                RequestHandler handle);
  // For a client of another node.
  void Send(Event&& event);
  // At the end of a turn. True while the chunks of a large payload wait for room.
  bool Flush(std::uint64_t now_ms);

 private:
  struct Peer {
    Peer(ShardStreams& streams, const std::string& node, std::uint64_t term)
        : name(node),
          events(*streams.port, node, streams.events, streams.MakeWriter(), stream::Term(term),
                 streams.bodies),
          request_bodies(streams.bodies) {}

    const std::string name;
    EventStream events;
    BodyReceiver request_bodies;
  };

  ShardStreams& streams_;
  session::Counters& counters_;
  const std::size_t backlog_max_;
  std::map<NodeNumber, Peer> peers_;
};

}  // namespace tern::replica
