// The retained topics of one shard that were written twice in quick succession.
//
// The live copy of the older write may still be in flight through its publisher's node. A replay
// that has the newer value waits for it, unless its floor covers that write (G7). Holds the topics
// of 2 x kLiveCopyMs, and only while there are new subscribers: floors cover all earlier writes.
// Pure; times are the loop's.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <unordered_map>

#include "broker/session/message.h"
#include "broker/session/retained_version.h"

namespace tern::replica {

class RecentWrites {
 public:
  static constexpr std::int64_t kLiveCopyMs = 200;

  // A floor or a page is read.
  void NoteReader(std::int64_t now_ms) { watch_until_ms_ = now_ms + kWatchMs; }

  // No floor covers an unknown `version`.
  void NoteWrite(std::string_view topic, const session::RetainedVersion& version,
                 std::int64_t now_ms) {
    if (now_ms >= sweep_at_ms_) {
      sweep_at_ms_ = now_ms + kLiveCopyMs;
      std::erase_if(topics_,
                    [now_ms](const auto& each) { return each.second.last.due_ms <= now_ms; });
    }
    if (now_ms >= watch_until_ms_) return;
    Copies& copies = topics_[std::hash<std::string_view>{}(topic)];
    copies = {copies.last, {now_ms + kLiveCopyMs, version}};
  }

  // When the live copies of all values that these have replaced are taken to have arrived.
  [[nodiscard]] std::int64_t GetSettledMs(std::span<const session::MessageRef> values,
                                          const session::RetainedFloor& floor) const {
    std::int64_t settled_ms = INT64_MIN;
    if (topics_.empty()) return settled_ms;
    for (const session::MessageRef& value : values) {
      const auto found = topics_.find(std::hash<std::string_view>{}(value->view().topic));
      if (found == topics_.end()) continue;
      const Copy& older = found->second.previous;
      if (!older.version.known() || !session::IsCovered(older.version, floor))
        settled_ms = std::max(settled_ms, older.due_ms);
    }
    return settled_ms;
  }

 private:
  static constexpr std::int64_t kWatchMs = 5000;
  struct Copy {
    std::int64_t due_ms = INT64_MIN;
    session::RetainedVersion version = {};
  };
  struct Copies {
    Copy previous;
    Copy last;
  };

  std::unordered_map<std::size_t, Copies> topics_;  // by hash
  std::int64_t watch_until_ms_ = INT64_MIN;
  std::int64_t sweep_at_ms_ = INT64_MIN;
};

}  // namespace tern::replica
