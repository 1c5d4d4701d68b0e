#include "broker/store/request_gate.h"

#include <algorithm>
#include <utility>

#include "broker/store/protocol/backlog.h"
#include "broker/store/protocol/visit.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

// Also true for a repeated message without a ticket.
bool IsSameMessage(const request::Publish& publish, const Request& request) {
  const auto* const other = std::get_if<request::Publish>(&request);
  return other != nullptr && other->origin.connection == publish.origin.connection &&
         other->ticket.number == publish.ticket.number &&
         other->message->view().topic == publish.message->view().topic &&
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

bool RequestGate::IsNeverHeld(const Request& request) {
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

bool RequestGate::MustAwaitRoutes(const Request& request) const {
  return HasMatchedCatchAll(request) && !has_timed_out_ && routes_.has_catch_all();
}

bool RequestGate::Hold(Request&& request) {
  const HeldCost cost = Visit(MeasureHeld(), request);
  // The gates of a node divide the limit by how many requests each holds.
  if (cost.may_drop && held_bytes_ * held_count_.Value() > kBacklogMax * held_.size()) return false;
  std::vector<std::string> groups;
  if (const auto* const publish = std::get_if<request::Publish>(&request))
    groups = NameGroups(*publish);
  held_.push_back({std::move(request), std::move(groups), cost.bytes});
  held_bytes_ += cost.bytes;
  ++queued_since_release_;
  held_count_.AddShared(1);
  return true;
}

void RequestGate::Release(std::size_t items, std::uint64_t now_ms,
                          absl::FunctionRef<void(Request&&)> pass) {
  if (!routes_.has_catch_all()) {
    deadline_ms_ = UINT64_MAX;
  } else if (!held_.empty()) {
    deadline_ms_ = std::min(deadline_ms_, now_ms + kRouteWaitMs);
  }
  if (!std::exchange(has_timed_out_, now_ms >= deadline_ms_) && has_timed_out_) {
    log::Warn("publishing without the routes of all shards; check that every shard has a quorum",
              {{"waited_ms", kRouteWaitMs}});
  }
  items += std::exchange(queued_since_release_, 0);
  // All shards of a message must be assigned by the same routes, which other threads change.
  bool is_same_message = false;
  for (std::size_t count = 0; is_same_message || (count < items && busy()); ++count) {
    Held first = std::move(held_.front());
    held_.pop_front();
    held_bytes_ -= first.bytes;
    held_count_.AddShared(-1);
    if (auto* const publish = std::get_if<request::Publish>(&first.request)) {
      if (!is_same_message) {
        lacks_routes_ = routes_.has_catch_all();
        index_.Match(publish->message->view().topic, matches_);
      }
      Rematch(*publish, first.groups);
      is_same_message = !held_.empty() && IsSameMessage(*publish, held_.front().request) &&
                        (has_timed_out_ || !lacks_routes_);
    }
    pass(std::move(first.request));
  }
}

void RequestGate::Clear(absl::FunctionRef<void(Request&&)> pass) {
  held_count_.AddShared(-std::ssize(held_));
  for (Held& held : std::exchange(held_, {})) pass(std::move(held.request));
  deadline_ms_ = UINT64_MAX;
  held_bytes_ = queued_since_release_ = 0;
}

std::vector<std::string> RequestGate::NameGroups(const request::Publish& publish) const {
  std::vector<std::string> groups;
  groups.reserve(publish.slots.size());
  for (const session::SlotPick& pick : publish.slots) {
    groups.push_back(pick.shared() ? index_.GroupAt(pick.slot, publish.stamp) : std::string());
  }
  return groups;
}

void RequestGate::Rematch(request::Publish& publish, std::span<const std::string> groups) {
  const auto before = publish.slots;
  publish.slots.clear();
  for (std::size_t at = 0; at < before.size(); ++at) {
    const std::string_view group = groups[at];
    if (!before[at].shared()) publish.slots.push_back(before[at]);
    if (group.empty()) continue;
    const std::size_t slash = group.find('/');
    index_.Look(group.substr(0, slash), group.substr(slash + 1),
                [&](const routing::EnumeratedFilter& found) {
                  publish.slots.push_back({found.slot, before[at].member});
                });
  }
  const bool awaits_routes = session::IsCatchAll(publish.to) && lacks_routes_;
  if (session::IsCatchAll(publish.to) && !awaits_routes) AddMissedGroups(publish);
  // Not kSelf: the slots of plain subscriptions are not up to date, so the leader has to match.
  if (!awaits_routes)
    publish.to =
        session::DestinationOf(session::SectionOf(publish.to), session::SectionName::kElsewhere);
  publish.stamp = index_.Now();
}

void RequestGate::AddMissedGroups(request::Publish& publish) {
  const std::uint32_t shard = session::SectionOf(publish.to);
  for (const routing::MatchedSlot& matched : matches_.slots()) {
    const auto names_group = [&matched](const session::SlotPick& pick) {
      return pick.shared() && pick.slot == matched.slot();
    };
    if (!matched.shared() || std::ranges::any_of(publish.slots, names_group)) continue;
    if (publish.recipients != nullptr &&
        std::ranges::contains(publish.recipients->skipped,
                              index_.GroupAt(matched.slot(), index_.Now()))) {
      continue;
    }
    for (const routing::SharedDestination& members : matched.group()) {
      if (members.destination.kind() != routing::Destination::Kind::kShard) continue;
      // The match has made no request for a shard that was not routed yet. Its parent passes on.
      const ShardMap& map = routes_.map();
      const std::uint32_t candidate =
          map.GetAncestor(session::SectionOf(members.destination),
                          std::max<std::uint32_t>(publish.origin.routed_shards, map.at_start));
      if (!routes_.HadCatchAll(candidate, publish.stamp)) continue;
      if (candidate == shard) publish.slots.push_back({matched.slot(), 0});
      break;
    }
  }
}

}  // namespace tern::replica
