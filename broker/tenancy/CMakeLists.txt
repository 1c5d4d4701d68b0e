tern_library(tern_tenancy
  SOURCES names.cc
  DEPS tern_base tern_mqtt)
