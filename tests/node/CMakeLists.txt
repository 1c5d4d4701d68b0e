tern_test(node
  LIBS tern_node tern_mqtt
  SOURCES
    ../net/sockets.cc
    client.cc
    cluster_test.cc
    load_test.cc
    watched_files_test.cc
  LABELS tsan)
tern_test(shard_groups LIBS tern_node SOURCES shard_groups_test.cc shard_threads_test.cc LABELS tsan)
# It replaces clock_gettime(), as the sanitizers do.
if(NOT TERN_SANITIZE)
  tern_test(monotonic_waits LIBS tern_monotonic_waits SOURCES monotonic_waits_test.cc)
endif()
tern_test(stall_timer LIBS tern_base SOURCES stall_timer_test.cc)
