find_package(CLI11 CONFIG REQUIRED)
find_package(CURL REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
find_package(OpenSSL REQUIRED)

add_executable(ternctl
  admin_commands.cc admin_port.cc backup.cc backup_file.cc bridge_output.cc config_check.cc health.cc main.cc messages.cc passwords.cc
  reload.cc text_table.cc trace.cc words.cc)
target_link_libraries(ternctl PRIVATE
  tern_options tern_auth tern_config tern_mqtt tern_node
  CLI11::CLI11 CURL::libcurl nlohmann_json::nlohmann_json OpenSSL::Crypto)

find_library(UNISTRING_LIBRARY unistring REQUIRED)
target_sources(ternctl PRIVATE scram_entry.cc)
target_link_libraries(ternctl PRIVATE ${UNISTRING_LIBRARY})
