tern_library(tern_reconcile
  SOURCES definition_files.cc session_purge.cc tenant_creator.cc tenant_deleter.cc
  DEPS tern_base tern_accounts tern_admin tern_admin_accounts tern_admin_calls tern_admin_streams tern_admin_tenants
       tern_config tern_tenancy
  LIBS tern_proto)
