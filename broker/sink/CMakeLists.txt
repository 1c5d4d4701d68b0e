find_package(CURL REQUIRED)
find_package(fmt CONFIG REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
find_package(PostgreSQL REQUIRED)
find_library(RDKAFKA_LIBRARY rdkafka REQUIRED)

tern_library(tern_sink
  SOURCES
    http_client.cc
    http_target.cc
    influxdb_lines.cc
    influxdb_target.cc
    json_picker.cc
    kafka_properties.cc
    kafka_target.cc
    postgresql_connection.cc
    postgresql_rows.cc
    postgresql_target.cc
    sink_thread.cc
    sinks.cc
    target.cc
    template.cc
    tls_files.cc
    value.cc
    writer.cc
    writer_source.cc
  DEPS tern_base tern_auth tern_config tern_mqtt tern_net tern_store_loop tern_streams tern_tls
  LIBS absl::strings CURL::libcurl fmt::fmt nlohmann_json::nlohmann_json PostgreSQL::PostgreSQL ${RDKAFKA_LIBRARY})
