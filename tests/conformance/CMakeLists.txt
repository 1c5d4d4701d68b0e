# Conformance: the normative statements of MQTT 3.1.1 and 5.0, shown on a running broker.
set(TERN_CONFORMANCE_FILES
  auth_test
  connect_test
  data_test
  disconnect_test
  flow_test
  keepalive_test
  malformed_test
  mqtt31_test
  order_test
  properties_test
  publish_test
  retained_test
  session_test
  shared_test
  states_test
  subscribe_test
  topics_test
  websocket_test
  will_test
)

# The committed table of statements and tests is what the tests themselves say.
add_test(NAME conformance.table COMMAND ${PROJECT_SOURCE_DIR}/tools/conformance-table --check)
set_tests_properties(conformance.table PROPERTIES LABELS conformance)

if(TARGET ternmq)
  foreach(file IN LISTS TERN_CONFORMANCE_FILES)
    add_test(NAME conformance.${file} COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${file}.py)
    set_tests_properties(conformance.${file} PROPERTIES LABELS conformance TIMEOUT 120
      ENVIRONMENT TERNMQ=$<TARGET_FILE:ternmq>)
  endforeach()
  add_test(NAME conformance.tenants COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/in_tenants.py acme acme2)
  set_tests_properties(conformance.tenants PROPERTIES LABELS conformance TIMEOUT 600
    ENVIRONMENT TERNMQ=$<TARGET_FILE:ternmq>)
  # What crosses store workers when a single node has several.
  foreach(file order_test retained_test shared_test will_test)
    add_test(NAME conformance.workers.${file} COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${file}.py)
    set_tests_properties(conformance.workers.${file} PROPERTIES LABELS conformance TIMEOUT 120
      ENVIRONMENT "TERNMQ=$<TARGET_FILE:ternmq>;TERNMQ_TEST_WORKERS=3")
  endforeach()
endif()
