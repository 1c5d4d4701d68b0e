# The real broker against gRPC hook services.
if(TARGET ternmq AND TARGET ternctl)
  tern_python_test(hook.grpc grpc_test.py TIMEOUT 300 LABELS integration ENVIRONMENT TERNCTL=$<TARGET_FILE:ternctl>)
  tern_python_test(hook.tenant_sources tenant_sources_test.py TIMEOUT 300 LABELS integration)
  tern_python_test(hook.examples examples_test.py TIMEOUT 400 LABELS integration
    ENVIRONMENT TERNCTL=$<TARGET_FILE:ternctl> "TERNMQ_CLIENT_MODULES=${PROJECT_BINARY_DIR}/client-modules")
endif()
