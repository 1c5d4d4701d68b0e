tern_library(tern_metrics
  SOURCES
    bridge_metrics.cc
    cluster_metrics.cc
    hook_metrics.cc
    node_metrics.cc
    node_sys_topics.cc
    storage_metrics.cc
    stream_metrics.cc
    sys_publisher.cc
  DEPS tern_admin tern_admin_calls tern_admin_handlers tern_admin_streams tern_admission tern_auth tern_bridge tern_config tern_disk
       tern_home tern_hook tern_membership tern_net tern_peer tern_routing tern_session tern_store_loop tern_tls
       tern_admin_sinks tern_sink)
