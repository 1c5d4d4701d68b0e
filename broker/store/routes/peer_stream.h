// The numbered stream to one incarnation of another node, shared by routes and messages.
#pragma once

#include <cstdint>
#include <string>

#include "broker/store/protocol/live_nodes.h"
#include "broker/store/routes/peer_records.h"
#include "cluster/wire/out_stream.h"

namespace tern::replica {

class PeerStream : public wire::OutStream {
 public:
  static constexpr stream::StreamId kId{1};

  // Names a record. It stays valid when the stream is gone.
  struct Receipt {
    NodeNumber node;
    std::uint64_t epoch = 0;
    std::uint64_t record = 0;
  };

  // `epoch` is unique among the streams of this process.
  PeerStream(wire::StreamPort& port, const std::string& name, std::uint64_t own_incarnation,
             std::uint64_t epoch, std::uint64_t peer_incarnation)
      : OutStream(port, name, kId, stream::Writer{own_incarnation, epoch},
                  stream::Term(peer_incarnation)),
        epoch_(epoch) {}

  [[nodiscard]] std::uint64_t epoch() const { return epoch_; }
  // The receipt is of this stream, and its record is not acknowledged yet.
  [[nodiscard]] bool IsPending(const Receipt& receipt) const {
    return receipt.epoch == epoch_ && answered() < receipt.record;
  }

  // Ends the full set of this node's own routes.
  void EndNodeRoutes() {
    EncodeRoutesEnd(out(), RouteOwner::Node());
    node_routes_end_ = last();
  }
  [[nodiscard]] bool node_routes_acknowledged() const { return answered() >= node_routes_end_; }

  // Has the peer acknowledge at once, even records of QoS 0. The request is a repeated end of the
  // node's routes. While the real end is still to come, that one serves.
  void RequestAcknowledgement() {
    if (node_routes_end_ != UINT64_MAX) EncodeRoutesEnd(out(), RouteOwner::Node());
  }

 private:
  const std::uint64_t epoch_;
  std::uint64_t node_routes_end_ = UINT64_MAX;
};

}  // namespace tern::replica
