// The floors of the recent subscriptions of one reactor or store leader: which live copies of
// retained messages each of them skips, because its replay has that value or a newer one (G7).
//
// Holds at most one entry per subscription, for one to two times kFloorKeepMs. Single-threaded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "broker/routing/destination.h"
#include "broker/session/retained_version.h"

namespace tern::session {

class FloorTable {
 public:
  struct Key {
    const void* subscriber;
    routing::Slot slot;

    bool operator==(const Key&) const = default;
  };

  // Until EndPending() the subscription skips every stored write. Its SUBACK and its replay must
  // wait that long.
  void BeginPending(const Key& key) { pending_.insert(key); }
  // False if it was not pending, or has been erased.
  bool EndPending(const Key& key) { return pending_.erase(key) != 0; }

  void Set(const Key& key, const std::shared_ptr<const RetainedFloor>& floor);
  // Empty if the subscription has none. Valid until the table changes.
  [[nodiscard]] const RetainedFloor& Get(const Key& key) const;
  void Erase(const Key& key);
  // Call regularly.
  void Expire(std::uint64_t now_ms) {
    if (now_ms >= rotate_at_ms_) Rotate(now_ms);
    if (!expired_.empty()) FreeSomeExpired();
  }

  // Whether a message with RETAIN needs Admit(). Usually it does not.
  [[nodiscard]] bool Concerns(const RetainedVersion& version) const {
    if (!pending_.empty()) return true;
    return version.known() ? IsBelowHighest(version) : !current_.empty() || !previous_.empty();
  }
  // False if the subscription skips this message with RETAIN. One without a version ends all
  // skipping: it may be older than the replay, and then the copies that follow it must arrive too.
  [[nodiscard]] bool Admit(const Key& key, const RetainedVersion& version);

 private:
  struct HashKey {
    std::size_t operator()(const Key& key) const noexcept;
  };
  using Floors = std::unordered_map<Key, std::shared_ptr<const RetainedFloor>, HashKey>;

  [[nodiscard]] bool IsBelowHighest(const RetainedVersion& version) const {
    return version.shard < highest_.size() && !version.IsAfter(highest_[version.shard]);
  }
  void Rotate(std::uint64_t now_ms);
  void FreeSomeExpired();

  std::unordered_set<Key, HashKey> pending_;
  Floors current_;
  Floors previous_;
  Floors expired_;                        // freed incrementally
  std::vector<RetainedVersion> highest_;  // of all floors, by shard
  std::uint64_t rotate_at_ms_ = 0;
};

}  // namespace tern::session
