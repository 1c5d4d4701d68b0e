#include "broker/store/state/bridge_record.h"

#include <algorithm>
#include <iterator>

namespace tern::replica {

namespace {

// Samples lie further apart as the queue ages, so a year's backlog needs fewer than 500.
constexpr std::uint64_t kSampleGapMsMin = 1000;
constexpr std::uint64_t kSamplesPerAge = 32;

constexpr std::uint8_t kDropsOldest = 1;
constexpr std::uint8_t kKeepsQos0 = 2;

}  // namespace

void Write(FieldWriter& out, const session::BridgeClaim& claim) {
  const config::BridgeQueue& queue = claim.queue;
  out.Put(queue.messages);
  out.Put(queue.bytes);
  out.Put(
      static_cast<std::uint8_t>((queue.full == config::QueueFull::kDropOldest ? kDropsOldest : 0U) |
                                (queue.keep_qos0 ? kKeepsQos0 : 0U)));
  out.Put(claim.definition);
}

void Read(FieldReader& in, session::BridgeClaim& claim) {
  config::BridgeQueue& queue = claim.queue;
  queue.messages = in.Get<std::uint32_t>();
  queue.bytes = in.Get<std::uint64_t>();
  const auto flags = in.Get<std::uint8_t>();
  in.Demand(flags <= (kDropsOldest | kKeepsQos0));
  queue.full = (flags & kDropsOldest) != 0 ? config::QueueFull::kDropOldest
                                           : config::QueueFull::kRejectNewest;
  queue.keep_qos0 = (flags & kKeepsQos0) != 0;
  claim.definition = in.Get<std::uint64_t>();
}

bool BridgeRecord::RecordQueued(std::uint64_t first, std::uint64_t sequence, std::uint64_t now_ms) {
  if (!samples_.empty()) {
    const std::uint64_t gap_ms =
        std::max(kSampleGapMsMin, GetAgeMs(first, now_ms) / kSamplesPerAge);
    if (first != sequence && now_ms < samples_.back().time_ms + gap_ms) return false;
  }
  samples_.push_back({sequence, now_ms});
  while (samples_.size() > 1 && samples_[1].sequence <= first) samples_.pop_front();
  return true;
}

std::uint64_t BridgeRecord::GetAgeMs(std::uint64_t sequence, std::uint64_t now_ms) const {
  const auto later = std::upper_bound(
      samples_.begin(), samples_.end(), sequence,
      [](std::uint64_t wanted, const Sample& sample) { return wanted < sample.sequence; });
  if (later == samples_.begin()) return 0;
  return now_ms - std::min(now_ms, std::prev(later)->time_ms);
}

void BridgeRecord::Encode(FieldWriter& out) const {
  Write(out, claim_);
  out.Put(static_cast<std::uint32_t>(samples_.size()));
  for (const Sample& sample : samples_) {
    out.Put(sample.sequence);
    out.Put(sample.time_ms);
  }
}

void BridgeRecord::Decode(FieldReader& in) {
  Read(in, claim_);
  samples_.resize(in.GetCount(8 + 8));
  std::uint64_t previous = 0;
  for (Sample& sample : samples_) {
    sample.sequence = in.Get<std::uint64_t>();
    sample.time_ms = in.Get<std::uint64_t>();
    in.Demand(sample.sequence > previous);
    previous = sample.sequence;
  }
}

void BridgeRecord::AddTo(StateHash& hash) const {
  FieldWriter out;
  Encode(out);
  hash.Add(out.text());
}

}  // namespace tern::replica
