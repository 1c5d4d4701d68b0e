tern_test(node
  LIBS tern_node tern_mqtt
  SOURCES
    ../net/sockets.cc
    client.cc
    cluster_test.cc
    load_test.cc
  LABELS tsan)
tern_test(shard_groups LIBS tern_node SOURCES shard_groups_test.cc shard_threads_test.cc LABELS tsan)
