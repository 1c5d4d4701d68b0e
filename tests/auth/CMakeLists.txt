tern_test(auth
  LIBS tern_auth
  LABELS tsan
  SOURCES
    access_decision_test.cc
    acl_file_test.cc
    base64_test.cc
    gate_test.cc
    http_test.cc
    jwt_test.cc
    password_file_test.cc
    read_rules_test.cc
    scram_test.cc
    worker_pool_test.cc)
