tern_library(tern_accounts
  SOURCES
    change.cc
    deletion.cc
    encoding.cc
    replica.cc
    validation.cc
  DEPS tern_base tern_table tern_raft tern_group tern_directory tern_life tern_mqtt tern_auth)
