// Between the calls of a StoreRig and the values that the store takes and returns.
#pragma once

#include <functional>
#include <span>
#include <utility>

#include "broker/session/route/publisher.h"
#include "broker/store/protocol/event.h"
#include "broker/store/protocol/request.h"

namespace tern::replica {

// The rig's publisher delivers to shard 0 by a direct call. That becomes a request too.
class RequestAdapter final : public RequestSink, public session::Subscribers {
 public:
  explicit RequestAdapter(std::function<void(Request&&)> submit) : submit_(std::move(submit)) {}

  void Submit(Request&& request) override { submit_(std::move(request)); }
  void Deliver(session::Publication& publication, std::span<const session::SlotPick> slots,
               routing::Stamp stamp) override {
    const mqtt::MessageView& message = publication.message();
    const bool is_large = message.payload.size() > mqtt::kInlinePayloadMax;
    Publish(session::DestinationOf(0, session::SectionName::kSelf), message,
            is_large ? publication.shared_payload() : SharedBytes(), publication.origin(), slots,
            {}, stamp, {});
  }

 private:
  const std::function<void(Request&&)> submit_;
};

class EventAdapter final : public EventSink {
 public:
  explicit EventAdapter(session::StoreEvents& clients) : clients_(clients) {}

  void Submit(Event&& event) override { DispatchEvent(event, clients_); }

 private:
  session::StoreEvents& clients_;
};

// A publish that the shard's leader has to match itself, like one from another node.
inline request::Publish MakeUnmatchedPublish(std::uint32_t shard, const mqtt::MessageView& message,
                                             const session::Ticket& ticket = {}) {
  return {session::DestinationOf(shard, session::SectionName::kElsewhere),
          {},
          session::MessageRef(message),
          {ticket.connection},
          {},
          ticket};
}

}  // namespace tern::replica
