// What a bridge's session stores beyond an ordinary one: its queue limits, and a sparse record of
// when its messages were queued.
#pragma once

#include <cstdint>
#include <deque>

#include "broker/session/bridge_claim.h"
#include "broker/store/state/limits.h"
#include "broker/store/state/state_hash.h"
#include "storage/base/fields.h"

namespace tern::replica {

void Write(FieldWriter& out, const session::BridgeClaim& claim);
void Read(FieldReader& in, session::BridgeClaim& claim);

class BridgeRecord {
 public:
  [[nodiscard]] const session::BridgeClaim& claim() const { return claim_; }
  void SetClaim(const session::BridgeClaim& claim) { claim_ = claim; }
  [[nodiscard]] QueueLimits limits() const {
    return {claim_.queue.messages, claim_.queue.bytes, claim_.queue.full};
  }

  // Message `sequence` joined a queue that begins with `first`. True if this record changed.
  bool RecordQueued(std::uint64_t first, std::uint64_t sequence, std::uint64_t now_ms);
  // How long a queued message has waited, in shard time. Too high by at most 1 s, or by 1/32 of
  // the queue's age when the message joined it.
  [[nodiscard]] std::uint64_t GetAgeMs(std::uint64_t sequence, std::uint64_t now_ms) const;

  void Encode(FieldWriter& out) const;
  void Decode(FieldReader& in);
  void AddTo(StateHash& hash) const;

 private:
  // Messages from `sequence` on were queued at `time_ms` or later.
  struct Sample {
    std::uint64_t sequence = 0;
    std::uint64_t time_ms = 0;
  };

  session::BridgeClaim claim_;
  std::deque<Sample> samples_;
};

}  // namespace tern::replica
