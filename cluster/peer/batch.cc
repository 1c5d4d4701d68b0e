#include "cluster/peer/batch.h"

#include <utility>

namespace tern::peer {

Batch::Batch(std::shared_ptr<const Identity> from, Lane lane, std::vector<Frame> frames,
             std::shared_ptr<CreditHome> home)
    : from_(std::move(from)), lane_(lane), frames_(std::move(frames)), home_(std::move(home)) {}

Batch& Batch::operator=(Batch&& other) noexcept {
  if (this == &other) return *this;
  Release();
  from_ = std::move(other.from_);
  lane_ = other.lane_;
  frames_ = std::move(other.frames_);
  home_ = std::move(other.home_);
  return *this;
}

std::size_t Batch::Bytes() const {
  std::size_t bytes = 0;
  for (const Frame& frame : frames_) bytes += frame.bytes.size();
  return bytes;
}

Batch Batch::Extract(const std::function<bool(const Frame&)>& matches) {
  std::vector<Frame> extracted;
  std::erase_if(frames_, [&](const Frame& frame) {
    if (!matches(frame)) return false;
    extracted.push_back(frame);
    return true;
  });
  if (extracted.empty()) return {};
  return {from_, lane_, std::move(extracted), frames_.empty() ? std::move(home_) : home_};
}

void Batch::Release() {
  const std::shared_ptr<CreditHome> home = std::move(home_);
  if (!home) return;
  const std::size_t frames = frames_.size();
  const std::size_t bytes = Bytes();
  frames_.clear();
  home->Return(frames, bytes);
}

}  // namespace tern::peer
