tern_test(quotas
  LIBS session_rig
  SOURCES
    ../store/state/any_entry.cc
    ../store/state/likely_entry.cc
    ../store/state/table_rig.cc
    client_quotas_test.cc
    fair_backlog_test.cc
    ledger_test.cc
    qos0_turns_test.cc
    shares_test.cc
    tenant_counts_test.cc)
