tern_library(tern_accounts
  SOURCES
    change.cc
    deletion.cc
    dynsec_import.cc
    encoding.cc
    import_plan.cc
    replica.cc
    validation.cc
  DEPS tern_base tern_table tern_raft tern_group tern_directory tern_life tern_mqtt tern_auth tern_streams
       tern_stream_definitions tern_tenancy)
