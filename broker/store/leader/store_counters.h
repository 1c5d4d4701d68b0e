// What the session store counts; read by metrics from any thread.
#pragma once

#include "storage/base/counter.h"

namespace tern::replica {

struct StoreCounters {
  Gauge sessions;              // durable, connected or not
  Gauge subscriptions;         // durable
  Gauge queued;                // deliveries that durable sessions are owed
  Gauge claims_queued;         // see ClaimQueue
  Gauge claims_behind_wills;   // see PendingWills
  Gauge claims_behind_events;  // see SessionOwners
  Gauge retained;
  Gauge presence_retained;
  Gauge retained_bytes;
  Gauge retained_deferred;   // values of QoS 0 that wait for a backlogged log
  Gauge queue_memory;        // bytes of queued messages that are in memory
  Counter pages;             // of queued messages, read from the tables
  Gauge bodies;              // in this replica's shards
  Gauge body_pending_bytes;  // of large payloads, not proposed yet
  Counter wills_published;
  Counter presence_events;
  Counter presence_not_retained;
  Counter sessions_expired;
};

}  // namespace tern::replica
