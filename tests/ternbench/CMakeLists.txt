# These test the benchmark tools and not the broker, so only tools/test --full runs them.
tern_test(ternbench LIBS ternbench_lib
  SOURCES arguments_test.cc histogram_test.cc packet_ids_test.cc payload_test.cc
          sequence_check_test.cc websocket_test.cc wire_test.cc
  LABELS long)

# Real runs: against mosquitto where it is installed, and against brokers with planted faults.
foreach(subject scenarios faults compare reconnect workers)
  tern_python_test(ternbench.${subject} ${subject}_test.py
    TIMEOUT 240 LABELS integration long ENVIRONMENT TERNBENCH=$<TARGET_FILE:ternbench> PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
