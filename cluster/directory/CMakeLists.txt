tern_library(tern_directory
  SOURCES directory.cc entry.cc leader.cc leaders.cc lease.cc links.cc nodes.cc placement.cc
    rebalancer.cc sections.cc serving_set.cc state.cc
  DEPS tern_base tern_raft)
