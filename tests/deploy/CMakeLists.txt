# deploy/: rules, dashboards, unit and image. What needs programs that are not there says so and is skipped.
add_test(NAME deploy.alerts
  COMMAND ${TERN_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/alerts_test.py ${PROJECT_SOURCE_DIR})
set_tests_properties(deploy.alerts PROPERTIES
  LABELS deploy TIMEOUT 300 SKIP_REGULAR_EXPRESSION "\\[  SKIPPED \\]")

if(TARGET ternmq AND TARGET ternctl)
  function(tern_deploy_test name)
    tern_python_test(deploy.${name} ${name}_test.py ${ARGN} LABELS deploy ENVIRONMENT TERNCTL=$<TARGET_FILE:ternctl>)
  endfunction()
  tern_deploy_test(chart_rules TIMEOUT 120)
  tern_deploy_test(chart_scaling TIMEOUT 600 LABELS long)
  tern_deploy_test(chart_values TIMEOUT 300)
  tern_deploy_test(configure TIMEOUT 300)
  tern_deploy_test(commands TIMEOUT 240 PROPERTIES SKIP_REGULAR_EXPRESSION "skipped=")
  tern_deploy_test(docs TIMEOUT 60)
  tern_deploy_test(files TIMEOUT 300)
  tern_deploy_test(helm TIMEOUT 600)
  # Builds everything anew, inside a container.
  tern_deploy_test(image TIMEOUT 1800 LABELS slow)
  # A whole Kubernetes, which it starts and ends.
  tern_deploy_test(kubernetes TIMEOUT 2400 LABELS slow long
    PROPERTIES RESOURCE_LOCK kubernetes SKIP_REGULAR_EXPRESSION "\\[  SKIPPED \\]")
  tern_deploy_test(lifecycle TIMEOUT 400)
  tern_deploy_test(monitoring TIMEOUT 300)
  tern_deploy_test(notify TIMEOUT 120)
  tern_deploy_test(package TIMEOUT 400)
  tern_deploy_test(recipes TIMEOUT 240)
  tern_deploy_test(system_cas TIMEOUT 120)
endif()
