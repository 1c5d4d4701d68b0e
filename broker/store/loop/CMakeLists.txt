tern_library(tern_store_loop
  SOURCES shard_capacity.cc event_link.cc group_commit.cc page_reader.cc shard_groups.cc shard_loop.cc shard_loops.cc store_link.cc
  DEPS tern_accounts tern_disk tern_home tern_membership)
