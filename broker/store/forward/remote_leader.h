// A shard's leader on another node: encodes the proxy's requests, and decodes the leader's events.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "broker/store/body/body_receiver.h"
#include "broker/store/body/body_sender.h"
#include "broker/store/body/operation_writer.h"
#include "broker/store/forward/shard_proxy.h"
#include "broker/store/forward/shard_streams.h"
#include "cluster/wire/out_stream.h"

namespace tern::replica {

class RemoteLeader final : public ShardProxy::Transport {
 public:
  // Begins to receive its events.
  RemoteLeader(ShardStreams& streams, std::string node, std::uint64_t term);

  [[nodiscard]] const std::string& node() const { return node_; }
  // Stops receiving its events.
  void Close() { streams_.port->Resign(node_, streams_.events); }
  // The leader has stepped down and leads again in the same term, so it needs a new stream.
  [[nodiscard]] bool is_broken() const { return requests_->stream.broken(); }
  void Reconnect();

  // False if the record is invalid.
  [[nodiscard]] bool ReadRecord(const stream::Record& record, EventSink& events);
  // At the end of a turn. True while the chunks of a large payload wait for room.
  bool Flush(std::uint64_t now_ms);

  void Send(const Request& request) override;
  [[nodiscard]] std::size_t GetBacklog(const SharedBytes& payload) override {
    return requests_->sender.GetBacklog(payload);
  }
  [[nodiscard]] bool MustStage(net::ConnectionHandle connection, const Request& request) override;
  void Stage(net::ConnectionHandle connection, Request&& request, Release release) override;
  void ReleaseStaged() override { requests_->sender.Close(); }

 private:
  struct RequestStream {
    RequestStream(ShardStreams& streams, const std::string& node, std::uint64_t term)
        : stream(*streams.port, node, streams.requests, streams.MakeWriter(), stream::Term(term)),
          sender(stream, streams.bodies) {}

    wire::OutStream stream;
    BodySender sender;
  };

  ShardStreams& streams_;
  const std::string node_;
  const std::uint64_t term_;
  std::unique_ptr<RequestStream> requests_;
  OperationWriter writer_;
  BodyReceiver event_bodies_;
};

}  // namespace tern::replica
