// One subscription's reading of a stream, or its membership of a queue: pulls a page at a time from
// each partition. StreamSubscriptions writes the records to the client.

#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/session/store.h"
#include "broker/session/streams/job_window.h"
#include "broker/session/streams/page_budget.h"
#include "broker/session/streams/stream_cursor.h"
#include "broker/streams/calls.h"
#include "broker/streams/subscription.h"

namespace tern::session {

class StreamFeed {
 public:
  struct Setup {
    Store& store;
    PageBudget& budget;
    net::ConnectionHandle connection;
    std::uint32_t number;  // of the feed, on its connection
    std::uint32_t shards;
    std::string client_id;
    std::uint32_t seed;  // chooses the partition that a member asks first
  };
  // Valid until the next Pull().
  struct Item {
    streams::Record record;
    std::uint32_t partition = 0;
    streams::Job job;
    const streams::Reply* page = nullptr;
  };

  // `position` is where a reader starts, and `now_us` the wall time.
  StreamFeed(Setup setup, const streams::Target& target, const streams::ReaderPosition& position,
             std::uint64_t now_us);

  // The IDs of a feed's calls have its number in the upper half, and the partition in the lower.
  [[nodiscard]] static std::uint32_t GetNumber(std::uint64_t call) {
    return static_cast<std::uint32_t>(call >> 32U);
  }
  void TakeReply(const std::shared_ptr<const streams::Reply>& reply, std::uint64_t now_ms);
  // False if it has no record.
  [[nodiscard]] bool Next(Item& item);
  // Asks for further pages, and reports the outcomes. A member takes its jobs off `room`, and a
  // reader asks for a large record only if the client `has_room` for it.
  // Returns when to call it again, or streams::kNever.
  [[nodiscard]] std::uint64_t Pull(std::uint32_t& room, bool has_room, std::uint64_t now_ms);
  // Reports the outcomes, and cancels its calls.
  void Close();

  // Of the stream or queue.
  [[nodiscard]] streams::Id id() const { return id_; }
  [[nodiscard]] bool is_member() const { return is_member_; }

  // Of a reader: where Next() goes on. Empty while the start is not known.
  [[nodiscard]] std::optional<streams::ReaderPosition> GetPosition() const;
  [[nodiscard]] std::vector<std::uint64_t> Encode(const streams::ReaderPosition& position) const;

  // Of a member. Each job from Next() needs an outcome.
  void Settle(std::uint32_t partition, streams::Job job, streams::Outcome outcome);
  // An outcome before the last one, while the client still has the job.
  void Report(std::uint32_t partition, streams::Job job, streams::Outcome outcome);
  // Gives back the jobs that Next() has not returned yet.
  void ReturnUnwritten();
  void RecordAck(std::uint64_t sent_ms, std::uint32_t depth, std::uint64_t now_ms);
  [[nodiscard]] JobWindow& window() { return window_; }
  [[nodiscard]] bool next_runs_alone() const {
    return !with_records_.empty() && partitions_[with_records_.front()].page->count != 0;
  }
  // When it last received jobs.
  [[nodiscard]] std::uint64_t received_ms() const { return received_ms_; }
  void SetScope(std::string scope);
  // The jobs that it has asked for or got, and not settled.
  [[nodiscard]] std::uint32_t claimed() const { return claimed_; }

 private:
  struct Partition {
    std::uint32_t shard = 0;
    std::shared_ptr<const streams::Reply> page = {};
    std::span<const std::uint8_t> rest = {};  // of the page
    std::uint32_t asked = 0;                  // not 0 while a reply is awaited
    // Of a reader.
    StreamCursor cursor = {};      // after the page
    std::uint32_t next_bytes = 0;  // not 0: the next record is too large for a page
    PageBudget::Claim record_claim = {};
    // Of a member.
    std::size_t taken = 0;      // of the page
    bool may_have_jobs = true;  // for a reader: it asks for a page, and not only for a wakeup
    bool must_call = true;
    std::vector<streams::call::Work::Result> results = {};

    [[nodiscard]] bool may_ask() const { return asked == 0 && rest.empty() && may_have_jobs; }
  };

  [[nodiscard]] bool has_format_13() const { return setup_.store.GetCatalog()->has_format_13(); }
  [[nodiscard]] std::uint64_t PullPages(bool has_room, std::uint64_t now_ms);
  void AskForPage(std::uint32_t number);
  void AskForJobs(std::uint32_t number, std::uint32_t room);
  void Call(std::uint32_t partition, decltype(streams::Call::body) body);

  const Setup setup_;
  const streams::Id id_;
  const std::uint64_t uid_;
  const bool is_member_;
  const std::string filter_;
  std::string scope_;
  std::vector<Partition> partitions_;
  std::deque<std::uint32_t> with_records_;  // partitions, in the order of their replies
  std::uint32_t last_asked_ = 0;
  std::uint64_t lost_ = 0;
  PageBudget::Claim pages_claim_;
  std::uint32_t claimed_ = 0;
  JobWindow window_;
  std::uint64_t received_ms_ = 0;
  std::uint64_t paced_from_ms_ = 0;
  std::uint64_t next_ask_ms_ = 0;  // while it is paced and has jobs
};

}  // namespace tern::session
