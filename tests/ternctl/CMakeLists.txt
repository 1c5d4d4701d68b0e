if(TARGET ternmq AND TARGET ternctl)
  foreach(test admin_jwt backup bridge cluster confinement explain explain_generated mosquitto_import proxy rebalance scram session_skip sinks sink_backup stream_backup streams tenant_operator tenant_streams ternctl topic_metrics)
    string(REPLACE ternctl program name ${test})
    tern_python_test(ternctl.${name} ${test}_test.py
      TIMEOUT 240 LABELS integration ENVIRONMENT TERNCTL=$<TARGET_FILE:ternctl>)
  endforeach()
endif()

tern_test(mosquitto_db LIBS ternctl_mosquitto SOURCES mosquitto_db_test.cc)
