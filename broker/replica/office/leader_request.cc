#include "broker/replica/office/leader_request.h"

#include <utility>

#include "broker/replica/leader/store_leader.h"

namespace tern::replica {
namespace {

struct RequestExecutor {
  void operator()(request::ForwardPublish& r) const {
    leader.PublishUnmatched(r.message, r.shared_payload, r.origin, r.unmatched, r.ticket, r.number);
  }
  void operator()(request::ForwardQos2& r) const {
    leader.ReceiveQos2(r.origin, r.packet_id, r.message, r.shared_payload, r.ticket);
  }
  void operator()(request::ForwardRetained& r) const {
    leader.Retain(r.message, r.shared_payload, r.ticket, r.number);
  }
  void operator()(request::Resume& r) const { leader.Resume(r); }
  void operator()(request::Resumed& r) const { leader.Resumed(r.node); }
  void operator()(request::ReadPicks& r) const { leader.ReadPicks(r.ticket, r.asker); }
  void operator()(auto& r) const { DispatchRequest(std::move(r), leader); }

  StoreLeader& leader;
};

}  // namespace

void ExecuteRequest(LeaderRequest&& request, StoreLeader& leader) {
  std::visit(RequestExecutor{leader}, request);
}

}  // namespace tern::replica
