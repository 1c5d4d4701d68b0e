// The subscription index of a node: which destinations want the messages of a topic?
//
//   filter                      matches                              does not match
//   sport/tennis                sport/tennis                         sport/tennis/, /sport/tennis
//   sport/+                     sport/tennis, sport/                 sport, sport/tennis/player1
//   sport/#                     sport, sport/, sport/tennis/player1  sports
//   +/+, /+                     /finance                             (+ does not)
//   #, +/monitor/Clients                                             $SYS/monitor/Clients
//   $SYS/#, $SYS/monitor/+      $SYS/monitor/Clients
//   sport+, sport/#/ranking     invalid: refused before they come here
//
// It knows destinations (loops, shards, nodes), not clients: which of its own clients want a slot,
// a destination keeps for itself (LocalSubscribers). So an entry changes only when the first
// subscriber of a filter comes to a destination or the last one leaves it.
//
// Exact filters are in an open-addressing table keyed by a hash with a secret key and verified by
// their text; filters with wildcards in a trie whose children are in one more such table.
//
// Threads. Match: any thread that holds an online EpochDomain::Reader; takes no lock, waits for
// nobody, writes nothing shared; sees every change whose ApplyBatch returned before, and some or
// none of those under way. All else takes one mutex. A change never makes readers wait, nor does
// growth: tables are made of some thousand parts which grow one by one, old parts being freed
// through the domain.
//
// Bounds. A Match costs at most 1 + (shapes) probes, plus the hits. The *shape* of a trie path is
// which of its levels are "+". The literal levels of every path that is followed are given by the
// topic, so no topic can be on more paths than there are shapes. Shapes of up to kFreeShapeLevels
// levels are all allowed (2^9 - 1); beyond that at most IndexOptions::max_deep_shapes are, and a
// filter that would add another is refused (kTooManyShapes). Real trees have a few dozen. Memory is
// O(bytes of filters).
//
// Life: made before the loops, destroyed after them; its domain outlives it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "broker/routing/destination.h"
#include "broker/routing/epoch.h"
#include "broker/routing/match_buffer.h"

namespace tern::routing {

// One change of the index. Filter and share name are valid (mqtt/topic.h) and need to live until
// ApplyBatch returns only.
struct Change {
  enum class Kind : std::uint8_t {
    kAdd,     // `destination` wants the filter; already there: no change
    kRemove,  // `destination` does not want the filter any more; not there: kAbsent
    kShared,  // `destination` now has `total` members of group (share, filter), `connected` of them
              // online; total 0 takes it off the group
  };

  static Change Add(std::string_view filter, Destination destination) noexcept {
    return {Kind::kAdd, filter, {}, destination, 0, 0};
  }
  static Change Remove(std::string_view filter, Destination destination) noexcept {
    return {Kind::kRemove, filter, {}, destination, 0, 0};
  }
  // `filter` is the part after the share name: $share/{share}/{filter}.
  static Change Shared(std::string_view share, std::string_view filter, Destination destination,
                       std::uint32_t connected, std::uint32_t total,
                       std::string_view scopes = {}) noexcept {
    return {Kind::kShared, filter, share, destination, connected, total, scopes};
  }

