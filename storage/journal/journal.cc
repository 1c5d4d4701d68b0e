#include "storage/journal/journal.h"

#include <algorithm>
#include <random>
#include <utility>

#include "storage/base/check.h"
#include "storage/base/fatal.h"
#include "storage/base/log.h"
#include "storage/journal/background_supply.h"
#include "storage/journal/writer.h"

namespace tern::journal {
namespace {

// Empty submissions kept for their memory: how many, how large each, and how large together.
constexpr std::size_t kSpentMax = 64;
constexpr std::size_t kSpentBytesMax = 512 * 1024;
constexpr std::size_t kAllSpentBytesMax = 4 * kSpentBytesMax;

void EndProcess(const Status& status) {
  log::Fatal(ExitCode::kFailure, "fatal journal error; exiting", {{"error", status.sentence()}});
}

std::uint64_t DrawNonce(std::uint64_t seed) {
  if (seed != 0) return std::mt19937_64(seed)();
  std::random_device device;
  return (static_cast<std::uint64_t>(device()) << 32U) | device();
}

void CheckOptions(const Options& options) {
  TERN_CHECK(options.segment_bytes >= 64 * 1024 && options.segment_bytes % 4096 == 0,
             "a segment has whole blocks and room for something");
  TERN_CHECK(options.frame_bytes_max >= 64 * 1024 && options.frame_bytes_max <= UINT32_MAX / 2,
             "a frame's size fits its field");
  TERN_CHECK(options.interval.count() > 0, "an interval has a length");
}

}  // namespace

Status Journal::Open(disk::Files& files, Options options, Recovery& recovery,
                     std::unique_ptr<Journal>& journal) {
  CheckOptions(options);
  if (!options.on_fatal) options.on_fatal = EndProcess;
  DurableEnd known_end;
  if (options.end_mark != nullptr && options.must_exist) {
    if (Status status = options.end_mark->Read(known_end); !status.ok()) return status;
  }
  if (Status status = Recover(files, options.identity, recovery, options.must_exist, known_end);
      !status.ok()) {
    return status;
  }
  if (recovery.torn_tail) {
    log::Info("discarded a torn write at the end of the journal", {{"place", recovery.torn_where}});
  }
  auto supply = std::make_unique<BackgroundSupply>(
      SegmentMaker(files, options.identity, options.segment_bytes, recovery.spares,
                   options.random_seed, options.spare_bytes_max),
      recovery.next_segment);
  auto writer =
      std::make_unique<Writer>(*supply, recovery, options.frame_bytes_max, options.end_mark);
  const Boot boot{std::max(recovery.boot.number + 1, options.boot_number_min),
                  DrawNonce(options.random_seed)};
  if (Status status = writer->Start(boot); !status.ok()) return status;
  journal.reset(new Journal(std::move(options), std::move(supply), std::move(writer), boot));
  return {};
}

Journal::Journal(Options options, std::unique_ptr<BackgroundSupply> supply,
                 std::unique_ptr<Writer> writer, const Boot& boot)
    : options_(std::move(options)),
      supply_(std::move(supply)),
      writer_(std::move(writer)),
      boot_(boot) {
  counters_.segments.Set(static_cast<std::int64_t>(writer_->Segments()));
  counters_.disk_bytes.Set(static_cast<std::int64_t>(writer_->DiskBytes()));
  if (!options_.by_hand) thread_ = std::thread([this] { Run(); });
}

Journal::~Journal() {
  Stop();
}

std::uint64_t Journal::SubmissionBytesMax() const {
  return Writer::SubmissionBytesMax(std::max(options_.segment_bytes, options_.large_segment_bytes));
}

bool Journal::TrySubmit(Owner& owner, Submission& submission) {
  const std::uint64_t bytes = submission.records().bytes().size();
  TERN_CHECK(bytes > 0 && bytes <= SubmissionBytesMax(), "a submission fits a segment");
  bool wake = false;
  {
    const std::scoped_lock lock(mutex_);
    TERN_CHECK(!stop_, "nothing is submitted after the end");
    if (!inbox_.empty() && inbox_bytes_ + bytes > options_.inbox_bytes_max) {
      refused_.push_back(&owner);
      return false;
    }
    if (inbox_.empty()) inbox_since_ = Clock::now();
    inbox_bytes_ += bytes;
    const bool urgent = !submission.lazy;
    wake = sleeping_ && ((urgent && !inbox_urgent_) || (inbox_.empty() && !wakes_for_lazy_));
    inbox_urgent_ = inbox_urgent_ || urgent;
    inbox_.push_back({&owner, std::move(submission)});
    if (spent_.empty()) {
      submission = Submission();
    } else {
      submission = std::move(spent_.back());
      spent_.pop_back();
      spent_bytes_ -= submission.MemoryBytes();
    }
  }
  if (wake) arrived_.notify_one();
  return true;
}

void Journal::Stop() {
  {
    const std::scoped_lock lock(mutex_);
    stop_ = true;
  }
  arrived_.notify_all();
  if (thread_.joinable()) thread_.join();
  const State state = GetState();
  if (options_.by_hand && state != State::kStopped && state != State::kFailed) Run();
}

void Journal::Turn() {
  TERN_CHECK(options_.by_hand, "the thread writes, if there is one");
  if (GetState() == State::kFailed) return;
  TakeInbox();
  if (!taken_.empty()) static_cast<void>(WriteTaken());
}

void Journal::Run() {
  while (WaitForWork()) {
    TakeInbox();
    if (!WriteTaken()) break;
  }
  if (GetState() == State::kFailed) return;
  if (!writer_->AllSynced() && !SyncNow()) return;
  if (Status status = writer_->Seal(); !status.ok()) return Fail(status);
  state_.store(State::kStopped, std::memory_order_release);
}

// False when all is done and the end was asked for.
bool Journal::WaitForWork() {
  std::unique_lock lock(mutex_);
  // A lazy submission with the commit index follows most writes, and should wake nobody.
  for (wakes_for_lazy_ = true;; wakes_for_lazy_ = false) {
    if (inbox_urgent_ || (stop_ && !inbox_.empty())) return true;
    if (stop_) return false;
    std::optional<Clock::time_point> until = sync_due_;
    if (!inbox_.empty() || wakes_for_lazy_) {
      const Clock::time_point lazy_due = (inbox_.empty() ? Clock::now() : inbox_since_) + kLazyMax;
      until = until ? std::min(*until, lazy_due) : lazy_due;
    }
    if (until && Clock::now() >= *until) return true;
    sleeping_ = true;
    if (until) {
      arrived_.wait_until(lock, *until);
    } else {
      arrived_.wait(lock);
    }
    sleeping_ = false;
  }
}

void Journal::TakeInbox() {
  {
    const std::scoped_lock lock(mutex_);
    taken_.swap(inbox_);
    counters_.inbox_bytes.Set(static_cast<std::int64_t>(inbox_bytes_));
    inbox_bytes_ = 0;
    inbox_urgent_ = false;
    to_tell_.swap(refused_);
  }
  for (Owner* const owner : to_tell_) owner->OnRoom();
  to_tell_.clear();
}

// False when it cannot go on: it failed, or the end was asked for while there was no room.
bool Journal::WriteTaken() {
  written_ = 0;
  reported_ = 0;
  pointers_.clear();
  for (Item& item : taken_) {
    pointers_.push_back(&item.submission);
    must_sync_ = must_sync_ || item.submission.must_sync;
  }
  while (written_ < taken_.size()) {
    if (!WriteFrame()) return false;
    SyncIfDue();
    if (GetState() == State::kFailed) return false;
  }
  if (taken_.empty()) SyncIfDue();
  GiveBack();
  return GetState() != State::kFailed;
}

// Writes as much as one frame takes. False when nothing more can be written.
bool Journal::WriteFrame() {
  const std::span<Submission* const> rest = std::span(pointers_).subspan(written_);
  std::size_t count = 0;
  Status status = writer_->Write(rest, count);
  while (status.kind() == Status::Kind::kFull) {
    if (!WaitForRoom()) return false;
    status = writer_->Write(rest, count);
  }
  if (!status.ok()) {
    Fail(status);
    return false;
  }
  if (GetState() == State::kFull) {
    log::Info("disk space is available again; journal writes resumed");
    state_.store(State::kRunning, std::memory_order_release);
  }
  written_ += count;
  CountFrame(rest.first(count));
  return true;
}

void Journal::CountFrame(std::span<Submission* const> submissions) {
  std::size_t records = 0;
  for (const Submission* submission : submissions) {
    records += submission->records().checksums().size();
  }
  counters_.records.Add(records);
  counters_.frame_records.Observe(static_cast<double>(records));
  counters_.frames.Add();
  counters_.submissions.Add(submissions.size());
  counters_.bytes.Add(writer_->BytesWritten() - counters_.bytes.Value());
  counters_.segments.Set(static_cast<std::int64_t>(writer_->Segments()));
  counters_.disk_bytes.Set(static_cast<std::int64_t>(writer_->DiskBytes()));
}

// False when the end was asked for meanwhile.
bool Journal::WaitForRoom() {
  if (GetState() != State::kFull) {
    log::Error("the journal's disk is full: no write is acknowledged until space is freed");
    state_.store(State::kFull, std::memory_order_release);
  }
  std::unique_lock lock(mutex_);
  return !arrived_.wait_for(lock, kFullRetry, [this] { return stop_; });
}

void Journal::SyncIfDue() {
  if (writer_->AllSynced()) {
    sync_due_.reset();
    return;
  }
  if (options_.sync == SyncMode::kAlways || must_sync_) {
    if (SyncNow()) ReportWritten();
    return;
  }
  ReportWritten();
  const Clock::time_point now = Clock::now();
  if (!sync_due_) {
    sync_due_ = now + options_.interval;
  } else if (now >= *sync_due_) {
    SyncNow();
  }
}

bool Journal::SyncNow() {
  const Clock::time_point begun = Clock::now();
  if (Status status = writer_->Sync(); !status.ok()) {
    Fail(status);
    return false;
  }
  counters_.syncs.Add();
  counters_.sync_seconds.Observe(std::chrono::duration<double>(Clock::now() - begun).count());
  sync_due_.reset();
  if (written_ == taken_.size()) must_sync_ = false;
  writer_->ReleaseUnused();
  counters_.disk_bytes.Set(static_cast<std::int64_t>(writer_->DiskBytes()));
  return true;
}

// Each owner hears of its last one only.
void Journal::ReportWritten() {
  for (; reported_ < written_; ++reported_) {
    Item& item = taken_[reported_];
    const bool last = reported_ + 1 == written_ || taken_[reported_ + 1].owner != item.owner;
    if (last) item.owner->OnDurable(item.submission.ticket);
  }
}

void Journal::GiveBack() {
  for (Item& item : taken_) item.submission.Clear();
  const std::scoped_lock lock(mutex_);
  for (Item& item : taken_) {
    if (spent_.size() >= kSpentMax) break;
    const std::size_t bytes = item.submission.MemoryBytes();
    if (bytes > kSpentBytesMax || spent_bytes_ + bytes > kAllSpentBytesMax) continue;
    spent_bytes_ += bytes;
    spent_.push_back(std::move(item.submission));
  }
  taken_.clear();
}

void Journal::Fail(const Status& status) {
  state_.store(State::kFailed, std::memory_order_release);
  options_.on_fatal(status);
}

}  // namespace tern::journal
