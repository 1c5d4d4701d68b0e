#include "broker/store/leader/replica_comparer.h"

#include <utility>

#include "broker/store/state/state_hash.h"

namespace tern::replica {

namespace {

// What a slice may weigh: a microsecond of a turn for each, about.
constexpr std::size_t kSliceWeight = 1000;

std::size_t Weight(const SessionRecord& record) {
  constexpr std::size_t kMessagesForOne = 32;  // of which the index alone is looked at
  return 1 + record.subscriptions.size() + record.received.size() +
         record.queue.messages().size() / kMessagesForOne;
}

std::size_t Weight(const RetainedValues::Value& value) {
  constexpr std::size_t kBytesForOne = 2048;
  return 1 + value.message->view().payload.size() / kBytesForOne;
}

}  // namespace

void ReplicaComparer::Begin() {
  after_ = {};
  changed_ = true;
  in_log_ = false;
}

void ReplicaComparer::Propose(const Shard& shard) {
  const bool round_begins = after_.part == StatePart::kSessions && after_.key.empty();
  if (in_log_ || (round_begins && !changed_)) return;
  if (round_begins) changed_ = false;
  in_log_ = true;
  Place last = EndOfSlice(shard);
  proposals_.Add(CompareEntry{{after_.part, after_.key}, {last.part, last.key}}, CompareProposal{},
                 Proposals::Urgency::kLazy);
  after_ = last.part == StatePart::kRest ? Place() : std::move(last);
}

ReplicaComparer::Place ReplicaComparer::EndOfSlice(const Shard& shard) const {
  std::size_t weight = 0;
  if (after_.part == StatePart::kSessions) {
    const auto [begin, end] = Between(shard.sessions().all(), after_.key, {});
    for (auto at = begin; at != end; ++at) {
      weight += Weight(*at->second);
      if (weight >= kSliceWeight) return {StatePart::kSessions, at->second->client_id};
    }
  }
  const bool from_first = after_.part != StatePart::kRetained;
  const auto [begin, end] =
      Between(shard.retained().values(), from_first ? std::string_view() : after_.key, {});
  for (auto at = begin; at != end; ++at) {
    weight += Weight(at->second);
    if (weight >= kSliceWeight) return {StatePart::kRetained, at->first};
  }
  return {StatePart::kRest, {}};
}

}  // namespace tern::replica
