tern_library(tern_body
  SOURCES body_pool.cc body_receiver.cc body_sender.cc body_table.cc
  DEPS tern_store_protocol tern_stream tern_wire)
