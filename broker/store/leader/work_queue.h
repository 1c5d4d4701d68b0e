// A queue in one partition, on the shard's leader: opens jobs as it reads the partition, gives
// them to members (work_queue_members.cc), and logs how they end.
//
// Who holds a job is not logged. After a failover the members' nodes report it, and no job is given
// out until all have done so. A failure or an end takes effect only when it is applied, so attempt
// numbers and a topic's order survive a failover (G11).
//
// A member's node times its jobs, because only it knows those of other partitions and queues.

#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/leader/job_table.h"
#include "broker/store/leader/stream_appender.h"
#include "broker/store/leader/stream_pager.h"

namespace tern::replica {

class WorkQueue {
 public:
  WorkQueue(LeaderContext& context, Proposals& proposals, StreamAppender& appender,
            StreamPager& pager, streams::PartitionKey key)
      : context_(context), proposals_(proposals), appender_(appender), pager_(pager), key_(key) {}

  // Members may call before this node has the definition.
  void Define(const streams::Queue& definition);
  [[nodiscard]] bool is_defined() const { return definition_.id != 0; }
  // Replaces its position, and calls `done` when that is applied.
  void Restart(std::uint64_t next_offset, std::vector<streams::Job> jobs,
               std::function<void()> done);

  void Work(CallKey call, const streams::call::Work& work);
  void RemoveMember(CallKey call);

  // Returns the loop time at which it is due again, unless it has input before.
  [[nodiscard]] std::int64_t Run(bool has_all_members);

  // Of the records before this offset, it needs only those of jobs().
  [[nodiscard]] std::uint64_t GetNextOffset() const;
  [[nodiscard]] const JobTable& jobs() const { return jobs_; }
  // An estimate that rises by the bytes that its members or its sink get to.
  [[nodiscard]] std::uint64_t GetServedBytes() const;
  // Requires that its start is logged.
  [[nodiscard]] streams::QueueStatus Describe() const;

 private:
  using Job = JobTable::Job;
  using Stage = JobTable::Stage;

  struct Member {
    enum class State : std::uint8_t {
      kBusy,     // It calls when it has room.
      kAsking,   // for `room` jobs
      kWaiting,  // for a wakeup
      kWoken,    // and has not answered yet
    };

    CallKey call;
    std::string client_id = {};
    std::string scope = {};
    State state = State::kWaiting;
    std::uint32_t room = 0;
    bool is_busy_elsewhere = false;  // It has declined a wakeup for the jobs that are ready.
    std::int64_t woken_until_ms = 0;
    std::uint64_t denied_before = 0;  // It may read no ready job below this offset.
    JobTable::Offsets held = {};
    std::shared_ptr<char> alive = std::make_shared<char>();

    [[nodiscard]] std::size_t load() const { return held.size() + (is_busy_elsewhere ? 1 : 0); }
  };

  // Wraps a callback, which then does nothing once `guard` is replaced or destroyed.
  template <typename Callback>
  auto Guard(const std::shared_ptr<char>& guard, Callback callback) {
    return [this, alive = std::weak_ptr(guard), callback = std::move(callback)](const auto&... in) {
      if (alive.expired()) return;
      deadline_ms_ = 0;
      callback(in...);
    };
  }

  [[nodiscard]] streams::PartitionKey log_key() const {
    return {definition_.stream, key_.partition};
  }
  [[nodiscard]] const StreamLog& log() const { return context_.state->streams().GetLog(log_key()); }
  // True when it has all jobs that members may hold.
  [[nodiscard]] bool Recover(const QueuePosition& position);
  // A sink has no jobs to tell the age of its backlog.
  void FindSinkRecord(std::uint64_t offset);
  void OpenJobs();
  void HandleDueJobs();
  [[nodiscard]] bool MustYield(const Job& job) const;
  void Settle(Job& job, streams::Outcome outcome);
  void Bury(Job& job, std::string_view reason);
  void ProposeSettled();
  void ProposeDeadLetters();

  void ServeMembers();
  void WakeMembers();
  // How many jobs a member would hold if the backlog went to those with room that hold fewest.
  [[nodiscard]] std::size_t ComputeShare();
  void Give(Member& member, std::size_t count);
  void Hold(Member& member, Job& job);
  // The member's first ready job from this offset on; null if there is none.
  [[nodiscard]] Job* FindJobFor(Member& member, std::uint64_t offset);
  [[nodiscard]] static bool MayRead(const Member& member, const Job& job);

  LeaderContext& context_;
  Proposals& proposals_;
  StreamAppender& appender_;
  StreamPager& pager_;
  const streams::PartitionKey key_;
  streams::Queue definition_;
  std::list<Member> members_;  // The one that got jobs last is at the back.
  std::map<CallKey, std::list<Member>::iterator> by_call_;
  // Until it serves; bounded by the members' windows. Empty: the member has left.
  std::vector<std::pair<CallKey, std::optional<streams::call::Work>>> early_calls_;
  JobTable jobs_;
  // Connection and offset of the jobs that a member has lost but not acknowledged yet; bounded by
  // the members' windows. A new leader learns of one when the member declines it.
  std::set<std::pair<std::uint64_t, std::uint64_t>> copies_;
  std::vector<std::size_t> loads_;  // for ComputeShare(); keeps its memory

  enum class Phase : std::uint8_t {
    kRestarting,  // Its new position is being logged.
    kRecovering,  // It reads its open jobs, and waits for the members' nodes.
    kServing,
  };
  // Of an activity that has one page or entry in progress at a time.
  enum class Step : std::uint8_t { kIdle, kReading, kCommitting };

  // What a Restart() forgets.
  struct Progress {
    std::shared_ptr<char> alive = std::make_shared<char>();
    std::uint64_t next_offset = 0;                          // The jobs before it are in the table.
    SettleEntry settled = {};                               // not proposed yet
    std::map<std::uint64_t, std::string_view> buried = {};  // likewise, with their reasons
    std::optional<streams::Position> sink_record = {};      // the next one
    Phase phase = Phase::kRecovering;
    Step opening = Step::kIdle;
    Step settling = Step::kIdle;
    Step burying = Step::kIdle;
  } progress_;

  std::pair<std::uint64_t, std::uint64_t> seen_range_;  // of the log, at the last run
  std::int64_t deadline_ms_ = 0;
  std::int64_t next_warning_ms_ = 0;

  [[nodiscard]] std::uint64_t CountLost() const;
  const std::uint64_t inherited_lost_ = CountLost();
};

}  // namespace tern::replica
