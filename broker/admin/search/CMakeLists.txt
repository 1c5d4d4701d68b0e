tern_library(tern_admin_search
  SOURCES
    coordinator.cc
    node_scan.cc
    query.cc
    top_rows.cc
  DEPS tern_base tern_tenancy tern_net tern_session tern_shard tern_leader tern_store_loop tern_admin_api tern_admin_calls
       tern_admin_nodes
  LIBS tern_proto)
