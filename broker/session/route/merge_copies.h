// Merges the copies of one message that go to the same client with the same subscription
// identifier, for mqtt.copy_per_subscription_id.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace tern::session {

// Sorts by `key`, and leaves one copy of each key, with the highest QoS [MQTT-3.3.4-2].
template <typename Copy, typename Key>
void MergeEqualCopies(std::vector<Copy>& copies, const Key& key) {
  std::sort(copies.begin(), copies.end(),
            [&key](const Copy& a, const Copy& b) { return key(a) < key(b); });
  std::size_t last = 0;
  for (std::size_t i = 1; i < copies.size(); ++i) {
    if (key(copies[i]) == key(copies[last])) {
      copies[last].qos = std::max(copies[last].qos, copies[i].qos);
      copies[last].retain_as_published |= copies[i].retain_as_published;
    } else if (++last != i) {
      copies[last] = std::move(copies[i]);
    }
  }
  copies.resize(std::min(copies.size(), last + 1));
}

}  // namespace tern::session
