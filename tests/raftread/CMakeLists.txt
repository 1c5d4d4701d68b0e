tern_test(raftread LIBS tern_raftread SOURCES raftread_test.cc)
if(TERN_SHORT_SUITES)
  return()
endif()

set(scenario ${PROJECT_SOURCE_DIR}/tests/raft/scenarios/elections.txt)
add_test(NAME raftread.program.trace COMMAND raftread trace --only 1 --without store ${scenario})
set_tests_properties(raftread.program.trace PROPERTIES LABELS unit TIMEOUT 60
  PASS_REGULAR_EXPRESSION "r1: follower term 1 leader 0 ")
add_test(NAME raftread.program.usage COMMAND raftread --no-such-option)
set_tests_properties(raftread.program.usage PROPERTIES LABELS unit TIMEOUT 60
  PASS_REGULAR_EXPRESSION "usage: raftread log")
add_dependencies(unit_tests raftread)
