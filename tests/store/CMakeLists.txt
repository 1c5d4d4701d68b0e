add_library(instant_hosting STATIC instant_hosting.cc)
target_link_libraries(instant_hosting PUBLIC tern_options tern_store_loop)

add_subdirectory(contract)
add_subdirectory(state)
add_subdirectory(leader)
add_subdirectory(forward)

# The whole store of a node, and its smaller parts.
tern_test(store
  LIBS led_store peer_testing
  SOURCES
    body/bodies_test.cc
    leader/leader_under_test.cc
    numbered_queue_test.cc
    request_gate_test.cc
    retained/floor_reader_test.cc
    retained/retained_store_test.cc
    retained/spread_retained_test.cc
    routes/route_exchange_test.cc
    routes/route_table_test.cc
    shard_chooser_test.cc
    shard_machine_test.cc
    shard_scheduler_test.cc
    state/likely_entry.cc
    store_test.cc)

tern_test(upgrade LIBS tern_upgrade
  SOURCES upgrade/data_copy_test.cc upgrade/directory_upgrade_test.cc upgrade/shard_upgrade_test.cc)
