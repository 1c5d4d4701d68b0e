// The open jobs of a queue in one partition, as its leader has them. It holds no payloads.
//
//   kBehind -> kReady -> kHeld -> kClosing -> erased
//                 ^         '-> kFailing -> kPaused -.
//                 '----------------------------------'

#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "broker/streams/calls.h"
#include "broker/tenancy/usage/share.h"

namespace tern::replica {

class JobTable {
 public:
  enum class Stage : std::uint8_t {
    kBehind,   // an earlier job of its topic is open
    kReady,    // for a member
    kHeld,     // by a member, until `due_ms`
    kFailing,  // its failure is being logged
    kPaused,   // until `due_ms`
    kClosing,  // its end is being logged
  };
  using Offsets = absl::btree_set<std::uint64_t>;
  struct Topic {
    std::uint32_t jobs = 0;
    std::uint64_t last_offset = 0;
  };
  using Topics = std::map<std::string, Topic, std::less<>>;
  struct Job {
    std::uint64_t offset;
    Topics::iterator topic;
    std::uint64_t time_us;
    std::uint64_t expires_at_ms;
    std::uint32_t bytes;
    std::uint32_t failures;
    Stage stage = Stage::kBehind;
    bool runs_alone = false;
    bool is_reached = false;
    std::int64_t due_ms = 0;
    Offsets* holder = nullptr;                  // the jobs of its member
    std::uint64_t last_connection = 0;          // of its last member
    std::uint64_t successor = streams::kNever;  // the job that is behind it
    std::uint64_t yields_before = 0;            // Its retry waits for the jobs before this offset.
  };

  // By rising offset. This and Erase() invalidate references to jobs.
  void Add(const streams::Record& record, std::uint32_t failures, bool is_ordered);
  void Erase(std::uint64_t offset);
  void EraseBefore(std::uint64_t offset);
  void Move(Job& job, Stage stage, std::int64_t due_ms = 0, Offsets* holder = nullptr);

  // Null if it is not open.
  [[nodiscard]] Job* Find(std::uint64_t offset);
  [[nodiscard]] Job& Get(std::uint64_t offset) { return jobs_.at(offset); }
  [[nodiscard]] const absl::btree_map<std::uint64_t, Job>& all() const { return jobs_; }
  [[nodiscard]] const Offsets& ready() const { return ready_; }
  // The held or paused job that is due first; null if there is none.
  [[nodiscard]] Job* FindFirstDue() { return due_.empty() ? nullptr : Find(due_.begin()->second); }
  // The lowest offset that has become ready since the last call.
  [[nodiscard]] std::uint64_t TakeLowestReady() {
    return std::exchange(lowest_ready_, streams::kNever);
  }
  [[nodiscard]] std::uint32_t paused() const { return paused_; }
  // Tenants' jobs. A job is reached once it or a later one has been given out or closed. Only the
  // others are known to wait for nothing but their turn.
  [[nodiscard]] const tenancy::Holdings& reached() const { return reached_; }
  [[nodiscard]] const tenancy::Holdings& unreached() const { return unreached_; }
  // Of all tenants' jobs that were ever reached.
  [[nodiscard]] std::uint64_t reached_bytes() const { return reached_bytes_; }
  // How many more jobs it takes.
  [[nodiscard]] std::size_t GetRoom() const;

 private:
  void ReachUpTo(std::uint64_t offset);

  absl::btree_map<std::uint64_t, Job> jobs_;
  Topics topics_;
  tenancy::Holdings reached_;
  tenancy::Holdings unreached_;
  std::uint64_t reached_bytes_ = 0;
  std::size_t topic_bytes_ = 0;
  Offsets ready_;
  absl::btree_set<std::pair<std::int64_t, std::uint64_t>> due_;
  std::uint64_t lowest_ready_ = streams::kNever;
  std::uint32_t paused_ = 0;
};

}  // namespace tern::replica
