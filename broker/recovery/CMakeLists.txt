tern_library(tern_recovery
  SOURCES rebuild.cc replay.cc report.cc
  DEPS tern_base tern_journal tern_table tern_home tern_raft tern_directory tern_life tern_auth tern_accounts tern_shard
       tern_streams tern_stream_definitions)
