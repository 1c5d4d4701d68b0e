tern_library(tern_admin_tenants
  SOURCES
    prefix_check.cc
    tenant_calls.cc
    tenant_service.cc
    tenant_usage.cc
  DEPS tern_base tern_accounts tern_auth tern_config tern_mqtt tern_session tern_tenancy tern_admin tern_admin_accounts
       tern_admin_api tern_admin_calls tern_admin_explain tern_admin_nodes tern_admin_streams
  LIBS tern_proto)
