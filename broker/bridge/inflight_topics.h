// The topics of unacknowledged messages, so that a refusal can be logged with its topic.
//
// Slots are indexed by packet identifier and keep their buffers, so steady traffic allocates
// nothing. The table doubles when two identifiers collide, up to one slot per identifier.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/mqtt/protocol.h"

namespace tern::bridge {

class InflightTopics {
 public:
  void Add(mqtt::PacketId id, std::string_view topic) {
    while (GetSlot(id).id != 0 && GetSlot(id).id != id) Grow();
    Slot& slot = GetSlot(id);
    if (std::exchange(slot.id, id) == 0) ++size_;
    slot.topic.assign(topic.substr(0, kTopicBytesMax));
  }

  // Empty if the identifier is unknown. The result is valid until the next Add().
  std::string_view Remove(mqtt::PacketId id) {
    Slot& slot = GetSlot(id);
    if (slot.id != id) return {};
    slot.id = 0;
    --size_;
    return slot.topic;
  }

  // `id` must be known.
  [[nodiscard]] std::string_view Get(mqtt::PacketId id) const {
    return slots_[id & (slots_.size() - 1)].topic;
  }

  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  static constexpr std::size_t kTopicBytesMax = 256;

  struct Slot {
    mqtt::PacketId id = 0;  // 0: free
    std::string topic;
  };

  Slot& GetSlot(mqtt::PacketId id) { return slots_[id & (slots_.size() - 1)]; }

  void Grow() {
    for (Slot& slot : std::exchange(slots_, std::vector<Slot>(2 * slots_.size()))) {
      if (slot.id != 0) GetSlot(slot.id) = std::move(slot);
    }
  }

  std::vector<Slot> slots_ = std::vector<Slot>(1);
  std::size_t size_ = 0;
};

}  // namespace tern::bridge
