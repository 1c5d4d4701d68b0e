find_package(prometheus-cpp CONFIG REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)

tern_library(tern_admin
  DEPS tern_base tern_config tern_admin_api tern_admin_http tern_admin_page
  LIBS prometheus-cpp::core nlohmann_json::nlohmann_json
  SOURCES metrics.cc process_metrics.cc server.cc sys_topics.cc)
