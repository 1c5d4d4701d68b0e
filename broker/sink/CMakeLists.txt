find_package(CURL REQUIRED)
find_package(fmt CONFIG REQUIRED)
find_package(PostgreSQL REQUIRED)
find_package(simdjson CONFIG REQUIRED)
find_library(RDKAFKA_LIBRARY rdkafka REQUIRED)

tern_library(tern_sink
  SOURCES
    conversion.cc
    http_client.cc
    http_target.cc
    influxdb_lines.cc
    influxdb_target.cc
    json_flattener.cc
    json_picker.cc
    json_walker.cc
    kafka_properties.cc
    kafka_target.cc
    position.cc
    postgresql_connection.cc
    postgresql_cursors.cc
    postgresql_rows.cc
    postgresql_target.cc
    sink_thread.cc
    sinks.cc
    target.cc
    template.cc
    tls_files.cc
    value.cc
    writer.cc
    writer_batches.cc
    writer_position.cc
    writer_source.cc
  DEPS tern_base tern_auth tern_config tern_mqtt tern_net tern_store_loop tern_streams tern_tls
  LIBS absl::strings absl::time CURL::libcurl fmt::fmt PostgreSQL::PostgreSQL simdjson::simdjson ${RDKAFKA_LIBRARY})
