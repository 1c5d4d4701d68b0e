// What bounds a shard's queues and retained messages.
#pragma once

#include <cstdint>

#include "broker/config/settings.h"

namespace tern::replica {

struct QueueLimits {
  std::uint32_t messages;
  std::uint64_t bytes;
  config::QueueFull when_full;

  friend bool operator==(const QueueLimits&, const QueueLimits&) = default;
};

// Every setting that applying an entry depends on. Replicated through the log.
struct SessionLimits {
  QueueLimits queue{};
  std::uint32_t subscriptions = 0;

  friend bool operator==(const SessionLimits&, const SessionLimits&) = default;
};

// For entries before a shard's first LimitsEntry, which must be applied as older versions did.
[[nodiscard]] inline SessionLimits GetUnloggedLimits(const config::Mqtt& settings) {
  return {{settings.max_queued_messages, settings.max_queued_bytes, settings.queue_full},
          settings.max_subscriptions};
}

// What a leader writes to the log.
[[nodiscard]] inline SessionLimits GetSessionLimits(const config::Mqtt& settings) {
  SessionLimits limits = GetUnloggedLimits(settings);
  if (settings.durable_queue_messages != 0) limits.queue.messages = settings.durable_queue_messages;
  if (settings.durable_queue_bytes != 0) limits.queue.bytes = settings.durable_queue_bytes;
  return limits;
}

struct RetainedLimits {
  std::uint64_t messages;
  std::uint64_t bytes;
};

}  // namespace tern::replica
