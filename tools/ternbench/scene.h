// What all clients of one worker thread share.
#pragma once

#include <cstdint>
#include <memory>

#include "storage/base/counter.h"
#include "tools/ternbench/control.h"
#include "tools/ternbench/endpoint.h"
#include "tools/ternbench/histogram.h"
#include "tools/ternbench/loop.h"
#include "tools/ternbench/payload.h"
#include "tools/ternbench/settings.h"
#include "tools/ternbench/tls.h"

namespace tern::bench {

// Counted by the worker, read by the controller.
struct Counters {
  Counter connected;     // connections that are ready
  Counter published;     // PUBLISH packets handed to the socket
  Counter acknowledged;  // of them, finished by PUBACK, PUBCOMP or the ping behind them
  Counter delivered;     // PUBLISH packets received
  Counter requests;      // finished CONNECT + close, SUBSCRIBE, or return after a loss
  Counter losses;        // of connections whose clients are to come back
  Counter failed_tries;  // to come back
};

struct Scene {
  Scene(const Settings& settings_in, const Payload& payload_in, SourceAddresses& sources_in,
        Control& control_in, std::size_t read_bytes)
      : settings(settings_in),
        payload(payload_in),
        sources(sources_in),
        control(control_in),
        tls(settings_in.tls.enabled ? std::make_unique<TlsContext>(settings_in.tls) : nullptr),
        loop(read_bytes) {}

  // Counts one latency, if what it belongs to was meant to be sent in the measured interval.
  void RecordLatency(std::uint64_t intended_ns) noexcept {
    if (intended_ns < measure_from) return;
    const std::uint64_t now = loop.Now();
    latency.Record(now > intended_ns ? now - intended_ns : 0);
  }

  const Settings& settings;
  const Payload& payload;
  SourceAddresses& sources;
  Control& control;
  std::unique_ptr<const TlsContext> tls;  // null: plain TCP
  Loop loop;
  Counters counters;
  Histogram latency;
  std::uint64_t measure_from = ~std::uint64_t{0};  // what was meant for earlier is warm-up
  std::uint64_t progress_ns = 0;                   // when the last delivery or answer came
};

}  // namespace tern::bench
