add_subdirectory(raftread)
add_subdirectory(ternbench)
add_subdirectory(ternctl)
