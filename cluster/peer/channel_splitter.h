// Lets several threads use one channel. Each has a *part*, on which it sets its own owners. A frame
// goes to one part, and the state of a lane to all. Nothing differs on the wire.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "cluster/peer/channel.h"

namespace tern::peer {

class ChannelSplitter final : private Owner {
 public:
  // Returns a valid part for any bytes. Called on the peer thread.
  using ChoosePart = std::function<std::size_t(const Frame& frame)>;

  ChannelSplitter(Channel& channel, std::size_t parts, ChoosePart choose_part);
  ~ChannelSplitter() override;

  [[nodiscard]] Channel& part(std::size_t number);

 private:
  class Part;

  void OnFrames(Batch batch) override;
  void OnUp(const Identity& peer, Lane lane, Direction direction) override;
  void OnDown(const Identity& peer, Lane lane, Direction direction) override;
  void OnRoom(const Identity& peer, Lane lane) override;

  const ChoosePart choose_part_;
  std::vector<std::unique_ptr<Part>> parts_;
};

}  // namespace tern::peer
