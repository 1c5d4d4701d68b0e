// Repairs of ATTACKS' schedules that a simulated node can be without, to show that the judge is
// awake. Each is left out where the node is wired together; the program itself has no switch.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace tern::sim::cluster {

enum class Fault : std::uint8_t {
  kNone,
  // Lives and leases.
  kNoLease,          // reactors serve whatever has become of their node's life
  kClockReadBefore,  // whether the lease is good is asked of a clock that was read before the match
  kClientsKept,      // who was declared down keeps its connections
  kLinksUntold,      // nobody tells the directory which nodes it cannot reach
  kLagUntold,        // a node gets its lease however little it has applied
  // Routes.
  kNoBarrier,         // SUBACK waits for no other node
  kOnlyFirstWaits,    // nor does that of a filter which the node had before
  kNoCatchAll,        // what is published before the store's filters are known is for nobody
  kRoutesUnrestored,  // a new leader tells only the filters that are subscribed from then on
  // Owners.
  kOwnerForgotten,  // an identifier is given away while its older connection still acts
  kDoorsOpen,       // a new leader grants before all nodes have told who is connected
  // What is written down.
  kAnswerBeforeSync,  // the journal reports what it has written and not synced
  kOutboxUnnumbered,  // what a shard publishes itself is not recognised when it comes again
  kRetainedUnstored,  // a retained message is matched before its value is stored
  kStatesUncompared,  // replicas do not look whether they have the same state
  kLocalLimits,       // each replica applies the limits of its own configuration
  kLeadersTime,       // entries have the time of the leader's clock, not the shard's own
  // Limits.
  kQueuePushesBack,     // a publisher is not read while a queue that it fills is full
  kUnreleasedPushBack,  // nor while a window of its QoS 2 messages waits for PUBREL
  // Slow disks.
  kPeerDisksLookSlow,  // a node never learns that the other nodes' disks are faster
  kPeerDisksLookFast,  // nor that they are as slow as its own
  // The conversion of an older release's data.
  kUpgradePicksUnread,  // a shard does not learn which groups have had its outbox items
  // Tenants.
  kConnectionsLeaked,  // a tenant's usage keeps connections that have ended
  kClaimsMisfiled,     // some of its client identifiers get the prefix of another
  kWillsMisfiled,      // or its wills
  kRetainedMisfiled,   // or its retained messages
  kFiltersMisfiled,    // or its durable subscriptions
  kPresenceGlobal,     // its presence events are published globally
  // Streams and queues.
  kAppendDropped,      // some appends are acknowledged and not stored
  kWillsUnappended,    // streams do not get wills
  kAppendUnnumbered,   // a new leader does not recognise a repeated append
  kAppendsSwapped,     // an append overtakes the one before it
  kReadSkips,          // a page begins one record late
  kReadRepeats,        // or one record early
  kReadMisdirected,    // a reader gets the records of another stream
  kPositionsAhead,     // a durable reader's position passes unacknowledged records
  kFailureFinishes,    // a failed job counts as finished
  kFailureRejects,     // or becomes a dead letter at once
  kDeadJobKept,        // a dead letter does not end its job in the log
  kFailuresUnlogged,   // only the leader counts attempts
  kExtraAttempt,       // a job gets one attempt too many
  kAckTimeoutEarly,    // a job is taken from its member before the timeout
  kTopicOrderIgnored,  // a queue gives out several jobs of a topic
  kRoomUnannounced,    // a member never asks for jobs
  // Streams with limits.
  kKeepSkipped,      // an open job holds back the finished records behind it
  kKeepTrims,        // or is trimmed with them
  kRetryUnfiltered,  // an operator's selection of dead letters is ignored
  // Bridges.
  kBridgePlainClaim,     // a bridge's claim takes the session over from any node
  kBridgeAcksEarly,      // an inbound QoS 1 message is acknowledged before it is committed
  kBridgeCleanStart,     // each connection starts a new remote session
  kBridgeIdsKept,        // the QoS 2 identifiers of an older remote session are not released
  kBridgeResumeIgnored,  // they are released although the remote session was resumed
  kBridgeNoReplay,       // a new remote session gets no retained messages
  kBridgeNoMarker,       // the resync marker is not stored
  // Placement.
  kNoRepair,      // replicas of a down node are never rebuilt
  kZonesIgnored,  // nodes do not report their zone
  kArbiterLeads,  // nor their role
  // Routes at a leader change.
  kRoutesDropped,      // a node that steps down forgets the routes of its own subscriptions
  kOldRoutesIgnored,   // a node ignores a deposed leader's routes once it has heard of the next one
  kOnlyNewRoutesSent,  // a SUBACK does not repeat a route that the leader has already
  kOnlyTemplatesSent,  // a filter that a second client subscribes to gets no route
  kOutboxWithoutLease,  // outboxes are published whatever has become of their node's lease
  // Merged scans of retained messages.
  kScanNotRepeated,  // a set's new leader is not asked for the page that the old one owed
  // Two writers of a retained topic, and shared groups.
  kRetainedUnordered,  // live copies have no versions and subscriptions no floors
  kPicksUnlogged,      // each leader picks an ephemeral member of a shared group anew
  // The control thread.
  kLeaseOnStoreThread,  // it stalls together with the store thread
  kStallUnannounced,    // peers do not learn that a store thread is stalled
  // DISCONNECT.
  kClosesWithoutLease,  // a node drops its connections as soon as its lease expires
  // Shard loops.
  kEndUnfenced,        // the end of a connection does not wait for its messages on other loops
  kNoShardBarrier,     // a shard's SUBACK does not wait for the first loop
  kHungLoopUnnoticed,  // the running loops vouch for one that hangs
  // Lasting faults.
  kDownUnreported,      // a node that is cut off from the directory's leader never hears that it is
                        // down
  kNoServingSet,        // nodes do not exchange the states of their links
  kSplitWithoutCopies,  // a match by the routes from before a split goes only to the parent
  kSplitLosesQueues,    // the first new shard has its sessions, but not their messages
};
// Only scenarios and lasting faults show those from here on: in other runs, every node comes back.
inline constexpr Fault kFirstPlacementFault = Fault::kNoRepair;
// Random runs without a bridge cannot show the faults from here on.
inline constexpr Fault kFirstBridgeFault = Fault::kBridgePlainClaim;
inline constexpr std::array<std::string_view, 76> kFaultNames = {
    "none",
    "no-lease",
    "clock-read-before",
    "clients-kept",
    "links-untold",
    "lag-untold",
    "no-barrier",
    "only-first-waits",
    "no-catch-all",
    "routes-unrestored",
    "owner-forgotten",
    "doors-open",
    "answer-before-sync",
    "outbox-unnumbered",
    "retained-unstored",
    "states-uncompared",
    "local-limits",
    "leaders-time",
    "queue-pushes-back",
    "unreleased-push-back",
    "peer-disks-look-slow",
    "peer-disks-look-fast",
    "upgrade-picks-unread",
    "connections-leaked",
    "claims-misfiled",
    "wills-misfiled",
    "retained-misfiled",
    "filters-misfiled",
    "presence-global",
    "append-dropped",
    "wills-unappended",
    "append-unnumbered",
    "appends-swapped",
    "read-skips",
    "read-repeats",
    "read-misdirected",
    "positions-ahead",
    "failure-finishes",
    "failure-rejects",
    "dead-job-kept",
    "failures-unlogged",
    "extra-attempt",
    "ack-timeout-early",
    "topic-order-ignored",
    "room-unannounced",
    "keep-skipped",
    "keep-trims",
    "retry-unfiltered",
    "bridge-plain-claim",
    "bridge-acks-early",
    "bridge-clean-start",
    "bridge-ids-kept",
    "bridge-resume-ignored",
    "bridge-no-replay",
    "bridge-no-marker",
    "no-repair",
    "zones-ignored",
    "arbiter-leads",
    "routes-dropped",
    "old-routes-ignored",
    "only-new-routes-sent",
    "only-templates-sent",
    "outbox-without-lease",
    "scan-not-repeated",
    "retained-unordered",
    "picks-unlogged",
    "lease-on-store-thread",
    "stall-unannounced",
    "closes-without-lease",
    "end-unfenced",
    "no-shard-barrier",
    "hung-loop-unnoticed",
    "down-unreported",
    "no-serving-set",
    "split-without-copies",
    "split-loses-queues",
};

[[nodiscard]] constexpr bool IsTenantFault(Fault fault) {
  return fault >= Fault::kConnectionsLeaked && fault < Fault::kAppendDropped;
}

[[nodiscard]] constexpr bool IsStreamFault(Fault fault) {
  return fault >= Fault::kAppendDropped && fault < kFirstBridgeFault;
}

[[nodiscard]] constexpr bool IsRetentionFault(Fault fault) {
  return fault >= Fault::kKeepSkipped && fault < kFirstBridgeFault;
}

[[nodiscard]] constexpr std::string_view Name(Fault fault) {
  return kFaultNames[static_cast<std::size_t>(fault)];
}

}  // namespace tern::sim::cluster
