#include "broker/config/sink_table.h"

#include "broker/streams/definitions/validation.h"

namespace tern::config {
namespace {

// clang-format off
constexpr Setting<Sink> kSinkSettings[] = {
  {"name", [](Sink& s) -> Field { return &s.source.name; }, Form::kName, {}, Reload::kRunning,
   "Name of the sink, unique among streams, queues and sinks; required. At most 64 sinks, each with one of postgresql, kafka, http and influxdb. Give all nodes the same. Removing one keeps its position."},
  {"tenant", [](Sink& s) -> Field { return &s.source.tenant; }, Form::kLabel, {}, Reload::kRunning,
   "Tenant that owns the sink; its name, filter and stream, and the topics and client identifiers that it writes, are local to that tenant. Empty: global."},
  {"stream", [](Sink& s) -> Field { return &s.source.stream; }, Form::kLabel, {}, Reload::kRunning,
   "Stream that the sink writes. Empty: the sink has its own, which keeps no longer history. Fixed at creation."},
  {"filter", [](Sink& s) -> Field { return &s.source.filter; }, Form::kPlain, {}, Reload::kRunning,
   "Topic filter of the sink's messages; required without stream. Empty: the whole stream."},
  {"exclude", [](Sink& s) -> Field { return &s.exclude; }, Form::kPlain, {}, Reload::kRunning,
   "Topic filters of messages that the sink skips."},
  {"if_missing", [](Sink& s) -> Field { return &s.if_missing; }, Form::kPlain, {}, Reload::kRunning,
   "What becomes of a message that lacks the value of a placeholder, or whose value does not have its type."},
  {"start", [](Sink& s) -> Field { return &s.source.start; }, Form::kPlain, {}, Reload::kRunning,
   "With stream: whether a new sink begins with the oldest message or with new ones."},
  {"partitions", [](Sink& s) -> Field { return &s.source.partitions; }, Form::kPlain, {1, streams::kStreamPartitionsMax}, Reload::kRunning,
   "Without stream: number of partitions. Fixed at creation."},
  {"max_bytes", [](Sink& s) -> Field { return &s.source.max_bytes; }, Form::kBytes, {0, streams::kStreamBytesMax}, Reload::kRunning,
   "Without stream: size limit, as for a stream. 0: chosen at creation: 1GiB, or less on a small disk."},
  {"full", [](Sink& s) -> Field { return &s.source.full; }, Form::kPlain, {}, Reload::kRunning,
   "Without stream: at max_bytes, delete the oldest messages or reject matching publishes."},
  {"batch.messages", [](Sink& s) -> Field { return &s.batch_messages; }, Form::kPlain, {1, 100'000}, Reload::kRunning,
   "Maximum messages in one batch."},
  {"batch.bytes", [](Sink& s) -> Field { return &s.batch_bytes; }, Form::kBytes, {1U << 10U, 16U << 20U}, Reload::kRunning,
   "Maximum size of one batch. A larger message is written alone."},
  {"batch.wait", [](Sink& s) -> Field { return &s.batch_wait; }, Form::kPlain, {0, 60'000}, Reload::kRunning,
   "How long a batch that is not full waits for further messages."},
  {"timeout", [](Sink& s) -> Field { return &s.timeout; }, Form::kPlain, {10, 600'000}, Reload::kRunning,
   "Time limit for connecting, and for writing a batch."},
  {"retry.min", [](Sink& s) -> Field { return &s.retry_min; }, Form::kPlain, {1, streams::kPauseMsMax}, Reload::kRunning,
   "Pause after a failure. It doubles with each further one."},
  {"retry.max", [](Sink& s) -> Field { return &s.retry_max; }, Form::kPlain, {1, streams::kPauseMsMax}, Reload::kRunning,
   "Longest pause before a retry. The number of retries is unlimited."},
  {"dead_letters.max_age", [](Sink& s) -> Field { return &s.source.dead_max_age; }, Form::kOrNever, {1, streams::kAgeMsMax}, Reload::kRunning,
   "Older dead letters are deleted from the stream NAME.dead."},
  {"dead_letters.max_bytes", [](Sink& s) -> Field { return &s.source.dead_max_bytes; }, Form::kBytes, {0, streams::kStreamBytesMax}, Reload::kRunning,
   "Size limit of the dead letters, at which the oldest are deleted. 0: chosen at creation: 64MiB, or less on a small disk."},
  {"postgresql.url", [](Sink& s) -> Field { return &s.postgresql.url; }, Form::kUrl, {}, Reload::kRunning,
   "Connection URL in libpq's syntax, without a password; required."},
  {"postgresql.password_file", [](Sink& s) -> Field { return &s.postgresql.password_file; }, Form::kPath, {}, Reload::kRunning,
   "File that contains the password. Read at each connection attempt."},
  {"postgresql.table", [](Sink& s) -> Field { return &s.postgresql.table; }, Form::kPlain, {}, Reload::kRunning,
   "An existing table, as TABLE or SCHEMA.TABLE; required. Case-sensitive."},
  {"postgresql.offsets_table", [](Sink& s) -> Field { return &s.postgresql.offsets_table; }, Form::kPlain, {}, Reload::kRunning,
   "Table of the sink's positions. Created if missing."},
  {"postgresql.columns", [](Sink& s) -> Field { return &s.postgresql.columns; }, Form::kTemplate, {}, Reload::kRunning,
   "Up to 256 columns and their values. Empty: time, topic, client_id and payload."},
  {"postgresql.types", [](Sink& s) -> Field { return &s.postgresql.types; }, Form::kPlain, {}, Reload::kRunning,
   "Columns whose values are converted, each with float, integer, boolean, text, unix_s, unix_ms or unix_us."},
  {"postgresql.upsert", [](Sink& s) -> Field { return &s.postgresql.upsert; }, Form::kPlain, {}, Reload::kRunning,
   "Columns of a unique index. The table then keeps only the latest row for each of their values."},
  {"kafka.properties_file", [](Sink& s) -> Field { return &s.kafka.properties_file; }, Form::kPath, {}, Reload::kRunning,
   "File of librdkafka's properties for servers, TLS and SASL; required. Read at each connection attempt."},
  {"kafka.topic", [](Sink& s) -> Field { return &s.kafka.topic; }, Form::kPlain, {}, Reload::kRunning,
   "Kafka topic; required."},
  {"kafka.key", [](Sink& s) -> Field { return &s.kafka.key; }, Form::kTemplate, {}, Reload::kRunning,
   "Key of each Kafka record."},
  {"http.url", [](Sink& s) -> Field { return &s.http.url; }, Form::kUrl, {}, Reload::kRunning,
   "URL to which batches are posted; required."},
  {"http.format", [](Sink& s) -> Field { return &s.http.format; }, Form::kPlain, {}, Reload::kRunning,
   "ndjson: one JSON object per message and line. raw: one request per payload."},
  {"http.headers_file", [](Sink& s) -> Field { return &s.http.headers_file; }, Form::kPath, {}, Reload::kRunning,
   "File of additional request headers, one per line. Read again after each failure."},
  {"http.tls.ca", [](Sink& s) -> Field { return &s.http.tls.ca; }, Form::kPath, {}, Reload::kRunning,
   "CA certificates (PEM) that verify the server. Empty: the system's."},
  {"http.tls.cert", [](Sink& s) -> Field { return &s.http.tls.cert; }, Form::kPath, {}, Reload::kRunning,
   "Client certificate chain (PEM) for mutual TLS."},
  {"http.tls.key", [](Sink& s) -> Field { return &s.http.tls.key; }, Form::kPath, {}, Reload::kRunning,
   "Private key (PEM) for the client certificate."},
  {"influxdb.url", [](Sink& s) -> Field { return &s.influxdb.url; }, Form::kUrl, {}, Reload::kRunning,
   "URL of /write with db, or of /api/v2/write with org and bucket; required."},
  {"influxdb.token_file", [](Sink& s) -> Field { return &s.influxdb.token_file; }, Form::kPath, {}, Reload::kRunning,
   "File that contains the token, or USER:PASSWORD for InfluxDB 1. Read again after each failure."},
  {"influxdb.measurement", [](Sink& s) -> Field { return &s.influxdb.measurement; }, Form::kTemplate, {}, Reload::kRunning,
   "Measurement of each point; required."},
  {"influxdb.tags", [](Sink& s) -> Field { return &s.influxdb.tags; }, Form::kTemplate, {}, Reload::kRunning,
   "Up to 256 tags and their values. The tag topic is always added."},
  {"influxdb.fields", [](Sink& s) -> Field { return &s.influxdb.fields; }, Form::kTemplate, {}, Reload::kRunning,
   "Up to 256 fields and their values; required. The name * takes every key of a JSON object."},
  {"influxdb.types", [](Sink& s) -> Field { return &s.influxdb.types; }, Form::kPlain, {}, Reload::kRunning,
   "Fields whose values are converted, and the time, each with float, integer, boolean, text, unix_s, unix_ms or unix_us."},
  {"influxdb.time", [](Sink& s) -> Field { return &s.influxdb.time; }, Form::kTemplate, {}, Reload::kRunning,
   "Time of each point, in RFC 3339 or as types.time says. Empty: when the broker stored the message."},
  {"influxdb.tls.ca", [](Sink& s) -> Field { return &s.influxdb.tls.ca; }, Form::kPath, {}, Reload::kRunning,
   "CA certificates (PEM) that verify the server. Empty: the system's."},
  {"influxdb.tls.cert", [](Sink& s) -> Field { return &s.influxdb.tls.cert; }, Form::kPath, {}, Reload::kRunning,
   "Client certificate chain (PEM) for mutual TLS."},
  {"influxdb.tls.key", [](Sink& s) -> Field { return &s.influxdb.tls.key; }, Form::kPath, {}, Reload::kRunning,
   "Private key (PEM) for the client certificate."},
};
// clang-format on

}  // namespace

std::span<const Setting<Sink>> SinkSettings() {
  return kSinkSettings;
}

const Setting<Sink>* FindMappingAbove(std::string_view key) {
  Sink scratch;
  for (const Setting<Sink>& row : kSinkSettings) {
    if (key.starts_with(row.key) && key.substr(row.key.size()).starts_with('.') &&
        std::holds_alternative<SinkMapping*>(row.field(scratch))) {
      return &row;
    }
  }
  return nullptr;
}

bool IsOfUnusedTarget(const Sink& sink, std::string_view key) {
  return (key.starts_with("postgresql.") && sink.postgresql == SinkPostgresql()) ||
         (key.starts_with("kafka.") && sink.kafka == SinkKafka()) ||
         (key.starts_with("http.") && sink.http == SinkHttp()) ||
         (key.starts_with("influxdb.") && sink.influxdb == SinkInfluxdb());
}

}  // namespace tern::config
