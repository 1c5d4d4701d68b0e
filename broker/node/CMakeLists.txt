tern_library(tern_node
  SOURCES
    admin_port.cc
    admission_of.cc
    bridge_calls.cc
    bridge_metrics.cc
    certificate_files.cc
    client_drain.cc
    cluster_metrics.cc
    cluster_node.cc
    cluster_settings.cc
    config_calls.cc
    configuration.cc
    configured_files.cc
    damaged_data.cc
    dynamic_security.cc
    file_budget.cc
    force_new_cluster.cc
    hook_calls.cc
    hook_metrics.cc
    hook_setup.cc
    host_check.cc
    listeners.cc
    node.cc
    node_access.cc
    node_metrics.cc
    node_reporter.cc
    overview_sampling.cc
    overview_service.cc
    quorum_calls.cc
    quorum_watch.cc
    serve.cc
    service_notifier.cc
    shard_calls.cc
    start_failure.cc
    status_calls.cc
    storage.cc
    storage_metrics.cc
    node_sys_topics.cc
    sys_publisher.cc
    tls_of.cc
  DEPS tern_base tern_admission tern_disk tern_home tern_group tern_config tern_net tern_tls tern_net_websocket
       tern_routing tern_auth tern_session tern_replica tern_office tern_peer tern_life tern_bootstrap tern_journal
       tern_admin tern_admin_accounts tern_admin_api tern_admin_calls tern_admin_nodes tern_question
       tern_admin_overview tern_admin_search tern_accounts
       tern_bridge tern_net_dial tern_hook tern_hook_grpc tern_hook_vernemq tern_recovery tern_upgrade)

add_executable(ternmq main.cc)
target_link_libraries(ternmq PRIVATE tern_node tern_options)
