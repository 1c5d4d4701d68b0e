tern_library(tern_admin_explain
  SOURCES
    client_inspection.cc
    explain_calls.cc
    match_result.cc
    near_miss.cc
    refusal.cc
    stream_match.cc
    summary.cc
    topic_match.cc
  DEPS tern_base tern_auth tern_config tern_mqtt tern_net tern_session tern_shard tern_leader tern_store_loop
       tern_admin_api tern_admin_calls tern_admin_nodes tern_admin_streams tern_streams tern_tenancy
       tern_admin_sinks tern_sink tern_retained
  LIBS tern_proto)
