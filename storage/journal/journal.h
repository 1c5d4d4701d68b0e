// One append-only log for all groups of a node, with one sync in flight: the write-ahead log.
//
//   owner's thread                    journal's thread
//     TrySubmit(submission)  -inbox->   write all that waits as one frame, one sync
//     ... next turn ...      <---OnDurable(ticket)---
//
// What arrives during a sync is the next frame, so the batch grows with the load and nobody waits
// for a timer. With SyncMode::kInterval it is reported when it is written, and synced at most
// `interval` later; submissions that must be synced (terms, votes) are synced before they are
// reported all the same. Submissions that are lazy start no write: they go with the next one, or
// after kLazyMax.
//
// Bounds: the inbox holds `inbox_bytes_max`; a submission that does not fit is refused and its
// owner told when there is room (OnRoom). A full device: submissions wait, State() says kFull, and
// it goes on by itself when there is room. A failed write or sync: nothing is reported durable any
// more, State() says kFailed and on_fatal is called once; the process must end, since nobody can
// know what the disk has.
//
// By hand (Options::by_hand) it has no thread: whoever drives the whole program in one thread calls
// Turn(), and decides by that how long a write takes.
//
// Life: opened once by the composition root, before the owners; Stop() after the last submission.
// TrySubmit and the counters may be used from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "storage/base/counter.h"
#include "storage/base/histogram.h"
#include "storage/base/status.h"
#include "storage/disk/files.h"
#include "storage/journal/recovery.h"
#include "storage/journal/segment.h"
#include "storage/journal/submission.h"

namespace tern::journal {

class BackgroundSupply;
class Writer;

enum class SyncMode : std::uint8_t { kAlways, kInterval };
enum class State : std::uint8_t { kRunning, kFull, kFailed, kStopped };

// Who submits. Called on the journal's thread: implementations only post to their own.
class Owner {
 public:
  virtual ~Owner() = default;
  // Every submission up to this one is durable (in kInterval mode: written).
  virtual void OnDurable(Ticket ticket) = 0;
  // After a refusal: there is room again.
  virtual void OnRoom() = 0;
};

struct Options {
  Identity identity{};
  // This process's boot number is at least this, and higher than the last one's.
  std::uint64_t boot_number_min = 1;
  // Bytes of one segment file, at least 64 KiB. Small ones are switched often, large ones take long
  // to make and to give back.
  std::uint64_t segment_bytes = 32ULL << 20U;
  // If larger than segment_bytes: a submission that does not fit gets a segment of its own size, up
  // to this one. It is made on demand, and all writes wait for it.
  std::uint64_t large_segment_bytes = 0;
  // Files that are not needed any more are kept for later, up to so much, while the device has as
  // much left besides; two are kept in any case. Good is what is written between two checkpoints:
  // with less, files are made and removed all the time.
  std::uint64_t spare_bytes_max = 0;
  // Of one write, where several submissions wait. At least 64 KiB.
  std::uint64_t frame_bytes_max = 4ULL << 20U;
  // Records that wait to be written.
  std::uint64_t inbox_bytes_max = 16ULL << 20U;
  SyncMode sync = SyncMode::kAlways;
  std::chrono::milliseconds interval{10};
  // Called once, on the journal's thread, when it cannot go on. The default logs the sentence and
  // ends the process with status 1, without running destructors.
  std::function<void(const Status&)> on_fatal;
  // For tests that must repeat; 0: drawn by the system.
  std::uint64_t random_seed = 0;
  bool by_hand = false;
  // A frame was synced earlier, so a journal without any is damaged.
  bool must_exist = false;
  // Outlives the journal. With `must_exist`, a journal that ends before it is damaged.
  EndMark* end_mark = nullptr;
};

// What one write carries.
inline constexpr double kFrameRecordsBounds[] = {1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 5000};

// Counted by the journal's thread, read by any.
struct Counters {
  Counter syncs;
  Counter frames;
  Counter submissions;
  Counter records;
  Counter bytes;      // written, frame headers included
  Gauge segments;     // in use
  Gauge disk_bytes;   // of those
  Gauge inbox_bytes;  // when last taken
  Histogram sync_seconds;
  Histogram frame_records{kFrameRecordsBounds};
};

class Journal {
 public:
  static constexpr std::chrono::milliseconds kLazyMax{1000};
  static constexpr std::chrono::milliseconds kFullRetry{200};

  // Recovers what is there, writes the next boot number and syncs it, starts the threads. What was
  // found is in `recovery`; its boot is still the last process's. Errors as Recover(), and kFull.
  static Status Open(disk::Files& files, Options options, Recovery& recovery,
                     std::unique_ptr<Journal>& journal);
  ~Journal();
  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;

  // This process's own.
  [[nodiscard]] const Boot& boot() const { return boot_; }
  [[nodiscard]] State GetState() const { return state_.load(std::memory_order_acquire); }
  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] std::uint64_t SegmentBytes() const { return options_.segment_bytes; }
  // A submission may not be larger.
  [[nodiscard]] std::uint64_t SubmissionBytesMax() const;

  // Takes the submission, which is empty afterwards (with the memory of an earlier one), or
  // refuses: then nothing has changed and OnRoom() follows. `owner` lives until Stop() has
  // returned.
  [[nodiscard]] bool TrySubmit(Owner& owner, Submission& submission);

  // By hand: writes, syncs and reports all that waits.
  void Turn();

  // Everything submitted is made durable and reported, as far as that works; then the threads end.
  void Stop();

 private:
  struct Item {
    Owner* owner;
    Submission submission;
  };
  using Clock = std::chrono::steady_clock;

  Journal(Options options, std::unique_ptr<BackgroundSupply> supply, std::unique_ptr<Writer> writer,
          const Boot& boot);

  void Run();
  [[nodiscard]] bool WaitForWork();
  void TakeInbox();
  [[nodiscard]] bool WriteTaken();
  [[nodiscard]] bool WriteFrame();
  void CountFrame(std::span<Submission* const> submissions);
  bool WaitForRoom();
  void SyncIfDue();
  bool SyncNow();
  void ReportWritten();
  void GiveBack();
  void Fail(const Status& status);

  Options options_;
  std::unique_ptr<BackgroundSupply> supply_;
  std::unique_ptr<Writer> writer_;
  Boot boot_;
  std::atomic<State> state_{State::kRunning};
  Counters counters_;

  std::mutex mutex_;
  std::condition_variable arrived_;
  // Under mutex_.
  std::vector<Item> inbox_;
  std::uint64_t inbox_bytes_ = 0;
  bool inbox_urgent_ = false;
  Clock::time_point inbox_since_;
  std::vector<Owner*> refused_;
  std::vector<Submission> spent_;  // empty, for their memory
  std::size_t spent_bytes_ = 0;
  bool stop_ = false;
  bool sleeping_ = false;
  bool wakes_for_lazy_ = false;  // by itself, within kLazyMax

  // The journal's thread alone.
  std::vector<Item> taken_;
  std::size_t written_ = 0;   // of taken_
  std::size_t reported_ = 0;  // of taken_
  bool must_sync_ = false;
  std::optional<Clock::time_point> sync_due_;
  std::vector<Submission*> pointers_;
  std::vector<Owner*> to_tell_;

  std::thread thread_;
};

}  // namespace tern::journal
