tern_test(sink LIBS tern_sink session_rig SOURCES format_test.cc influxdb_lines_test.cc restore_test.cc template_test.cc writer_test.cc)

if(TARGET ternmq)
  tern_python_test(sink.postgresql postgresql_test.py TIMEOUT 300 LABELS integration)
  foreach(target http influxdb kafka recipes)
    tern_python_test(sink.${target} ${target}_test.py TIMEOUT 240 LABELS integration)
  endforeach()
  tern_python_test(sink.node_red node_red_test.py TIMEOUT 400 LABELS long
    ENVIRONMENT TERNMQ_CLIENT_MODULES=${PROJECT_BINARY_DIR}/client-modules)
endif()
