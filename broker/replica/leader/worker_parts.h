// What the leaders of all shards of a worker share: the ways out, and what is not a shard's own.
//
// Home: the worker. The store leader owns it; the parts of the shard leaders refer to it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>

#include "broker/auth/gate.h"
#include "broker/config/settings.h"
#include "broker/mqtt/frame_builder.h"
#include "broker/replica/leader/commit_pacer.h"
#include "broker/replica/leader/earlier_picks.h"
#include "broker/replica/leader/leader_bodies.h"
#include "broker/replica/leader/leader_observer.h"
#include "broker/replica/leader/led_session.h"
#include "broker/replica/leader/lost_nodes.h"
#include "broker/replica/leader/node_lives.h"
#include "broker/replica/leader/other_sections.h"
#include "broker/replica/leader/owner_table.h"
#include "broker/replica/leader/proposals.h"
#include "broker/replica/leader/retained_view.h"
#include "broker/replica/leader/shard_host.h"
#include "broker/replica/leader/shard_layout.h"
#include "broker/replica/leader/slice.h"
#include "broker/replica/leader/store_counters.h"
#include "broker/replica/leader/subscriber_lists.h"
#include "broker/replica/leader/waiters.h"
#include "broker/replica/shard/entry.h"
#include "broker/routing/index.h"
#include "broker/session/counters.h"
#include "broker/session/limit_log.h"
#include "broker/session/publisher.h"
#include "broker/session/store.h"
#include "broker/session/trace.h"
#include "cluster/life/admission.h"

namespace tern::replica {

// Leaves 10 bits of a ticket's number for 1,024 shard sets.
inline constexpr unsigned kTicketSetShift = 54;

// Returns wall time, in milliseconds since 1970, less loop time. Called on any worker.
using WallOffset = std::int64_t (*)();

struct LeaderEnvironment {
  session::StoreEvents& events;
  routing::Index& index;
  const config::Mqtt& settings;
  session::Publisher& publisher;
  mqtt::FrameBuilder& frames;
  session::Counters& counters;
  ShardHost& host;
  std::uint32_t shards;     // of the cluster
  Incarnation incarnation;  // of this node
  // Bytes of queued messages to keep in memory.
  std::uint64_t queue_memory = config::Storage().queue_memory;
  // Of the store, the one that this is the leader of, and how many there are: section n has the
  // shards whose numbers leave n.
  std::uint32_t section = 0;
  std::uint32_t sections = 1;
  std::size_t slice_items = kSliceItems;
  std::uint32_t retained_stride = 1;    // see ShardLayout
  CommitPacer* pacer = nullptr;         // null: no publish waits for others
  WallOffset wall_offset_ms = nullptr;  // null: there is no wall clock
  std::size_t batch_bytes = Proposals::kBatchBytes;
};

struct WorkerParts {
  WorkerParts(const LeaderEnvironment& environment, routing::Destination self)
      : events(environment.events),
        settings(environment.settings),
        publisher(environment.publisher),
        frames(environment.frames),
        counters(environment.counters),
        host(environment.host),
        shards(environment.shards),
        section(environment.section),
        sections(environment.sections),
        retained_stride(environment.retained_stride),
        pacer(environment.pacer),
        wall_offset_ms(environment.wall_offset_ms),
        batch_bytes(environment.batch_bytes),
        lives(environment.incarnation),
        queue_memory(environment.queue_memory),
        lists(environment.index, self, std::bind_front(&WorkerParts::MakeScope, this)),
        retained(
            {environment.settings.retain_max_messages, environment.settings.retain_max_bytes}) {}

  session::StoreEvents& events;
  const config::Mqtt& settings;
  session::Publisher& publisher;
  mqtt::FrameBuilder& frames;
  session::Counters& counters;
  ShardHost& host;
  const std::uint32_t shards;
  const std::uint32_t section;
  const std::uint32_t sections;
  const std::uint32_t retained_stride;
  CommitPacer* const pacer;
  const WallOffset wall_offset_ms;
  const std::size_t batch_bytes;
  OtherSections* others = nullptr;  // null: there are none
  NodeLives lives;
  LostNodes lost_nodes;
  std::uint64_t queue_memory;
  std::uint64_t reclaim_bytes = 0;  // not 0: memory is short, and queues keep at most this much
  // Counts the sessions that read a backlog from the tables: each holds a reference.
  const std::shared_ptr<const void> backlog_readers = std::make_shared<char>();
  bool disk_full = false;
  const auth::Gate* gate = nullptr;
  StoreCounters store_counters;
  SubscriberLists lists;
  RetainedView retained;
  Waiters waiters;
  std::uint32_t office = 1;  // counted: tickets of earlier ones are nobody's
  EarlierPicks earlier_picks;
  bool logs_picks = true;  // false: `earlier_picks` has those of all sets
  directory::FormatVersion format = life::kUnderstood;  // that all nodes support
  bool is_upgrading = false;                            // see ShardUpgrade
  LeaderObserver standalone;
  LeaderObserver* observer = &standalone;
  // What the clients of all nodes want is in the index.
  bool knows_routes = true;
  bool needs_flush = false;  // work may have come after this turn's Flush()
  BodyOptions body_options;
  LeaderBodies bodies;
  ChunkPacer chunk_pacer{host.chunk_load()};
  BodyId last_body_id = 0;
  BodyId body_id_step = 1;
  session::LimitLog limit_log;
  session::Tracer tracer;
  // Slots cost 8 bytes per connection of the whole cluster in each set; hashing costs about 48 per
  // connection of this set.
  static constexpr std::uint32_t kDenseOwnerSetsMax = 8;
  OwnerTable<LedClient> owners{sections > kDenseOwnerSetsMax};  // waiting claims included
  std::size_t claims_in_log = 0;  // proposed in this office, and not applied
  std::int64_t now_ms = 0;        // of the loop

  // See SubscriberLists::MakeScope. Empty, too, if the session's rights are not known here.
  [[nodiscard]] std::string MakeScope(const LedSession& session, std::string_view filter) const;

  void MarkActive() { host.scheduler().Mark(section); }
  // Waiters::Arrive() and Close(). The last of them answers the client or the outbox that waits.
  void CountArrival(std::uint32_t waiter);
  void CloseWaiter(std::uint32_t waiter);

  [[nodiscard]] ShardLayout layout() const { return {shards, sections, retained_stride}; }
  // No other set holds retained messages.
  [[nodiscard]] bool holds_all_retained() const {
    return section == 0 && layout().CountRetainedSets() == 1;
  }

  [[nodiscard]] std::uint64_t queue_memory_limit() const {
    return reclaim_bytes != 0 ? std::min(queue_memory, reclaim_bytes) : queue_memory;
  }

  // For what a waiter waits for outside of this section. Its connection is none.
  [[nodiscard]] session::Ticket TicketOf(std::uint32_t waiter) const {
    if (waiter == Waiters::kNobody) return {};
    const std::uint64_t short_office = office % (1U << (kTicketSetShift - 32U));
    return {{}, std::uint64_t{section} << kTicketSetShift | short_office << 32U | waiter};
  }
};

// Whose a ticket of TicketOf() is.
[[nodiscard]] constexpr std::uint32_t SectionOf(const session::Ticket& ticket) {
  return static_cast<std::uint32_t>(ticket.number >> kTicketSetShift);
}

}  // namespace tern::replica
