// Converts one shard that was led together with others, by an older release.
//
// Such a leader gave an outbox item to a shared group's member in any of its shards without logging
// which, and its logged picks name several shards at once. The new leader therefore asks all shards
// which groups have taken its items, logs that as picks, and then logs a seal. Until the seal is
// applied its outbox sends nothing (G2). After a crash the next leader repeats all of it. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/routing/index.h"
#include "broker/store/state/entry.h"
#include "broker/store/state/shard.h"

namespace tern::replica {

// A member of `group` ("share/filter") has had the outbox item with this number.
struct TakenPick {
  std::uint64_t item = 0;
  std::string group;
};

// What `shard` remembers of the outbox of the shard `asker`.
[[nodiscard]] std::vector<TakenPick> ListTakenPicks(const Shard& shard, std::uint32_t asker);

class ShardUpgrade {
 public:
  // Requests of other shards are served meanwhile, under the rules of a sealed shard. So a shard
  // without any seal logs this one at once, if it is lower than the required one.
  static constexpr std::uint32_t kProvisionalSeal = 1;

  // `state` is that of the shard `self`, with all entries of earlier leaders applied.
  ShardUpgrade(const Shard& state, std::uint32_t self, std::uint32_t shards);

  // The shards that have yet to respond. None is asked about an empty outbox.
  [[nodiscard]] const std::set<std::uint32_t>& awaited() const { return awaited_; }
  void TakeResponse(std::uint32_t shard, std::span<const TakenPick> picks);

  // The picks that the outbox lacks, once all have responded. They refer to strings of this object
  // and of the outbox. `routes` must have the routes of all shards, if the outbox has picks.
  [[nodiscard]] std::vector<PickEntry> ListMissingPicks(const ShardOutbox& outbox,
                                                        const routing::Index& routes) const;

 private:
  const std::uint32_t self_;
  std::set<std::uint32_t> awaited_;
  std::map<std::pair<std::uint64_t, std::string>, std::uint32_t> takers_;  // by item and group
};

// Whether the conversion has corrected this pick by a later one of the same group.
[[nodiscard]] bool IsSuperseded(const ShardOutbox::Item::Pick& pick,
                                std::span<const ShardOutbox::Item::Pick> picks);

}  // namespace tern::replica
