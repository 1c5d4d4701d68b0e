find_package(OpenSSL REQUIRED)

tern_library(tern_admission
  SOURCES
    admin_tokens.cc
    allocator.cc
    ban_list.cc
    batch_scheduling.cc
    code_pages.cc
    disk_plan.cc
    disk_watch.cc
    entrance.cc
    flapping.cc
    guard.cc
    memory_plan.cc
    memory_watch.cc
    node_state.cc
    process_limits.cc
  DEPS tern_base tern_net tern_tenancy
  LIBS OpenSSL::Crypto)

# Sanitizers and fuzzers bring their own allocator.
if(NOT TERN_SANITIZE AND NOT TERN_FUZZ)
  find_package(PkgConfig REQUIRED)
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET GLOBAL jemalloc)
  target_link_libraries(tern_admission PRIVATE PkgConfig::JEMALLOC)
  target_compile_definitions(tern_admission PRIVATE TERN_JEMALLOC)
endif()
