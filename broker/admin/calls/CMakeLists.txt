find_package(OpenSSL REQUIRED)

tern_library(tern_admin_calls
  SOURCES
    bridge_import.cc
    bridge_queues.cc
    bridge_skip.cc
    client_calls.cc
    cluster_calls.cc
    cluster_drain.cc
    export_calls.cc
    feed_calls.cc
    feeds.cc
    import_calls.cc
    node_calls.cc
    page.cc
    publish_calls.cc
    queue_calls.cc
    queue_reader.cc
    quota_state.cc
    record_pages.cc
    retained_calls.cc
    session_calls.cc
    shard_range.cc
    store_client.cc
    stored_message.cc
    subscription_calls.cc
    subscription_query.cc
    trace_calls.cc
    traces.cc
    will_calls.cc
  DEPS tern_base tern_table tern_admin_api tern_admin_nodes tern_admission tern_auth tern_config tern_mqtt tern_net tern_routing
       tern_session tern_shard tern_leader tern_store_loop
       tern_life tern_directory
       tern_stream_definitions tern_tenancy
  LIBS OpenSSL::Crypto)
