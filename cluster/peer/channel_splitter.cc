#include "cluster/peer/channel_splitter.h"

#include <algorithm>
#include <map>
#include <utility>

namespace tern::peer {

class ChannelSplitter::Part final : public Channel {
 public:
  Part(Channel& channel, Owner& splitter) : channel_(channel), splitter_(splitter) {}

  [[nodiscard]] Owner* FindOwner(Lane lane) const {
    const auto found = owners_.find(lane.kind);
    return found == owners_.end() ? nullptr : found->second;
  }

  void SetOwner(LaneClass kind, Owner* owner) override {
    owners_[kind] = owner;
    channel_.SetOwner(kind, &splitter_);
  }
  void Start() override { channel_.Start(); }
  void Stop() override { channel_.Stop(); }
  void SetPeers(std::vector<Peer> peers) override { channel_.SetPeers(std::move(peers)); }
  std::shared_ptr<Link> Find(std::string_view node) override { return channel_.Find(node); }
  [[nodiscard]] ChannelReport Report() const override { return channel_.Report(); }

 private:
  Channel& channel_;
  Owner& splitter_;
  std::map<LaneClass, Owner*> owners_;
};

ChannelSplitter::ChannelSplitter(Channel& channel, std::size_t parts, ChoosePart choose_part)
    : choose_part_(std::move(choose_part)) {
  Owner& self = *this;
  while (parts_.size() < parts) parts_.push_back(std::make_unique<Part>(channel, self));
}

ChannelSplitter::~ChannelSplitter() = default;

Channel& ChannelSplitter::part(std::size_t number) {
  return *parts_[number];
}

void ChannelSplitter::OnFrames(Batch batch) {
  while (!batch.frames().empty()) {
    const std::size_t part = choose_part_(batch.frames().front());
    const auto is_for_part = [&](const Frame& frame) { return choose_part_(frame) == part; };
    const bool is_whole =
        std::all_of(batch.frames().begin() + 1, batch.frames().end(), is_for_part);
    Batch taken = is_whole ? std::exchange(batch, {}) : batch.Extract(is_for_part);
    if (Owner* const owner = parts_[part]->FindOwner(taken.lane()))
      owner->OnFrames(std::move(taken));
  }
}

void ChannelSplitter::OnUp(const Identity& peer, Lane lane, Direction direction) {
  for (const auto& part : parts_) {
    if (Owner* const owner = part->FindOwner(lane)) owner->OnUp(peer, lane, direction);
  }
}

void ChannelSplitter::OnDown(const Identity& peer, Lane lane, Direction direction) {
  for (const auto& part : parts_) {
    if (Owner* const owner = part->FindOwner(lane)) owner->OnDown(peer, lane, direction);
  }
}

void ChannelSplitter::OnRoom(const Identity& peer, Lane lane) {
  for (const auto& part : parts_) {
    if (Owner* const owner = part->FindOwner(lane)) owner->OnRoom(peer, lane);
  }
}

}  // namespace tern::peer
