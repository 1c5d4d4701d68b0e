tern_library(tern_admin_nodes
  SOURCES
    bridge_merge.cc
    cluster_bridges.cc
    cluster_calls.cc
    cluster_drain.cc
    cluster_feeds.cc
    cluster_hooks.cc
    cluster_lists.cc
    cluster_traces.cc
    errand.cc
    nodes.cc
    shard_range.cc
  DEPS tern_base tern_admin_api tern_admin_calls tern_leader tern_store_loop tern_life tern_directory tern_question
  LIBS tern_proto)
