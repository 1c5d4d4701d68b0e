// What one reactor and one listener count; see storage/base/counter.h for who may touch them.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "broker/net/causes.h"
#include "storage/base/counter.h"

namespace tern::net {

// Written by the reactor's home thread, read by any.
struct ReactorCounters {
  Counter accepted;                          // Connections that reached this reactor.
  std::array<Counter, kCloseCauses> closed;  // By CloseCause, when the handler was told.
  std::array<Counter, kPauseCauses> paused;  // By PauseCause, each time the cause was set.
  Counter bytes_in;
  Counter bytes_out;
  Counter control_packets_out;  // Counted by the handler: all but PUBLISH.
  Counter reads;                // System calls that read, also those that brought nothing.
  Counter writes;               // System calls that wrote.
  Counter refused;            // The handler factory refused, or the kernel had no room to watch it.
  Gauge connections;          // Open sockets, lingering ones included.
  Gauge partial_input_bytes;  // Held in connections' private input buffers.
  Gauge output_bytes;         // Unsent after the last flush.
  Gauge congested;            // Connections above their high-water mark.
};

// Written by the loop that accepts, read by any.
struct ListenerCounters {
  Counter accepted;
  Counter refused_limit;        // Closed at once: max_connections.
  Counter refused_descriptors;  // Closed at once: the process has no descriptor left.
  Counter no_descriptors;       // Times that accepting rested for want of descriptors.
  Counter errors;               // accept() failed for another reason.
};

}  // namespace tern::net
