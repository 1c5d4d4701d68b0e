// Proposes the records of a shard's streams.

#pragma once

#include <cstdint>
#include <functional>

#include "broker/store/leader/body_writer.h"
#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/proposals.h"

namespace tern::replica {

class StreamAppender {
 public:
  StreamAppender(LeaderContext& context, Proposals& proposals, BodyWriter& body_writer)
      : context_(context), proposals_(proposals), body_writer_(body_writer) {}

  // Answers the request when it is applied.
  void Append(const request::Append& request, const Source& source);
  // For an item of this shard's own outbox, whose waiter then counts an arrival.
  void AppendFor(std::uint32_t waiter, const request::Append& request, const Source& source);
  // Appends a copy of a record to the entry's target, with the expiry interval of the entry.
  void Move(const streams::Record& record, AppendEntry entry);
  // See StreamLog::Keep().
  void Keep(const streams::Record& record, streams::PartitionKey key);
  // Appends a record with its own time.
  void Import(const streams::Record& record, streams::PartitionKey key);
  // Calls `done` when everything above is applied.
  void Await(std::function<void()> done);

  // The records of one turn share a reading of the clock.
  void EndTurn() { time_us_ = 0; }

 private:
  void ProposeRequest(const request::Append& request, const Source& source, Proposal&& proposal,
                      group::Urgency urgency);
  void Propose(AppendEntry& entry, const SharedBytes& shared_payload, Proposal&& proposal,
               group::Urgency urgency = group::Urgency::kNow);
  [[nodiscard]] std::uint64_t GetTimeUs();

  LeaderContext& context_;
  Proposals& proposals_;
  BodyWriter& body_writer_;
  AppendEntry entry_;  // Its list keeps its memory.
  std::uint64_t time_us_ = 0;
};

}  // namespace tern::replica
