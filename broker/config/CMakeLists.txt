find_package(yaml-cpp CONFIG REQUIRED)
find_package(CLI11 CONFIG REQUIRED)

tern_library(tern_config
  DEPS tern_base tern_net tern_admission tern_mqtt tern_stream_definitions tern_tenancy
  LIBS yaml-cpp CLI11::CLI11
  SOURCES apply.cc bridge_address.cc bridge_check.cc bridge_rules.cc bridge_table.cc
          derived_limits.cc entry_checker.cc hook_check.cc hook_table.cc stream_check.cc stream_table.cc
          check.cc command_line.cc field.cc known_keys.cc load.cc nearest_key.cc
          override_source.cc quantity.cc setting_table.cc show.cc sink_check.cc sink_table.cc version.cc yaml_source.cc
          convert.cc mosquitto_bridges.cc mosquitto_file.cc mosquitto_globals.cc mosquitto_host.cc
          mosquitto_keys.cc mosquitto_listeners.cc mosquitto_plugins.cc mosquitto_source.cc
          mosquitto_translator.cc tenant_check.cc tenant_warnings.cc unapplied.cc)
set_property(SOURCE version.cc APPEND PROPERTY COMPILE_DEFINITIONS TERN_VERSION="${PROJECT_VERSION}")