  Kind kind;
  std::string_view filter;
  std::string_view share;
  Destination destination;
  std::uint32_t connected;
  std::uint32_t total;
  std::string_view scopes = {};  // see SharedDestination
};

enum class ChangeStatus : std::uint8_t {
  kDone,
  kAbsent,         // nothing to remove; slot and birth mean nothing
  kTooManyShapes,  // refused, nothing changed: see Bounds above. For MQTT: quota exceeded (0x97)
  kFull,           // refused, nothing changed: no slot number is left
};

struct ChangeResult {
  ChangeStatus status = ChangeStatus::kDone;
  Slot slot;    // of the filter or group; after a removal the slot it had
  Stamp birth;  // since when that slot number means this filter or group
};

struct IndexOptions {
  // Distinct shapes of more than Index::kFreeShapeLevels levels that the trie may hold. Too small:
  // unusual deep filters are refused. Too large: hostile filters make each publish slower (about 50
  // ns a shape). 3584 makes it 4095 with the free ones: all shapes of up to 11 levels would fit.
  std::size_t max_deep_shapes = 3584;
};

struct IndexStats {
  std::size_t filters = 0;        // with at least one destination, groups not counted
  std::size_t groups = 0;         // shared groups
  std::size_t nodes = 0;          // of the trie
  std::size_t deep_shapes = 0;    // see IndexOptions
  std::size_t bytes = 0;          // in use by all of these and their tables
  std::size_t waiting_bytes = 0;  // unlinked, waiting for quiet points
  std::size_t waiting_slots = 0;  // numbers not reusable yet
  std::size_t slots = 0;          // numbers ever given out: all slots are below
  std::uint64_t refused = 0;      // changes answered kTooManyShapes or kFull, ever
  std::uint64_t enumerated = 0;   // filters and groups that Enumerate has shown, ever
};

// One filter or group as Enumerate shows it. Views are good during the call only.
struct EnumeratedFilter {
  std::string_view share;  // empty: not shared
  std::string_view filter;
  Slot slot;
  std::span<const Destination> destinations;  // of a filter
  std::span<const SharedDestination> group;   // of a group
};

// Where an enumeration stands; a default one is at the beginning.
struct EnumerateCursor {
  std::size_t part = 0;
  bool done = false;
};

class Index {
 public:
  static constexpr std::size_t kFreeShapeLevels = 8;

  explicit Index(EpochDomain& domain, IndexOptions options = {});
  Index(const Index&) = delete;
  Index& operator=(const Index&) = delete;
  ~Index();

  // Carries out the changes in order, each on its own, and answers with one result each. Any
  // thread; blocks other writers, never readers. Done when it returns: every later Match sees it.
  std::vector<ChangeResult> ApplyBatch(std::span<const Change> changes);
  ChangeResult Apply(const Change& change);

  // Clears `found` and fills it with the slots whose filter matches the topic name, shared groups
  // included (flagged). Topics that begin with "$" are not matched by filters that begin with a
  // wildcard [MQTT-4.7.2-1]. Takes any topic of up to 65,535 bytes; levels deeper than the deepest
  // wildcard filter cost nothing but their bytes.
  void Match(std::string_view topic, MatchBuffer& found) const noexcept;

  // The stamp for lists of slots that leave this turn: read after its matches, before its quiet
  // point.
  [[nodiscard]] Stamp Now() const noexcept;
  // Returns a new stamp. A match that begins after reading it sees all changes before this call.
  Stamp AdvanceStamp();
  // The index has routes for the sessions of so many shards; 0 unless shards can split. Read it
  // between the two readings of the stamp around a match. Setting it advances the stamp.
  [[nodiscard]] std::uint16_t routed_shards() const noexcept { return routed_shards_; }
  void SetRoutedShards(std::uint16_t shards) {
    routed_shards_ = shards;
    AdvanceStamp();
  }
  // Rises with each batch of changes. While it stays as it was read before a match, an online
  // reader may reuse that result instead of matching again, also after a quiet point.
  [[nodiscard]] std::uint64_t GetVersion() const noexcept;

  // Shows filters and groups, some at a time: at least `at_least` of them if there are so many
  // left, and not many more. One that is there throughout is shown exactly once. Takes the mutex
  // for one call; the visitor must not call the index.
  void Enumerate(EnumerateCursor& cursor, std::size_t at_least,
                 const std::function<void(const EnumeratedFilter&)>& visit) const;

  // Shows one filter, or with a share name one group, as it is now; nothing if nobody wants it.
  // Takes the mutex; the visitor must not call the index.
  void Look(std::string_view share, std::string_view filter,
            const std::function<void(const EnumeratedFilter&)>& visit) const;

  // The filters and groups that the destinations from `first` to `last` have, summed over them.
  // Takes the mutex.
  [[nodiscard]] std::size_t CountEntries(Destination first, Destination last) const;

  // "share/filter" of the group that had this slot when it was matched at `stamp`, whether it still
  // has members or not. Empty: so long ago that the slot is another one's. Takes the mutex.
  [[nodiscard]] std::string GroupAt(Slot slot, Stamp stamp) const;

  // Frees what passed its grace period. ApplyBatch does it too; call it now and then while nothing
  // changes (once a second is plenty).
  void Reclaim();

  [[nodiscard]] IndexStats Stats() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
  std::atomic<std::uint16_t> routed_shards_ = 0;
};

}  // namespace tern::routing
