// The stream of events from a store leader to one other node. Events of one connection keep their
// order, and a message that many deliveries carry is sent once.
//
// Not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "broker/mqtt/frame_builder.h"
#include "broker/store/body/body_sender.h"
#include "broker/store/forward/event_codec.h"
#include "broker/store/protocol/event.h"
#include "cluster/wire/out_stream.h"

namespace tern::replica {

class EventStream final : public EventSink {
 public:
  EventStream(wire::StreamPort& port, const std::string& node, stream::StreamId id,
              const stream::Writer& writer, stream::Term term, BodyEnvironment& bodies)
      : bodies_(bodies),
        stream_(port, node, id, writer, term),
        sender_(stream_, bodies, BodyTable::OpenShared(bodies, node)) {}

  void Submit(Event&& event) override {
    if (AnswersTicket(event)) {  // It would time out behind a large delivery.
      EncodeEvent(event, last_message_, writer_);
      return WriteDirectly();
    }
    const BodySender::Key key = BodySender::GetKey(event.connection);
    if (record_ != stream_.next() || sender_.IsHeld(key)) last_message_ = {};
    record_ = stream_.next();
    writer_.DetachAbove(GetInlineBytes(bodies_.limits));
    EncodeEvent(event, last_message_, writer_);
    if (!writer_.has_bodies() && !sender_.IsHeld(key)) return WriteDirectly();
    sender_.Send(key, writer_.TakeOperation());
    if (sender_.IsHeld(key)) last_message_ = {};
  }

  void HastenOpen() { stream_.HastenOpen(); }
  void Flush(std::uint64_t now_ms) {
    last_message_ = {};
    sender_.Flush(now_ms);
  }
  [[nodiscard]] std::size_t GetBacklog(const SharedBytes& payload) {
    return sender_.GetBacklog(payload);
  }

 private:
  // For an event without bodies that nothing holds back.
  void WriteDirectly() {
    writer_.MoveTo(stream_.out());
    stream_.Operation();
  }

  static bool AnswersTicket(const Event& event) {
    return std::holds_alternative<event::Published>(event.body) ||
           std::holds_alternative<event::Appended>(event.body) ||
           std::holds_alternative<event::RetainedSet>(event.body) ||
           std::holds_alternative<event::RetainedStored>(event.body) ||
           std::holds_alternative<event::RetainedFloor>(event.body);
  }
  static std::size_t GetInlineBytes(const BodyLimits& limits) {
    return std::min(mqtt::kInlinePayloadMax, limits.chunk_bytes / 2);
  }

  const BodyEnvironment& bodies_;
  wire::OutStream stream_;
  BodySender sender_;
  OperationWriter writer_;
  session::MessageRef last_message_;
  std::uint64_t record_ = 0;  // that has last_message_
};

}  // namespace tern::replica
