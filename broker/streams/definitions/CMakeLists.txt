tern_library(tern_stream_definitions
  SOURCES editor.cc encoding.cc spec.cc validation.cc
  DEPS tern_base tern_mqtt tern_streams)
