tern_test(shard
  LIBS tern_shard replica_rig
  SOURCES
    ../replica/model_under_test.cc
    any_entry.cc
    bodies_test.cc
    bridge_record_test.cc
    checkpoint_test.cc
    entry_test.cc
    filter_map_test.cc
    likely_entry.cc
    presence_event_test.cc
    rows_test.cc
    shard_model_test.cc
    shard_test.cc
    slices_test.cc
    table_rig.cc
    will_owner_test.cc)
