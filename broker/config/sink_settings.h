// The settings of one sink.

#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/streams/definitions/spec.h"

namespace tern::config {

// Names with their templates or types, in the order of the file.
using SinkMapping = std::vector<std::pair<std::string, std::string>>;

struct SinkTls {
  std::string ca;  // empty: the system's CAs
  std::string cert;
  std::string key;

  bool operator==(const SinkTls&) const = default;
};

struct SinkPostgresql {
  std::string url;
  std::string password_file;
  std::string table;
  std::string offsets_table = "ternmq_offsets";
  SinkMapping columns;  // empty: time, topic, client_id and payload
  SinkMapping types;
  std::vector<std::string> upsert;

  bool operator==(const SinkPostgresql&) const = default;
};

struct SinkKafka {
  std::string properties_file;
  std::string topic;
  std::string key = "{topic}";

  bool operator==(const SinkKafka&) const = default;
};

enum class SinkHttpFormat : std::uint8_t { kNdjson, kRaw };

struct SinkHttp {
  std::string url;
  SinkHttpFormat format = SinkHttpFormat::kNdjson;
  std::string headers_file;
  SinkTls tls;

  bool operator==(const SinkHttp&) const = default;
};

struct SinkInfluxdb {
  std::string url;
  std::string token_file;
  std::string measurement;
  SinkMapping tags;
  SinkMapping fields;
  SinkMapping types;
  std::string time;  // empty: {time}
  SinkTls tls;

  bool operator==(const SinkInfluxdb&) const = default;
};

enum class SinkIfMissing : std::uint8_t { kDeadLetter, kSkip };

struct Sink {
  // What the cluster replicates: name, filter, stream, start, dead letters, and a stream of its
  // own.
  streams::QueueSpec source{.is_sink = true};

  std::vector<std::string> exclude;
  SinkIfMissing if_missing = SinkIfMissing::kDeadLetter;

  std::uint32_t batch_messages = 1000;
  std::uint64_t batch_bytes = 1U << 20U;
  std::chrono::milliseconds batch_wait{50};
  std::chrono::milliseconds timeout = std::chrono::seconds(30);
  std::chrono::milliseconds retry_min{100};
  std::chrono::milliseconds retry_max = std::chrono::seconds(30);

  // Exactly one has its URL, or its topic.
  SinkPostgresql postgresql;
  SinkKafka kafka;
  SinkHttp http;
  SinkInfluxdb influxdb;

  bool operator==(const Sink&) const = default;
};

}  // namespace tern::config
