add_library(fake_calls STATIC fake_calls.cc)
target_link_libraries(fake_calls PUBLIC tern_options tern_admin_api)

tern_test(admin
  LIBS tern_admin tern_admin_calls tern_admin_explain tern_admin_handlers tern_admin_nodes tern_admin_overview tern_admin_search fake_calls
  SOURCES
    api_test.cc
    audit_text_test.cc
    bridge_merge_test.cc
    call_queue_test.cc
    split_check_test.cc
    cluster_test.cc
    drain_test.cc
    escape_test.cc
    explain_test.cc
    forwarding_test.cc
    jwt_authenticator_test.cc
    local_request_test.cc
    loop_time_test.cc
    metrics_test.cc
    openapi_test.cc
    overview_test.cc
    problems_test.cc
    rebalance_planner_test.cc
    request_parser_test.cc
    search_test.cc
    server_test.cc
    stream_problems_test.cc
    subscription_query_test.cc
    sys_topics_test.cc
    tenant_scope_test.cc
    topic_metrics_test.cc
  LABELS tsan)

if(TARGET ternmq)
  add_test(NAME admin.docs
    COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/docs_test.py ${PROJECT_SOURCE_DIR} $<TARGET_FILE:ternmq>)
  set_tests_properties(admin.docs PROPERTIES
    LABELS source TIMEOUT 60)
endif()
