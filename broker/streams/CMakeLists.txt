tern_library(tern_streams
  SOURCES calls.cc catalog.cc reader_position.cc record.cc subscription.cc
  DEPS tern_base tern_mqtt tern_tenancy
  LIBS absl::time)
