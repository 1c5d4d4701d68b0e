add_library(led_store STATIC led_store.cc ../state/table_rig.cc)
target_link_libraries(led_store PUBLIC replica_rig instant_hosting)

# The store's tests again, on the store that is replicated.
tern_test(leader
  LIBS led_store
  SOURCES
    ../contract/shared_group_test.cc
    ../contract/will_matrix_test.cc
    ../state/likely_entry.cc
    batch_test.cc
    bodies_test.cc
    bridge_claim_test.cc
    bridge_queue_editor_test.cc
    comparing_test.cc
    leader_under_test.cc
    message_clock_test.cc
    paging_test.cc
    presence_test.cc
    queued_qos0_test.cc
    restart_test.cc
    retained_order_test.cc
    retained_room_test.cc
    retained_wills_test.cc
    session_import_test.cc
    shard_leader_test.cc
    store_comparison_test.cc
    subscriptions_test.cc
    turns_test.cc)
