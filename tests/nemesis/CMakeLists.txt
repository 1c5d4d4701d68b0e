# Faults against the real program. nemesis.py is run by hand for as long as one likes; what ctest runs is short.
add_test(NAME nemesis.checker COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/checker_test.py)
add_test(NAME nemesis.bridge_checker COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/checks_bridge_test.py)
add_test(NAME nemesis.stream_checker COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/checks_streams_test.py)
add_test(NAME nemesis.tenant_checker COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/checks_tenants_test.py)
add_test(NAME nemesis.service_checker COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/checks_service_test.py)
set_tests_properties(nemesis.checker nemesis.bridge_checker nemesis.stream_checker nemesis.tenant_checker
  nemesis.service_checker PROPERTIES LABELS "unit" TIMEOUT 60)

# Preloaded into the broker, it is the disk beneath it. Not below a sanitizer, which wants to be first.
add_library(faulty_disk SHARED disk/faulty_disk.cc)
target_link_libraries(faulty_disk PRIVATE tern_options ${CMAKE_DL_LIBS})
add_library(jumping_clock SHARED clock/jumping_clock.cc)
target_link_libraries(jumping_clock PRIVATE tern_options ${CMAKE_DL_LIBS})
if(NOT TERN_SANITIZE)
  add_test(NAME nemesis.power_loss COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/power_loss_test.py)
  set_tests_properties(nemesis.power_loss PROPERTIES
    ENVIRONMENT "TERN_FAULTY_DISK=$<TARGET_FILE:faulty_disk>" LABELS "unit" TIMEOUT 120)
endif()

function(tern_nemesis_test name)
  add_test(NAME nemesis.${name} COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/nemesis.py ${ARGN})
  set_tests_properties(nemesis.${name} PROPERTIES
    ENVIRONMENT "TERNMQ=$<TARGET_FILE:ternmq>;TERN_FAULTY_DISK=$<TARGET_FILE:faulty_disk>"
    LABELS "integration" TIMEOUT 300)
endfunction()

if(TARGET ternmq)
  tern_nemesis_test(undisturbed --kills 0 --seconds 5 --seed 1)
  tern_nemesis_test(hook --hook --load 0.3 --pace 3 --kills 100 --seconds 10 --seed 1)
  add_test(NAME nemesis.bridge COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/bridge_nemesis.py --kills 6 --seed 1)
  add_test(NAME nemesis.streams COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/stream_nemesis.py --kills 3 --seed 1)
  add_test(NAME nemesis.sinks COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/sink_nemesis.py --faults 5 --seed 1)
  add_test(NAME nemesis.tenants COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/tenant_nemesis.py --faults 3 --seed 1)
  set_tests_properties(nemesis.bridge nemesis.streams nemesis.sinks nemesis.tenants PROPERTIES
    ENVIRONMENT "TERNMQ=$<TARGET_FILE:ternmq>" LABELS "integration" TIMEOUT 300)
  tern_nemesis_test(cluster --cluster 3 --load 0.3 --fault kill,leader,pause,join,leave --kills 15 --seconds 40 --seed 1)
  # A minute where there is a free core.
  set_tests_properties(nemesis.cluster PROPERTIES TIMEOUT 900)
  tern_nemesis_test(large_messages --cluster 3 --load 0.05 --rest 0.05 --large 1000000 --fan-out 8
    --fault kill,leader --kills 3 --seconds 25 --seed 1)
  set_tests_properties(nemesis.large_messages PROPERTIES LABELS "integration;long")
  if(NOT TERN_SANITIZE)
    tern_nemesis_test(split --cluster 3 --load 0.2 --set cluster.shards=4 --upgrade-from $<TARGET_FILE:ternmq> --splits 1 --seed 1)
    set(one_round --cluster 3 --set cluster.shards=4 --kills 1 --hold 8)
    tern_nemesis_test(lasting_cut --lasting cut --at leader ${one_round} --seed 1)
    tern_nemesis_test(lasting_large_packets --lasting large-packets --at follower ${one_round} --seed 1)
    set_tests_properties(nemesis.lasting_cut nemesis.lasting_large_packets PROPERTIES
      SKIP_REGULAR_EXPRESSION "\\[  SKIPPED \\]")
    set_tests_properties(nemesis.lasting_large_packets PROPERTIES LABELS "integration;long")
    tern_nemesis_test(every_fault --cluster 3 --haproxy --load 0.2 --rest 0.05 --set cluster.shards=4
      --fault everything --kills 100000 --seconds 100 --seed 1)
    set_tests_properties(nemesis.every_fault PROPERTIES LABELS "integration;slow;long" TIMEOUT 1200)
    foreach(name wrong_clock nodes unreachable_node slow_disk stuck)
      tern_python_test(nemesis.${name} ${name}_test.py TIMEOUT 300 LABELS integration
        ENVIRONMENT TERN_FAULTY_DISK=$<TARGET_FILE:faulty_disk> TERN_JUMPING_CLOCK=$<TARGET_FILE:jumping_clock>)
    endforeach()
  endif()
endif()
