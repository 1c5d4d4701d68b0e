// A shard's state, or a slice of it, as one number.
#include <algorithm>
#include <string>

#include "broker/store/state/shard.h"
#include "broker/store/state/state_hash.h"

namespace tern::replica {

namespace {

// Of the outbox: what has waited for longest. All of it comes to that place, sooner or later.
constexpr std::size_t kOutboxItems = 1000;

std::string Describe(const StatePlace& place) {
  switch (place.part) {
    case StatePart::kSessions:
      return "session " + std::string(place.key);
    case StatePart::kRetained:
      return "retained message " + std::string(place.key);
    case StatePart::kRest:
      break;
  }
  return "outbox and counters";
}

}  // namespace

std::uint64_t Shard::Hash() const {
  StateHash hash(StateHash::Queued::kWithTexts);
  sessions_.AddTo(hash, {}, {});
  retained_.AddTo(hash, {}, {});
  AddRest(hash, outbox_.items().size());
  return hash.value();
}

void Shard::AddRest(StateHash& hash, std::size_t outbox_items) const {
  hash.Add(now_ms_);
  hash.Add(sessions_.last_id());
  outbox_.AddTo(hash, outbox_items);
  hash.Add(taken_.size());
  for (const auto& [source, taken] : taken_) {
    hash.Add(source.raw());
    hash.Add(taken.enqueued);
    hash.Add(taken.retained);
    hash.Add(taken.picked.size());
    for (const Taken::Picked& picked : taken.picked) {
      hash.Add(picked.number);
      hash.Add(picked.group);
    }
    for (const std::uint64_t number : taken.deferred_enqueues) hash.Add(number);
    for (const std::uint64_t number : taken.deferred_retains) hash.Add(number);
  }
  young_.bodies.AddTo(hash);
  streams_.AddTo(hash);
  if (sealed_attempt_ != 0) hash.Add(sealed_attempt_);
  if (retained_sequence_.last() != 0) hash.Add(retained_sequence_.last());
  if (clock_) {
    hash.Add(clock_->shard_ms);
    hash.Add(clock_->wall_ms);
    hash.Add(clock_->downtime_ms);
  }
  if (split_) {
    hash.Add(split_->child);
    hash.Add(static_cast<std::uint8_t>(split_->stage));
  }
  if (!logged_limits_) return;
  hash.Add(logged_limits_->queue.messages);
  hash.Add(logged_limits_->queue.bytes);
  hash.Add(
      static_cast<std::uint8_t>(logged_limits_->queue.when_full == config::QueueFull::kDropOldest));
  hash.Add(logged_limits_->subscriptions);
}

void Shard::Do(const CompareEntry& compare) {
  const StatePlace& after = compare.after;
  const StatePlace& last = compare.last;
  StateHash hash(StateHash::Queued::kIndexAlone);
  if (after.part == StatePart::kSessions) {
    sessions_.AddTo(hash, after.key, last.part == StatePart::kSessions ? last.key : "");
  }
  if (after.part <= StatePart::kRetained && last.part >= StatePart::kRetained) {
    retained_.AddTo(hash, after.part == StatePart::kRetained ? after.key : "",
                    last.part == StatePart::kRetained ? last.key : "");
  }
  if (last.part == StatePart::kRest) {
    AddRest(hash, std::min(outbox_.items().size(), kOutboxItems));
  }
  applied_->hash = hash.value();
  applied_->slice = (after.key.empty() ? "from the beginning" : "after " + Describe(after)) +
                    " up to " + Describe(last);
}

}  // namespace tern::replica
