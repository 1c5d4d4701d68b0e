#include "cluster/peer/lane_queue.h"

#include <cstring>
#include <memory>
#include <utility>

#include "storage/base/check.h"

namespace tern::peer {
namespace {

// Payloads up to this size are copied into the write, larger ones go as pieces of their own.
constexpr std::size_t kCopiedBytesMax = 4096;

bool IsCopied(const Frame& frame) {
  return frame.bytes.size() <= kCopiedBytesMax;
}

// The first `count` frames. Their headers and small payloads share one buffer.
std::vector<SharedBytes> MakePieces(const std::deque<Frame>& frames, std::size_t count) {
  std::size_t size = count * kFrameHeaderBytes;
  for (std::size_t i = 0; i < count; ++i) size += IsCopied(frames[i]) ? frames[i].bytes.size() : 0;
  auto buffer = std::make_unique_for_overwrite<std::uint8_t[]>(size);
  std::uint8_t* const begin = buffer.get();
  const SharedBytes block = SharedBytes::Adopt(std::move(buffer), size);
  std::vector<SharedBytes> pieces;
  std::size_t cut = 0;
  std::size_t end = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const Frame& frame = frames[i];
    PutFrameHeader(begin + end, frame.kind, frame.bytes.size());
    end += kFrameHeaderBytes;
    if (!IsCopied(frame)) {
      pieces.push_back(block.Slice(cut, end - cut));
      pieces.push_back(frame.bytes);
      cut = end;
    } else if (frame.bytes.size() > 0) {
      std::memcpy(begin + end, frame.bytes.bytes().data(), frame.bytes.size());
      end += frame.bytes.size();
    }
  }
  if (end > cut) pieces.push_back(block.Slice(cut, end - cut));
  return pieces;
}

}  // namespace

void LaneQueue::Open(const Grant& first, std::size_t frame_bytes_max) {
  TERN_CHECK(!open_ && queue_.empty(), "a lane is opened when it is closed, and empty");
  credit_.Reset(first);
  frame_bytes_max_ = frame_bytes_max;
  open_ = true;
}

std::size_t LaneQueue::Close() {
  const std::size_t dropped = queue_.size();
  queue_.clear();
  bytes_ = 0;
  open_ = false;
  was_full_ = false;
  return dropped;
}

SendResult LaneQueue::Add(FrameKind kind, SharedBytes bytes) {
  if (!open_) return SendResult::kDown;
  if (bytes.size() > frame_bytes_max_) return SendResult::kTooLarge;
  if (queue_.size() >= limits_.queue_frames || bytes_ >= limits_.queue_bytes) {
    was_full_ = true;
    return SendResult::kFull;
  }
  bytes_ += bytes.size();
  queue_.push_back({kind, std::move(bytes)});
  return SendResult::kQueued;
}

std::vector<SharedBytes> LaneQueue::TakeBatch(LaneTotals& totals) {
  std::size_t count = 0;
  std::size_t bytes = 0;
  while (count < queue_.size() && count * kFrameHeaderBytes + bytes < batch_bytes_ &&
         credit_.Take(queue_[count].bytes.size())) {
    bytes += queue_[count++].bytes.size();
  }
  if (count == 0) return {};
  std::vector<SharedBytes> pieces = MakePieces(queue_, count);
  queue_.erase(queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(count));
  bytes_ -= bytes;
  totals.bytes += bytes;
  totals.frames += count;
  ++totals.batches;
  return pieces;
}

bool LaneQueue::TakeRoom() {
  if (!was_full_ || queue_.size() > limits_.queue_frames / 2 || bytes_ > limits_.queue_bytes / 2) {
    return false;
  }
  was_full_ = false;
  return true;
}

bool LaneWindow::Take(const std::vector<Frame>& frames) {
  for (const Frame& frame : frames) {
    if (!credit_.Take(frame.bytes.size())) return false;
    ++held_frames_;
    held_bytes_ += frame.bytes.size();
  }
  return true;
}

void LaneWindow::Return(std::size_t frames, std::size_t bytes) {
  TERN_CHECK(frames <= held_frames_ && bytes <= held_bytes_, "what is returned was held");
  held_frames_ -= frames;
  held_bytes_ -= bytes;
  owed_.frames += frames;
  owed_.bytes += bytes;
}

std::optional<Grant> LaneWindow::TakeGrant() {
  const bool due = owed_.frames * 2 >= limits_.window_frames && owed_.frames > 0;
  if (!due && (owed_.bytes * 2 < limits_.window_bytes || owed_.bytes == 0)) return std::nullopt;
  const Grant grant = std::exchange(owed_, {});
  TERN_CHECK(credit_.Add(grant), "a grant is part of the window");
  return grant;
}

}  // namespace tern::peer
