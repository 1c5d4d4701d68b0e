#include "broker/replica/office/request_gate.h"

#include <algorithm>
#include <utility>

#include "broker/replica/office/backlog.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

bool IsNeverHeld(const StoreRequest& request) {
  if (const auto* const publish = std::get_if<request::Publish>(&request)) {
    return publish->to.kind() == routing::Destination::Kind::kNode;
  }
  return std::holds_alternative<request::Finished>(request) ||
         std::holds_alternative<request::Received>(request) ||
         std::holds_alternative<request::ReadRetainedFloor>(request);
}

// Also true for a repeated message without a ticket.
bool IsSameMessage(const request::Publish& publish, const StoreRequest& request) {
  const auto* const other = std::get_if<request::Publish>(&request);
  return other != nullptr && other->origin.connection == publish.origin.connection &&
         other->ticket.number == publish.ticket.number &&
         (publish.ticket.number != 0 ||
          std::ranges::equal(other->message->view().payload, publish.message->view().payload));
}

struct HeldCost {
  std::size_t bytes = 0;
  bool may_drop = false;  // nobody waits for an answer
};

// Zero for a request without a message.
struct MeasureHeld {
  template <typename Request>
  HeldCost operator()(const Request& request) const {
    if constexpr (requires { request.message; }) {
      constexpr std::size_t kOverheadBytes = 256;
      const mqtt::MessageView& message = request.message->view();
      return {kOverheadBytes + message.topic.size() + message.payload.size(),
              request.ticket.number == 0};
    } else {
      return {};
    }
  }
};

}  // namespace

void RequestGate::Submit(StoreRequest&& request) {
  if (IsNeverHeld(request)) return store_.Submit(std::move(request));
  if (is_closed_ || !held_.empty() || MustAwaitRoutes(request)) return Hold(std::move(request));
  const auto* const publish = std::get_if<request::Publish>(&request);
  if (publish == nullptr ||
      (splitter_.IsCurrent(publish->stamp) && !session::IsCatchAll(publish->to)))
    return store_.Submit(std::move(request));
  splitter_.PublishByName(publish->to, publish->message->view(), publish->message->shared_payload(),
                          publish->origin, publish->slots,
                          splitter_.NameGroups(publish->slots, publish->stamp), publish->stamp,
                          publish->ticket);
}

bool RequestGate::MustAwaitRoutes(const StoreRequest& request) const {
  const auto* const publish = std::get_if<request::Publish>(&request);
  return publish != nullptr && session::IsCatchAll(publish->to) && may_await_routes_ &&
         !splitter_.knows_routes();
}

void RequestGate::UpdateRouteWait(std::uint64_t now_ms) {
  if (splitter_.knows_routes()) {
    route_deadline_ms_ = UINT64_MAX;
  } else if (!is_closed_ && !held_.empty()) {
    route_deadline_ms_ = std::min(route_deadline_ms_, now_ms + kRouteWaitMs);
  }
  const bool was_waiting = std::exchange(may_await_routes_, now_ms < route_deadline_ms_);
  if (was_waiting && !may_await_routes_) {
    log::Warn("publishing without the routes of all shards; check that every shard has a quorum",
              {{"waited_ms", kRouteWaitMs}});
  }
}

void RequestGate::Hold(StoreRequest&& request) {
  const HeldCost cost = std::visit(MeasureHeld(), request);
  if (cost.may_drop && held_bytes_ > kBacklogMax) {
    return counters_.Drop(session::DropReason::kHandoffFull);
  }
  std::vector<std::string> groups;
  if (const auto* const publish = std::get_if<request::Publish>(&request)) {
    groups = splitter_.NameGroups(publish->slots, publish->stamp);
  }
  held_.push_back({std::move(request), std::move(groups), cost.bytes});
  held_bytes_ += cost.bytes;
  if (!is_closed_) ++queued_while_open_;
  held_count_.Add(1);
}

void RequestGate::Release(std::size_t items) {
  if (is_closed_) return;
  for (items += std::exchange(queued_while_open_, 0); items > 0 && busy(); --items) {
    Held first = std::move(held_.front());
    held_.pop_front();
    held_bytes_ -= first.bytes;
    held_count_.Add(-1);
    if (const auto* const publish = std::get_if<request::Publish>(&first.request)) {
      splitter_.PublishByName(publish->to, publish->message->view(),
                              publish->message->shared_payload(), publish->origin, publish->slots,
                              first.groups, publish->stamp, publish->ticket);
      // The splitter must see the same routes for all sets of a message.
      if (items == 1 && !held_.empty() && IsSameMessage(*publish, held_.front().request)) ++items;
    } else {
      store_.Submit(std::move(first.request));
    }
  }
}

void RequestGate::Clear() {
  held_.clear();
  route_deadline_ms_ = UINT64_MAX;
  held_bytes_ = queued_while_open_ = 0;
  held_count_.Set(0);
}

}  // namespace tern::replica
