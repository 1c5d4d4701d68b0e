tern_test(accounts
  LIBS tern_accounts ternctl_account_import session_rig
  SOURCES
    change_test.cc
    import_test.cc
    revocation_test.cc
    tenant_test.cc)

if(TARGET ternmq AND TARGET ternctl)
  tern_python_test(accounts.dynamic_security dynamic_security_test.py TIMEOUT 240 LABELS integration ENVIRONMENT TERNCTL=$<TARGET_FILE:ternctl>)
  tern_python_test(accounts.ownership ownership_test.py TIMEOUT 240 LABELS integration ENVIRONMENT TERNCTL=$<TARGET_FILE:ternctl>)
  tern_python_test(accounts.tenants tenants_test.py TIMEOUT 240 LABELS integration ENVIRONMENT TERNCTL=$<TARGET_FILE:ternctl>)
  tern_python_test(accounts.users users_test.py TIMEOUT 240 LABELS integration ENVIRONMENT TERNCTL=$<TARGET_FILE:ternctl>)
endif()
