# The suites that need a build of their own appear as tests of the release build. Each takes all
# processors, so that nothing that measures time runs beside it. They come last (COST), because
# tools/test builds them while the other tests run.
if(NOT TERN_SUITES)
  return()
endif()
foreach(suite asan tsan fuzz)
  add_test(NAME suite.${suite} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${suite})
  set_tests_properties(suite.${suite} PROPERTIES
    LABELS "slow;${suite}" TIMEOUT 3600 COST -2 RUN_SERIAL ON)
endforeach()
