tern_library(tern_store
  SOURCES request_gate.cc request_router.cc shard_links.cc shard_machine.cc shard_replica.cc store.cc
    usage_collector.cc split/child_rows.cc split/shard_splitter.cc split/split_router.cc
  DEPS tern_forward tern_leader tern_retained tern_routes)
