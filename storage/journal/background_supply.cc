#include "storage/journal/background_supply.h"

#include <utility>

#include "storage/base/check.h"

namespace tern::journal {

BackgroundSupply::BackgroundSupply(SegmentMaker maker, SegmentNumber first)
    : maker_(std::move(maker)), next_(first), thread_([this] { Run(); }) {}

BackgroundSupply::~BackgroundSupply() {
  {
    const std::scoped_lock lock(mutex_);
    stop_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

Status BackgroundSupply::Take(SegmentNumber number, std::uint64_t min_bytes, Segment& segment) {
  std::unique_lock lock(mutex_);
  TERN_CHECK(number == next_, "segments are taken one after the other");
  min_bytes_ = min_bytes;
  while (true) {
    changed_.wait(lock, [this] { return ready_.has_value() || !last_.ok(); });
    if (!ready_ || ready_->bytes >= min_bytes) break;
    ready_.reset();  // a larger one replaces it
    changed_.notify_all();
  }
  if (!ready_) return last_;
  segment = std::move(*ready_);
  ready_.reset();
  min_bytes_ = 0;
  ++next_;
  changed_.notify_all();
  return {};
}

void BackgroundSupply::Recycle(SegmentNumber number) {
  {
    const std::scoped_lock lock(mutex_);
    recycled_.push_back(number);
  }
  changed_.notify_all();
}

void BackgroundSupply::Run() {
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return stop_ || !recycled_.empty() || WantsToMake(); });
    // Otherwise a restart loop on a slow disk would add a segment with every start.
    if (stop_ && recycled_.empty()) return;
    if (!recycled_.empty()) {
      RecycleOne(lock);
    } else {
      MakeOne(lock);
    }
  }
}

// After an error that is there to stay nothing is tried again.
bool BackgroundSupply::WantsToMake() const {
  return !ready_ && (last_.ok() || last_.kind() == Status::Kind::kFull);
}

void BackgroundSupply::RecycleOne(std::unique_lock<std::mutex>& lock) {
  const SegmentNumber number = recycled_.front();
  recycled_.pop_front();
  lock.unlock();
  Status status = maker_.Recycle(number);
  lock.lock();
  if (!status.ok()) last_ = std::move(status);
}

void BackgroundSupply::MakeOne(std::unique_lock<std::mutex>& lock) {
  const SegmentNumber number = next_;
  const std::uint64_t min_bytes = min_bytes_;
  lock.unlock();
  Segment segment;
  Status status = maker_.Make(number, segment, min_bytes);
  lock.lock();
  const bool full = status.kind() == Status::Kind::kFull;
  if (status.ok()) ready_ = std::move(segment);
  last_ = std::move(status);
  changed_.notify_all();
  if (full) {
    changed_.wait_for(lock, kRetry, [this] { return stop_ || !recycled_.empty(); });
  }
}

}  // namespace tern::journal
