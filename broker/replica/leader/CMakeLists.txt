tern_library(tern_leader
  SOURCES
    body_cache.cc
    body_scheduler.cc
    body_writer.cc
    bridge_queue_editor.cc
    claims.cc
    client_table.cc
    commit_pacer.cc
    comparing.cc
    fatal.cc
    feeder.cc
    live_hold.cc
    lost_nodes.cc
    message_clock.cc
    outbox_publisher.cc
    outbox_sender.cc
    paging.cc
    proposals.cc
    publishing.cc
    retained_budget.cc
    retained_in_log.cc
    retained_reader.cc
    retained_store.cc
    retained_view.cc
    retained_wills.cc
    retaining.cc
    session_gate.cc
    session_import.cc
    shard_leader.cc
    shard_machine.cc
    store_leader.cc
    subscriber_lists.cc
    subscribing.cc
    worker_parts.cc
  DEPS tern_base tern_auth tern_config tern_mqtt tern_net tern_routing tern_session tern_shard
       tern_raft tern_group tern_table tern_upgrade tern_life
  LIBS absl::flat_hash_map absl::flat_hash_set)
