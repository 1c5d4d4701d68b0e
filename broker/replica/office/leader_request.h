// The requests that a StoreProxy sends to a store leader, as values. Those with a message borrow
// it, so they are valid only during the call that passes them on.
#pragma once

#include <cstdint>
#include <variant>

#include "broker/replica/leader/office.h"
#include "broker/replica/office/store_request.h"

namespace tern::replica {

class StoreLeader;

namespace request {

// Slots of the index mean nothing to another node, so the leader matches the message itself.
struct ForwardPublish {
  const mqtt::MessageView& message;
  const SharedBytes& shared_payload;
  session::Origin origin;
  Unmatched unmatched;
  session::Ticket ticket;
  RequestNumber number = {};  // an outbox's; otherwise the proxy assigns one
};
struct ForwardQos2 {
  const mqtt::MessageView& message;
  const SharedBytes& shared_payload;
  session::Origin origin;
  std::uint16_t packet_id = 0;
  session::Ticket ticket;
};
struct ForwardRetained {
  const mqtt::MessageView& message;
  const SharedBytes& shared_payload;
  session::Ticket ticket;
  RequestNumber number = {};  // as in ForwardPublish
};
// Its only response is TakenOver, if the connection no longer owns its client ID.
using Resume = ResumeRequest;
// Which shared groups have taken the outbox items of the shard `asker`; see ShardUpgrade.
struct ReadPicks {
  session::Ticket ticket;
  std::uint32_t asker = 0;
};

// All connections of the node have been resumed.
struct Resumed {
  NodeNumber node;
};

}  // namespace request

using LeaderRequest =
    std::variant<request::Claim, request::End, request::Subscribe, request::Unsubscribe,
                 request::ForwardPublish, request::ForwardQos2, request::ReleaseQos2,
                 request::Finished, request::Received, request::ForwardRetained,
                 request::ScanRetained, request::ReadRetainedFloor, request::Resume,
                 request::Resumed, request::ReadPicks>;

void ExecuteRequest(LeaderRequest&& request, StoreLeader& leader);

}  // namespace tern::replica
