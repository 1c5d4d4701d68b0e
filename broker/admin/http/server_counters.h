// Metrics of the admin port's connections. Written by the server's I/O thread.
#pragma once

#include "storage/base/counter.h"

namespace tern::admin::http {

struct ServerCounters {
  Gauge connections;
  Gauge waiting;  // calls
  // Connections that were dropped, by reason.
  Counter proxy_failed;
  Counter tls_failed;
  Counter timed_out;
  Counter evicted;
  Counter busy;
};

}  // namespace tern::admin::http
