tern_test(definitions LIBS tern_config tern_stream_definitions
  SOURCES config_test.cc editor_test.cc)

if(TARGET ternmq)
  tern_python_test(definitions.nodes nodes_test.py TIMEOUT 240 LABELS integration)
endif()
