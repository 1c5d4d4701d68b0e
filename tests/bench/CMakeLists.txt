# Fills a data directory for tools/bench start and tools/bench backup.
add_executable(shard_start_bench shard_start_bench.cc)
target_link_libraries(shard_start_bench PRIVATE tern_options tern_node)
