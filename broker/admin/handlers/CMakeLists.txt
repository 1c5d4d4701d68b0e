tern_library(tern_admin_handlers
  SOURCES
    bridge_calls.cc
    bridge_merge.cc
    client_shedding.cc
    config_calls.cc
    dynamic_security.cc
    hook_calls.cc
    node_reporter.cc
    overview_sampling.cc
    overview_service.cc
    problem_service.cc
    quorum_calls.cc
    quorum_watch.cc
    rebalance_planner.cc
    rebalance_service.cc
    session_problems.cc
    shard_calls.cc
    split_calls.cc
    split_check.cc
    status_calls.cc
    store_watch.cc
    topic_metrics.cc
    topic_metrics_calls.cc
    waiting_bridges.cc
  DEPS tern_base tern_accounts tern_admin tern_admin_accounts tern_admin_api tern_admin_calls tern_admin_nodes
       tern_admin_overview tern_admission tern_bridge tern_config tern_hook tern_membership tern_net tern_peer
       tern_session tern_store_loop tern_admin_streams tern_admin_sinks tern_sink
  LIBS absl::strings tern_proto)
