tern_library(tern_leader
  SOURCES
    body_cache.cc
    body_writer.cc
    bridge_queue_editor.cc
    claims.cc
    comparing.cc
    fatal.cc
    feeder.cc
    live_hold.cc
    outbox_sender.cc
    paging.cc
    proposals.cc
    publishing.cc
    retained_in_log.cc
    retained_store.cc
    retained_view.cc
    retained_wills.cc
    retaining.cc
    session_import.cc
    shard_leader.cc
    shard_machine.cc
    store_leader.cc
    store_leader_bodies.cc
    subscriber_lists.cc
    subscribing.cc
  DEPS tern_base tern_auth tern_config tern_mqtt tern_net tern_routing tern_session tern_shard
       tern_raft tern_group tern_table)
