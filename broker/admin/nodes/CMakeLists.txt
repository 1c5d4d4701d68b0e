tern_library(tern_admin_nodes
  SOURCES cluster.cc forwarding.cc
  DEPS tern_base tern_admin_api tern_question tern_store_protocol
  LIBS tern_proto)
