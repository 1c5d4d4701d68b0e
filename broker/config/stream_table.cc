#include "broker/config/stream_table.h"

#include "broker/streams/definitions/validation.h"

namespace tern::config {
namespace {

using streams::QueueSpec;
using streams::StreamSpec;

constexpr Range kPartitionRange{1, streams::kStreamPartitionsMax};
constexpr Range kRecordAgeRange{1, streams::kAgeMsMax};
constexpr Range kStreamSizeRange{0, streams::kStreamBytesMax};
constexpr Range kQueuePauseRange{1, streams::kPauseMsMax};

// clang-format off
constexpr Setting<StreamSpec> kStreamSettings[] = {
  {"name", [](StreamSpec& s) -> Field { return &s.name; }, Form::kName, {}, Reload::kRunning,
   "Name of the stream, unique among streams, queues and sinks; required. An entry takes effect once all live nodes have the same one. Removing it deletes nothing."},
  {"tenant", [](StreamSpec& s) -> Field { return &s.tenant; }, Form::kLabel, {}, Reload::kRunning,
   "Tenant that owns the stream; its name and filters are local to that tenant. Empty: global."},
  {"filters", [](StreamSpec& s) -> Field { return &s.filters; }, Form::kPlain, {}, Reload::kRunning,
   "Up to 16 topic filters; required. The stream keeps every matching message."},
  {"partitions", [](StreamSpec& s) -> Field { return &s.partitions; }, Form::kPlain, kPartitionRange, Reload::kRunning,
   "Number of partitions, over which topics are spread by a hash. Fixed at creation."},
  {"max_age", [](StreamSpec& s) -> Field { return &s.max_age; }, Form::kOrNever, kRecordAgeRange, Reload::kRunning,
   "Older messages are deleted, unless a queue or sink still needs them."},
  {"max_bytes", [](StreamSpec& s) -> Field { return &s.max_bytes; }, Form::kBytes, kStreamSizeRange, Reload::kRunning,
   "Size limit, split evenly among the partitions. All streams, queues and dead letters together may take 70 % of what journal and reserve leave of the smallest disk. 0: chosen at creation: 1GiB, or less on a small disk."},
  {"full", [](StreamSpec& s) -> Field { return &s.full; }, Form::kPlain, {}, Reload::kRunning,
   "At max_bytes, delete the oldest messages or reject matching publishes."},
  {"keep_qos0", [](StreamSpec& s) -> Field { return &s.keep_qos0; }, Form::kPlain, {}, Reload::kRunning,
   "Also keep messages that were published at QoS 0."},
};

constexpr Setting<QueueSpec> kQueueSettings[] = {
  {"name", [](QueueSpec& s) -> Field { return &s.name; }, Form::kName, {}, Reload::kRunning,
   "Name of the work queue, unique among streams, queues and sinks; required. An entry takes effect once all live nodes have the same one. Removing it deletes nothing."},
  {"tenant", [](QueueSpec& s) -> Field { return &s.tenant; }, Form::kLabel, {}, Reload::kRunning,
   "Tenant that owns the queue; its name, filter and stream are local to that tenant. Empty: global."},
  {"filter", [](QueueSpec& s) -> Field { return &s.filter; }, Form::kPlain, {}, Reload::kRunning,
   "Topic filter of the queue's messages; required. Fixed at creation."},
  {"stream", [](QueueSpec& s) -> Field { return &s.stream; }, Form::kLabel, {}, Reload::kRunning,
   "Stream from which the queue takes its messages. Empty: the queue has its own. Fixed at creation."},
  {"start", [](QueueSpec& s) -> Field { return &s.start; }, Form::kPlain, {}, Reload::kRunning,
   "With stream: whether the queue begins with the oldest message or with new ones. Fixed at creation."},
  {"partitions", [](QueueSpec& s) -> Field { return &s.partitions; }, Form::kPlain, kPartitionRange, Reload::kRunning,
   "Without stream: number of partitions. Fixed at creation."},
  {"max_bytes", [](QueueSpec& s) -> Field { return &s.max_bytes; }, Form::kBytes, kStreamSizeRange, Reload::kRunning,
   "Without stream: size limit, as for a stream. 0: chosen at creation: 1GiB, or less on a small disk."},
  {"full", [](QueueSpec& s) -> Field { return &s.full; }, Form::kPlain, {}, Reload::kRunning,
   "Without stream: at max_bytes, delete the oldest messages or reject matching publishes."},
  {"order", [](QueueSpec& s) -> Field { return &s.order; }, Form::kPlain, {}, Reload::kRunning,
   "topic: only one message of a topic is in flight at a time. Fixed at creation."},
  {"ack_timeout", [](QueueSpec& s) -> Field { return &s.ack_timeout; }, Form::kPlain, kQueuePauseRange, Reload::kRunning,
   "A job that is not acknowledged within this time is retried. Its wait behind the worker's earlier jobs does not count."},
  {"prefetch", [](QueueSpec& s) -> Field { return &s.prefetch; }, Form::kPlain, {0, UINT16_MAX}, Reload::kRunning,
   "Jobs that a worker holds at a time, within its in-flight window. 0: eight at first, then adapted to its speed."},
  {"retry.attempts", [](QueueSpec& s) -> Field { return &s.attempts; }, Form::kPlain, {1, streams::kAttemptsMax}, Reload::kRunning,
   "Failed deliveries after which a message becomes a dead letter."},
  {"retry.min", [](QueueSpec& s) -> Field { return &s.retry_min; }, Form::kPlain, kQueuePauseRange, Reload::kRunning,
   "Pause before the first retry. It doubles with each further one."},
  {"retry.max", [](QueueSpec& s) -> Field { return &s.retry_max; }, Form::kPlain, kQueuePauseRange, Reload::kRunning,
   "Longest pause before a retry."},
  {"dead_letters.max_age", [](QueueSpec& s) -> Field { return &s.dead_max_age; }, Form::kOrNever, kRecordAgeRange, Reload::kRunning,
   "Older dead letters are deleted from the stream NAME.dead."},
  {"dead_letters.max_bytes", [](QueueSpec& s) -> Field { return &s.dead_max_bytes; }, Form::kBytes, kStreamSizeRange, Reload::kRunning,
   "Size limit of the dead letters, at which the oldest are deleted. 0: chosen at creation: 64MiB, or less on a small disk."},
};
// clang-format on

}  // namespace

std::span<const Setting<StreamSpec>> StreamSettings() {
  return kStreamSettings;
}

std::span<const Setting<QueueSpec>> QueueSettings() {
  return kQueueSettings;
}

}  // namespace tern::config
