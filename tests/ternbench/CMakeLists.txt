tern_test(ternbench LIBS ternbench_lib
  SOURCES arguments_test.cc histogram_test.cc packet_ids_test.cc payload_test.cc
          sequence_check_test.cc websocket_test.cc wire_test.cc)

# Real runs: against mosquitto where it is installed, and against brokers with planted faults.
foreach(subject scenarios faults compare reconnect)
  add_test(NAME ternbench.${subject}
    COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${subject}_test.py)
  set_tests_properties(ternbench.${subject} PROPERTIES
    ENVIRONMENT "TERNBENCH=$<TARGET_FILE:ternbench>;TERNMQ=$<TARGET_FILE:ternmq>;PYTHONDONTWRITEBYTECODE=1"
    LABELS integration TIMEOUT 240 SKIP_RETURN_CODE 77)
endforeach()
