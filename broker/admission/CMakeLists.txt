find_package(OpenSSL REQUIRED)

tern_library(tern_admission
  SOURCES
    admin_tokens.cc
    ban_list.cc
    disk_watch.cc
    entrance.cc
    flapping.cc
    guard.cc
    memory_plan.cc
    memory_watch.cc
    process_limits.cc
  DEPS tern_base tern_net
  LIBS OpenSSL::Crypto)
