tern_test(routing
  LIBS tern_routing tern_mqtt
  SOURCES
    array_pool_test.cc
    epoch_test.cc
    index_enumerate_test.cc
    index_hostile_test.cc
    index_match_test.cc
    index_model_test.cc
    index_reclaim_test.cc
    index_shared_test.cc
    keyed_hash_test.cc
    local_members_test.cc
    local_subscribers_test.cc
    node_pool_test.cc
    pointer_table_test.cc
    random_topics.cc
    retained_model_test.cc
    retained_tree_test.cc
    shared_pick_test.cc
    slot_numbers_test.cc
    topic_block_test.cc)

# Readers and writers at once: also under the thread sanitizer.
tern_test(routing_threads
  LIBS tern_routing tern_mqtt
  SOURCES index_threads_test.cc random_topics.cc
  LABELS tsan)
