#include "broker/store/request_gate.h"

#include <algorithm>
#include <utility>

#include "broker/store/protocol/backlog.h"
#include "broker/store/protocol/visit.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

bool IsNeverHeld(const Request& request) {
  if (const auto* const publish = std::get_if<request::Publish>(&request)) {
    return publish->to.kind() == routing::Destination::Kind::kNode;
  }
  return Visit(
      []<typename Kind>(const Kind&) {
        return requires {
          Kind::kMayOvertake;
        };
      },
      request);
}

// Also true for a repeated message without a ticket.
bool IsSameMessage(const request::Publish& publish, const Request& request) {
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

void RequestGate::Submit(Request&& request) {
  if (IsNeverHeld(request)) return store_.Submit(std::move(request));
  if (!held_.empty() || MustAwaitRoutes(request)) return Hold(std::move(request));
  auto* const publish = std::get_if<request::Publish>(&request);
  if (publish != nullptr && session::IsCatchAll(publish->to))
    Rematch(*publish, NameGroups(*publish));
  store_.Submit(std::move(request));
}

bool RequestGate::MustAwaitRoutes(const Request& request) const {
  const auto* const publish = std::get_if<request::Publish>(&request);
  return publish != nullptr && session::IsCatchAll(publish->to) && !has_timed_out_ &&
         routes_.has_catch_all();
}

void RequestGate::Hold(Request&& request) {
  const HeldCost cost = Visit(MeasureHeld(), request);
  if (cost.may_drop && held_bytes_ > kBacklogMax) {
    return counters_.Drop(session::DropReason::kHandoffFull);
  }
  std::vector<std::string> groups;
  if (const auto* const publish = std::get_if<request::Publish>(&request))
    groups = NameGroups(*publish);
  held_.push_back({std::move(request), std::move(groups), cost.bytes});
  held_bytes_ += cost.bytes;
  ++queued_since_release_;
  held_count_.Add(1);
}

void RequestGate::Release(std::size_t items, std::uint64_t now_ms) {
  if (!routes_.has_catch_all()) {
    deadline_ms_ = UINT64_MAX;
  } else if (!held_.empty()) {
    deadline_ms_ = std::min(deadline_ms_, now_ms + kRouteWaitMs);
  }
  if (!std::exchange(has_timed_out_, now_ms >= deadline_ms_) && has_timed_out_) {
    log::Warn("publishing without the routes of all shards; check that every shard has a quorum",
              {{"waited_ms", kRouteWaitMs}});
  }
  for (items += std::exchange(queued_since_release_, 0); items > 0 && busy(); --items) {
    Held first = std::move(held_.front());
    held_.pop_front();
    held_bytes_ -= first.bytes;
    held_count_.Add(-1);
    if (auto* const publish = std::get_if<request::Publish>(&first.request)) {
      Rematch(*publish, first.groups);
      // All shards of a message must be assigned by the same routes.
      if (items == 1 && !held_.empty() && IsSameMessage(*publish, held_.front().request)) ++items;
    }
    store_.Submit(std::move(first.request));
  }
}

void RequestGate::Clear() {
  held_.clear();
  deadline_ms_ = UINT64_MAX;
  held_bytes_ = queued_since_release_ = 0;
  held_count_.Set(0);
}

std::vector<std::string> RequestGate::NameGroups(const request::Publish& publish) const {
  std::vector<std::string> groups;
  groups.reserve(publish.slots.size());
  for (const session::SlotPick& pick : publish.slots) {
    const bool is_group = pick.member != session::SlotPick::kEverybody;
    groups.push_back(is_group ? index_.GroupAt(pick.slot, publish.stamp) : std::string());
  }
  return groups;
}

void RequestGate::Rematch(request::Publish& publish, std::span<const std::string> groups) {
  const auto before = publish.slots;
  publish.slots.clear();
  for (std::size_t at = 0; at < before.size(); ++at) {
    const std::string_view group = groups[at];
    if (before[at].member == session::SlotPick::kEverybody) publish.slots.push_back(before[at]);
    if (group.empty()) continue;
    const std::size_t slash = group.find('/');
    index_.Look(group.substr(0, slash), group.substr(slash + 1),
                [&](const routing::EnumeratedFilter& found) {
                  publish.slots.push_back({found.slot, before[at].member});
                });
  }
  const bool awaits_routes = session::IsCatchAll(publish.to) && routes_.has_catch_all();
  if (session::IsCatchAll(publish.to) && !awaits_routes) AddMissedGroups(publish);
  // Not kSelf: the slots of plain subscriptions are not up to date, so the leader has to match.
  if (!awaits_routes)
    publish.to =
        session::DestinationOf(session::SectionOf(publish.to), session::SectionName::kElsewhere);
  publish.stamp = index_.Now();
}

void RequestGate::AddMissedGroups(request::Publish& publish) {
  const std::uint32_t shard = session::SectionOf(publish.to);
  index_.Match(publish.message->view().topic, matches_);
  for (const routing::MatchedSlot& matched : matches_.slots()) {
    const auto names_group = [&matched](const session::SlotPick& pick) {
      return pick.member != session::SlotPick::kEverybody && pick.slot == matched.slot();
    };
    if (!matched.shared() || std::ranges::any_of(publish.slots, names_group)) continue;
    for (const routing::SharedDestination& members : matched.group()) {
      if (members.destination.kind() != routing::Destination::Kind::kShard) continue;
      const std::uint32_t candidate = session::SectionOf(members.destination);
      if (!routes_.HadCatchAll(candidate, publish.stamp)) continue;
      if (candidate == shard) publish.slots.push_back({matched.slot(), 0});
      break;
    }
  }
}

}  // namespace tern::replica
