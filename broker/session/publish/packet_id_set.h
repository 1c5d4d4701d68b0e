// Packet identifiers of QoS 2 publishes that a client has sent and not yet released.
//
// A publish whose identifier is in the set is a repeat and is not passed on again
// [MQTT-4.3.3-10]. Identifiers mostly come and go in rising order, so a sorted vector is small and
// quick; it holds at most 65,535 of them (128 KiB), and nothing while empty.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

namespace tern::session {

class PacketIdSet {
 public:
  // False when the identifier was there already.
  bool Insert(std::uint16_t id) {
    if (ids_.empty() || ids_.back() < id) {
      ids_.push_back(id);
      return true;
    }
    const auto at = std::lower_bound(ids_.begin(), ids_.end(), id);
    if (*at == id) return false;
    ids_.insert(at, id);
    return true;
  }

  // False when the identifier was not there.
  bool Erase(std::uint16_t id) {
    const bool is_first = ids_.empty() || ids_.front() == id;
    const auto at = is_first ? ids_.begin() : std::lower_bound(ids_.begin(), ids_.end(), id);
    if (at == ids_.end() || *at != id) return false;
    ids_.erase(at);
    return true;
  }

  [[nodiscard]] bool Contains(std::uint16_t id) const {
    return !ids_.empty() && id <= ids_.back() && std::binary_search(ids_.begin(), ids_.end(), id);
  }
  [[nodiscard]] std::size_t size() const { return ids_.size(); }
  // In rising order.
  [[nodiscard]] const std::vector<std::uint16_t>& ids() const { return ids_; }

 private:
  std::vector<std::uint16_t> ids_;
};

}  // namespace tern::session
