add_library(raft_testing STATIC memory_log.cc harness.cc scenario.cc scenario_file.cc)
target_link_libraries(raft_testing PUBLIC tern_options tern_raft)

tern_test(raft LIBS raft_testing
  SOURCES change_crash_test.cc damage_test.cc hostile_test.cc limits_test.cc log_test.cc membership_test.cc
          memory_log_test.cc misuse_test.cc paper_election_test.cc paper_membership_test.cc
          paper_replication_test.cc paper_snapshot_read_transfer_test.cc parts_test.cc progress_test.cc quiet_test.cc
          quorum_test.cc refusals_test.cc scenario_file_test.cc spare_follower_test.cc)

if(TERN_SHORT_SUITES)
  return()
endif()

# Each scenario file is a test. `raft_scenarios --rewrite FILE` writes the trace that happens.
add_executable(raft_scenarios scenario_main.cc)
target_link_libraries(raft_scenarios PRIVATE raft_testing)
add_dependencies(unit_tests raft_scenarios)
file(GLOB scenarios CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/scenarios/*.txt)
foreach(scenario ${scenarios})
  cmake_path(GET scenario STEM name)
  add_test(NAME raft.scenario.${name} COMMAND raft_scenarios ${scenario})
  set_tests_properties(raft.scenario.${name} PROPERTIES LABELS unit TIMEOUT 60)
endforeach()
