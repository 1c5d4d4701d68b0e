tern_test(admission
  LIBS tern_admission
  SOURCES
    admin_tokens_test.cc
    ban_list_test.cc
    batch_scheduling_test.cc
    code_pages_test.cc
    disk_watch_test.cc
    entrance_test.cc
    flapping_test.cc
    guard_test.cc
    memory_watch_test.cc
    node_state_test.cc
    process_limits_test.cc
    token_bucket_test.cc)

if(TARGET PkgConfig::JEMALLOC)
  tern_test(allocator LIBS tern_admission SOURCES allocator_test.cc)
endif()
