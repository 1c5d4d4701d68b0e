tern_library(tern_replica
  SOURCES
    group_commit.cc
    page_reader.cc
    shard_groups.cc
    store_link.cc
    store_worker.cc
  DEPS tern_base tern_accounts tern_auth tern_config tern_disk tern_home tern_group tern_leader tern_mqtt tern_net tern_raft tern_routing
       tern_session tern_shard tern_office)
