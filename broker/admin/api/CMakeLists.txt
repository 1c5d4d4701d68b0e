find_package(nlohmann_json CONFIG REQUIRED)

tern_library(tern_admin_api
  SOURCES api.cc audit_text.cc call_table.cc escape.cc jwt_authenticator.cc local_request.cc openapi.cc outcome.cc
          request.cc tenant_scope.cc uri.cc
  DEPS tern_base tern_admission tern_auth tern_config tern_mqtt tern_tenancy
  LIBS tern_proto absl::strings nlohmann_json::nlohmann_json)
# admin.proto has only the service, which CallTable looks up by name, so no code refers to its object file.
target_link_options(tern_admin_api INTERFACE LINKER:--undefined=descriptor_table_ternmq_2fadmin_2fv1_2fadmin_2eproto)
