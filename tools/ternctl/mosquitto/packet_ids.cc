#include "tools/ternctl/mosquitto/packet_ids.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/session/deliver/inflight.h"
#include "tools/ternctl/request_size.h"

namespace tern::ctl::mosquitto {
namespace {

constexpr std::size_t kFirstId = session::kQueueNumbered.first;
constexpr std::size_t kIdCount = session::kQueueNumbered.count;

// An upper bound for the message in JSON: escapes in the topic, Base64, and the field names.
std::size_t EstimateJsonSize(const Message& message) {
  return 6 * message.topic.size() + (message.payload.size() + message.properties.size()) / 3 * 4 +
         256;
}

}  // namespace

std::size_t AssignPacketIds(const Database& database, bool may_keep, std::vector<Delivery>& queue) {
  std::stable_partition(queue.begin(), queue.end(), [](const Delivery& delivery) {
    return delivery.stage != Delivery::Stage::kQueued;
  });
  std::size_t repeated = 0;
  std::size_t request_bytes = 0;
  std::optional<std::size_t> first_slot;  // of the queue's head; a slot is identifier - kFirstId
  std::size_t position = 0;               // of the next message, counted from the head
  for (Delivery& delivery : queue) {
    const std::size_t id = std::exchange(delivery.packet_id, std::uint16_t{0});
    if (delivery.stage == Delivery::Stage::kQueued) continue;
    bool keep = may_keep && delivery.qos == 2 && id >= kFirstId && id < kFirstId + kIdCount &&
                request_bytes <= kRequestBytes && position < kIdCount;
    if (keep) {
      const std::size_t slot = id - kFirstId;
      if (!first_slot) {
        // Earlier messages take the identifiers just before this one, which the client has no
        // exchange under. Under one that it has, it would discard them as duplicates.
        first_slot = (slot + kIdCount - position) % kIdCount;
        queue.front().packet_id = static_cast<std::uint16_t>(kFirstId + *first_slot);
      }
      const std::size_t wanted = (slot + kIdCount - *first_slot) % kIdCount;
      keep = wanted >= position;
      position = std::max(position, wanted);
    }
    if (keep) {
      delivery.packet_id = static_cast<std::uint16_t>(id);
    } else {
      delivery.stage = Delivery::Stage::kSent;
      if (delivery.qos == 2) ++repeated;
    }
    ++position;
    const bool has_content = delivery.stage != Delivery::Stage::kReceived;
    request_bytes +=
        EstimateJsonSize(has_content ? database.GetMessage(delivery.message) : Message{});
  }
  return repeated;
}

}  // namespace tern::ctl::mosquitto
