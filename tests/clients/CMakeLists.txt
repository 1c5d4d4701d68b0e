# Client libraries that others wrote, each against the real program.
function(tern_client_test name)
  tern_python_test(clients.${name} ${name}_test.py TIMEOUT 300 LABELS integration ${ARGN})
endfunction()

if(TARGET ternmq)
  # The test skips its cases with this program, and says so, where libpaho-mqtt-dev is missing.
  find_library(PAHO_C paho-mqtt3c)
  if(PAHO_C)
    add_executable(paho_c_session paho_c_session.c)
    target_link_libraries(paho_c_session PRIVATE ${PAHO_C})
    set(paho_c_environment "TERNMQ_PAHO_C_SESSION=$<TARGET_FILE:paho_c_session>")
  endif()

  tern_client_test(browser ENVIRONMENT "TERNMQ_CLIENT_MODULES=${PROJECT_BINARY_DIR}/client-modules")
  tern_client_test(console TIMEOUT 600 ENVIRONMENT "TERNMQ_CLIENT_MODULES=${PROJECT_BINARY_DIR}/client-modules")
  tern_client_test(console_login ENVIRONMENT "TERNMQ_CLIENT_MODULES=${PROJECT_BINARY_DIR}/client-modules")
  tern_client_test(defaults ENVIRONMENT "TERNMQ_CLIENT_MODULES=${PROJECT_BINARY_DIR}/client-modules")
  tern_client_test(failover ENVIRONMENT "TERNMQ_CLIENT_MODULES=${PROJECT_BINARY_DIR}/client-modules")
  tern_client_test(mosquitto_clients)
  tern_client_test(mqttjs ENVIRONMENT "TERNMQ_CLIENT_MODULES=${PROJECT_BINARY_DIR}/client-modules")
  tern_client_test(paho_c ENVIRONMENT "${paho_c_environment}")
  tern_client_test(paho_python)
endif()
