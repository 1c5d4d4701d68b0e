# Measurements. Built with everything else, except by a plain tools/test, and run by hand.

# tern_bench(NAME LIBS ... SOURCES ...)
function(tern_bench name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "LIBS;SOURCES")
  add_executable(${name}_bench ${arg_SOURCES})
  target_link_libraries(${name}_bench PRIVATE tern_options ${arg_LIBS} benchmark::benchmark)
endfunction()

tern_bench(access LIBS tern_auth SOURCES access_bench.cc)
tern_bench(codec LIBS tern_mqtt SOURCES codec_bench.cc)
tern_bench(raft LIBS tern_raft SOURCES raft_bench.cc)
tern_bench(routing_index LIBS tern_routing SOURCES routing_index_bench.cc)
tern_bench(retained_scan LIBS tern_routing SOURCES retained_scan_bench.cc)
tern_bench(shard LIBS tern_shard SOURCES shard_bench.cc)

# Prints its own figures, beside those of a floor.
add_executable(journal_bench journal_bench.cc)
target_link_libraries(journal_bench PRIVATE tern_options tern_journal)

add_executable(shard_start_bench shard_start_bench.cc)
target_link_libraries(shard_start_bench PRIVATE tern_options tern_node)
