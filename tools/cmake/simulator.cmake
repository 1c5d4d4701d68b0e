# For tools/build-simulator: optimises what cluster_sim runs, with the options in TERN_SIMULATOR_PROFILE.
# The rest is only linked, so it stays unoptimised.
tern_find_targets(libraries "storage/.*" "cluster/.*"
  "broker/(accounts|admission|auth|bridge|mqtt|net|routing|session|store.*|streams|tenancy.*)")
list(REMOVE_ITEM libraries tern_raft_planted tern_table)  # The simulator has its own tables.
list(APPEND libraries cluster_sim_lib mqtt_sim_lib disk_testing peer_testing)
set(options -O2 -fno-pic ${TERN_SIMULATOR_PROFILE})
target_link_options(cluster_sim PRIVATE $<TARGET_OBJECTS:mqtt_sim_lib>)  # It replaces the poller.
foreach(library IN LISTS libraries)
  target_compile_options(${library} PRIVATE ${options})
  # Of an inline function that several objects define, the linker keeps the first.
  target_link_options(cluster_sim PRIVATE $<TARGET_FILE:${library}>)
  add_dependencies(cluster_sim ${library})
endforeach()
target_compile_options(cluster_sim PRIVATE ${options})
target_link_options(cluster_sim PRIVATE ${options} -no-pie LINKER:--thinlto-cache-dir=${PROJECT_BINARY_DIR}/lto-cache)
