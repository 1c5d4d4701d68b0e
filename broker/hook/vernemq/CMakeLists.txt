find_package(nlohmann_json CONFIG REQUIRED)

tern_library(tern_hook_vernemq
  SOURCES
    json_requests.cc
    json_responses.cc
    vernemq_backend.cc
  DEPS tern_base tern_auth tern_config tern_hook tern_mqtt tern_tenancy
  LIBS nlohmann_json::nlohmann_json)
