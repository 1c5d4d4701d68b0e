# TernMQ beside Mosquitto, with fixed seeds. tools/soak runs new ones.
add_test(NAME differential.judge COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/judge_test.py)
set_tests_properties(differential.judge PROPERTIES LABELS "unit" TIMEOUT 60)

function(tern_differential_test name)
  add_test(NAME differential.${name}
    COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/differential.py --no-shrink ${ARGN})
  set_tests_properties(differential.${name} PROPERTIES
    ENVIRONMENT "TERNMQ=$<TARGET_FILE:ternmq>" LABELS "integration" TIMEOUT 300
    SKIP_RETURN_CODE 77)
endfunction()

if(TARGET ternmq)
  file(GLOB scripts CONFIGURE_DEPENDS scripts/*.json)
  tern_differential_test(scripts --replay ${scripts})
  tern_differential_test(seeds --seeds 1 30)
  tern_differential_test(cluster --nodes 3 --seeds 2 3)
endif()
