find_package(OpenSSL REQUIRED)

tern_library(tern_hook
  SOURCES
    cache_key.cc
    hooks.cc
    link.cc
    login_provider.cc
    publish_queue.cc
    service.cc
    subscribe_check.cc
    unsubscribe_check.cc
    validation.cc
  DEPS tern_base tern_auth tern_config tern_mqtt tern_net
  LIBS OpenSSL::Crypto)
