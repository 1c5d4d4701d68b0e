add_library(session_rig STATIC rig.cc)
target_link_libraries(session_rig PUBLIC tern_options tern_store_loop instant_hosting GTest::gtest)

tern_test(session
  LIBS session_rig
  SOURCES
    ../routing/random_topics.cc
    access_matrix_test.cc
    access_test.cc
    bridge_client_test.cc
    client_history_test.cc
    client_parts_test.cc
    route_template_test.cc
    connection_end_test.cc publish_window_test.cc
    delivery_test.cc
    group_commit_test.cc
    handoff_batch_test.cc
    handoff_limit_test.cc
    inflight_test.cc
    limit_log_test.cc
    limits_test.cc
    message_tap_test.cc
    packet_id_test.cc
    packet_order_test.cc
    pause_test.cc
    publish_refusal_test.cc
    qos2_repeat_test.cc
    rate_test.cc
    replay_order_test.cc
    retained_floor_test.cc
    send_window_test.cc
    shard_loops_test.cc
    shared_group_test.cc
    shared_rights_test.cc
    small_client_test.cc
    stream_queue_test.cc
    stream_reader_test.cc
    stream_retention_test.cc
    stream_time_test.cc
    tenant_test.cc
    trace_test.cc
    will_test.cc
    hook_access_test.cc
    hook_events_test.cc
    hook_intercept_test.cc
    hook_random_test.cc
    hook_service_test.cc)
