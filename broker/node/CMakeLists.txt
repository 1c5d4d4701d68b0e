tern_library(tern_node
  SOURCES
    admin_port.cc
    admission_of.cc
    catch_up_watch.cc
    certificate_files.cc
    client_drain.cc
    cluster_node.cc
    cluster_settings.cc
    configuration.cc
    configured_files.cc
    damaged_data.cc
    directory_node_list.cc
    expiry_watch.cc
    file_budget.cc
    force_new_cluster.cc
    hook_setup.cc
    host_check.cc
    listeners.cc
    node.cc
    node_access.cc
    node_reload.cc
    peers.cc
    readiness.cc
    serve.cc
    service_notifier.cc
    start_failure.cc
    storage.cc
    tls_of.cc
    watched_files.cc
  DEPS tern_base tern_admission tern_disk tern_home tern_group tern_config tern_net tern_tls tern_net_websocket
       tern_routing tern_auth tern_session tern_store_loop tern_peer tern_life tern_bootstrap tern_journal
       tern_admin tern_admin_accounts tern_admin_api tern_admin_calls tern_admin_nodes tern_question
       tern_admin_handlers tern_admin_search tern_admin_explain tern_admin_streams tern_admin_sinks tern_admin_tenants tern_accounts tern_metrics
       tern_bridge tern_net_dial tern_hook tern_hook_grpc tern_hook_vernemq tern_reconcile tern_recovery tern_sink tern_upgrade)

# An object library, because the linker would not take from an archive what only shared libraries call.
add_library(tern_monotonic_waits OBJECT monotonic_waits.cc)
target_link_libraries(tern_monotonic_waits PRIVATE tern_options ${CMAKE_DL_LIBS})

add_executable(ternmq main.cc)
target_link_libraries(ternmq PRIVATE tern_monotonic_waits tern_node tern_options)
