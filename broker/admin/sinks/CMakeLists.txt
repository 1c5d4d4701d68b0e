tern_library(tern_admin_sinks
  SOURCES
    sink_calls.cc
    sink_info.cc
    sink_probe.cc
    sink_report.cc
  DEPS tern_base tern_config tern_mqtt tern_sink tern_streams tern_admin_api tern_admin_calls tern_admin_nodes
       tern_admin_overview tern_admin_streams
  LIBS absl::strings tern_proto)
