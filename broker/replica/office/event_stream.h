// The stream of events from a store leader to one other node. Events of one connection keep their
// order, and a message that many deliveries carry is sent once.
//
// Home: the store thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "broker/mqtt/frame_builder.h"
#include "broker/replica/office/body_sender.h"
#include "broker/replica/office/events.h"
#include "cluster/wire/out_stream.h"

namespace tern::replica {

class EventStream {
 public:
  EventStream(wire::StreamPort& port, const std::string& node, stream::StreamId id,
              const stream::Writer& writer, stream::Term term, BodyEnvironment& bodies)
      : bodies_(bodies),
        stream_(port, node, id, writer, term),
        sender_(stream_, bodies, BodyTable::OpenShared(bodies, node)) {}

  // `call` makes one call on the session::StoreEvents that it is given.
  template <typename Call>
  void Send(net::ConnectionHandle connection, const Call& call) {
    const BodySender::Key key = BodySender::GetKey(connection);
    if (record_ != stream_.next() || sender_.IsHeld(key)) writer_.ForgetMessage();
    record_ = stream_.next();
    if (bodies_.enabled) {
      writer_.DetachAbove(std::min(mqtt::kInlinePayloadMax, bodies_.limits.chunk_bytes / 2));
    }
    call(writer_);
    sender_.Send(key, writer_.TakeOperation());
    if (sender_.IsHeld(key)) writer_.ForgetMessage();
  }
  // For the acknowledgement of a publish, which would time out behind a large delivery.
  template <typename Call>
  void SendUnordered(const Call& call) {
    call(writer_);
    sender_.Write(writer_.TakeOperation());
  }

  void Flush(std::uint64_t now_ms) {
    writer_.ForgetMessage();
    sender_.Flush(now_ms);
  }
  [[nodiscard]] std::size_t GetBacklog(const SharedBytes& payload) {
    return sender_.GetBacklog(payload);
  }

 private:
  const BodyEnvironment& bodies_;
  wire::OutStream stream_;
  BodySender sender_;
  EventWriter writer_;
  std::uint64_t record_ = 0;  // that has the writer's last message
};

}  // namespace tern::replica
