// Serves the calls for a shard's streams (broker/streams/calls.h), and runs their queues and their
// trimming.

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>

#include "broker/store/leader/session_gate.h"
#include "broker/store/leader/shard_clock.h"
#include "broker/store/leader/stream_appender.h"
#include "broker/store/leader/stream_pager.h"
#include "broker/store/leader/stream_trimmer.h"
#include "broker/store/leader/work_queue.h"

namespace tern::replica {

class StreamHandler {
 public:
  StreamHandler(LeaderContext& context, Proposals& proposals, StreamAppender& appender,
                const SessionGate& gate, const ShardClock& clock)
      : context_(context), proposals_(proposals), appender_(appender), gate_(gate), clock_(clock) {}

  void Handle(const request::StreamCall& request);
  void TakePage(const Status& status, const MessagePage& page) {
    pager_.TakePage(status, page.covered.stream);
  }
  // See ShardLeader.
  void FinishFailover() { has_all_members_ = true; }
  void LoseNode(NodeNumber node);
  void StepDown();
  void Flush();

  // Flush() has nothing to do, as in a cluster that never had a stream.
  [[nodiscard]] bool is_idle() const {
    return context_.node.catalog->definitions().last_id == 0 && !pager_.is_busy();
  }
  [[nodiscard]] bool is_busy() const { return pager_.is_busy(); }
  [[nodiscard]] std::int64_t GetNextDeadline() const { return deadline_ms_; }
  [[nodiscard]] const StreamShares& shares() const { return shares_; }
  [[nodiscard]] streams::Reply Describe(const streams::call::Describe& describe) const;

 private:
  struct OpenRead {
    streams::call::Read read;
    // From this time on, it no longer waits if it has passed records that did not match.
    std::int64_t report_ms = 0;
    bool has_passed_records = false;
    std::uint64_t trimmed = 0;
  };
  // The reads that have reached the end of a partition.
  struct Tail {
    std::uint64_t end_offset = 0;
    std::int64_t due_ms = INT64_MAX;
    std::set<CallKey> reads;
  };

  void Serve(CallKey call, const streams::call::Cancel& cancel);
  void Serve(CallKey call, const streams::call::Read& read);
  void Serve(CallKey call, const streams::call::Work& work);
  void Serve(CallKey call, const streams::call::SavePositions& save);
  void Serve(CallKey call, const streams::call::WatchFlags& watch) { watches_[call] = watch; }
  // Those of the admin API (stream_handler_admin.cc).
  void Serve(CallKey call, const streams::call::Describe& describe);
  void Serve(CallKey call, const streams::call::Purge& purge);
  void Serve(CallKey call, const streams::call::Retry& retry);
  void Serve(CallKey call, const streams::call::Import& import);
  void Serve(CallKey call, const streams::call::SetQueue& set);
  void Serve(CallKey call, const streams::call::ListReaders& list);
  // `used_bytes`: what the consumers of the queue's stream need of it.
  void RetryPage(CallKey call, const streams::call::Retry& retry, std::uint64_t used_bytes,
                 const StreamScan& scan);
  // Those of sinks (stream_handler_sinks.cc).
  void Serve(CallKey call, const streams::call::FollowSink& follow) { sinks_[call] = follow; }
  void Serve(CallKey call, const streams::call::AdvanceSink& advance);
  void Serve(CallKey call, const streams::call::BuryForSink& bury);
  void Serve(CallKey call, const streams::call::RewindSink& rewind);
  void Serve(CallKey call, const streams::call::RevokeCopies& revoke);
  void RevokePage(CallKey call, const streams::call::RevokeCopies& revoke, const StreamScan& scan);
  // Refuses the call of a writer whose node no longer leads.
  [[nodiscard]] bool AdmitWriter(CallKey call);
  // Returns what replies with the sink's status.
  [[nodiscard]] std::function<void()> MakeSinkReply(CallKey call, streams::PartitionKey key);
  void AnswerSinks();

  void AnswerWatches();
  void ContinueRead(CallKey call);
  void UpdateQueues();
  WorkQueue& GetQueue(streams::PartitionKey key);
  // Null unless its start is logged.
  [[nodiscard]] WorkQueue* FindStartedQueue(streams::PartitionKey key);
  [[nodiscard]] const StreamLog& GetLog(streams::PartitionKey key) const {
    return context_.state->streams().GetLog(key);
  }
  // The partitions of the stream that are in this shard.
  [[nodiscard]] std::vector<std::uint32_t> ListPartitions(const streams::Stream& stream) const;

  LeaderContext& context_;
  Proposals& proposals_;
  StreamAppender& appender_;
  const SessionGate& gate_;
  const ShardClock& clock_;
  StreamPager pager_{context_, appender_};
  std::shared_ptr<const streams::Catalog> catalog_;  // that `queues_` follows
  std::map<streams::PartitionKey, WorkQueue> queues_;
  StreamShares shares_{context_, queues_};
  StreamTrimmer trimmer_{context_, proposals_, appender_, pager_, shares_};
  // The open calls.
  std::map<CallKey, std::shared_ptr<OpenRead>> reads_;
  std::map<CallKey, streams::PartitionKey> members_;
  std::map<CallKey, streams::call::WatchFlags> watches_;
  std::map<CallKey, streams::call::FollowSink> sinks_;
  std::map<streams::PartitionKey, Tail> tails_;
  bool has_all_members_ = false;
  bool has_proposed_upgrade_ = false;
  std::int64_t deadline_ms_ = INT64_MAX;
  std::int64_t next_warning_ms_ = 0;
};

}  // namespace tern::replica
