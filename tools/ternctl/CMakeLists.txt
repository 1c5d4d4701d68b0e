find_package(CLI11 CONFIG REQUIRED)
find_package(CURL REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
find_package(OpenSSL REQUIRED)

# Converts the files of other brokers into run-time users. A library, so that tests can link it.
add_library(ternctl_account_import STATIC account_import.cc)
target_link_libraries(ternctl_account_import PUBLIC tern_options tern_accounts)

add_executable(ternctl
  account_commands.cc account_transfer.cc
  admin_commands.cc admin_port.cc backup.cc backup_file.cc bridge_output.cc config_check.cc health.cc main.cc messages.cc passwords.cc
  reload.cc text_table.cc trace.cc words.cc)
target_link_libraries(ternctl PRIVATE
  ternctl_account_import
  tern_options tern_admin_handlers tern_auth tern_config tern_monotonic_waits tern_mqtt tern_node
  absl::strings CLI11::CLI11 CURL::libcurl nlohmann_json::nlohmann_json OpenSSL::Crypto)

target_sources(ternctl PRIVATE explain.cc overview_output.cc stream_commands.cc stream_output.cc stream_read.cc)

find_library(UNISTRING_LIBRARY unistring REQUIRED)
target_sources(ternctl PRIVATE scram_entry.cc)
target_link_libraries(ternctl PRIVATE ${UNISTRING_LIBRARY})

target_sources(ternctl PRIVATE connection_ends.cc fault_tolerance.cc help.cc http_client.cc member_commands.cc problems.cc progress.cc)
target_sources(ternctl PRIVATE rebalance.cc stream_export.cc stream_import.cc tenant_commands.cc)

find_package(ZLIB REQUIRED)
find_library(ZSTD_LIBRARY zstd REQUIRED)
target_sources(ternctl PRIVATE backup_io.cc compression.cc session_export.cc)
target_link_libraries(ternctl PRIVATE ZLIB::ZLIB ${ZSTD_LIBRARY})

# Without I/O and JSON, for the unit tests and the fuzzer.
add_library(ternctl_mosquitto STATIC
  mosquitto/database.cc mosquitto/findings.cc mosquitto/owners.cc mosquitto/packet_ids.cc mosquitto/plan.cc)
target_link_libraries(ternctl_mosquitto PUBLIC tern_options tern_mqtt)
target_sources(ternctl PRIVATE mosquitto/import.cc mosquitto/read_target.cc mosquitto/send_plan.cc)
target_link_libraries(ternctl PRIVATE ternctl_mosquitto)
