find_package(CURL REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
find_library(ARGON2_LIBRARY argon2 REQUIRED)

tern_library(tern_auth
  SOURCES
    access_decision.cc
    access_rule.cc
    access_set.cc
    account_provider.cc
    accounts.cc
    acl_file.cc
    authority.cc
    base64.cc
    dynsec_file.cc
    dynsec_rules.cc
    exchange.cc
    file_providers.cc
    gate.cc
    http_answer.cc
    http_poster.cc
    http_provider.cc
    json_tree.cc
    jwt.cc
    jwt_key_file.cc
    jwt_keys.cc
    jwt_provider.cc
    password_file.cc
    password_text.cc
    read_rules.cc
    scram.cc
    shared_groups.cc
    tenant_access.cc
    worker_pool.cc
  DEPS tern_base tern_config tern_mqtt tern_net
  LIBS ${ARGON2_LIBRARY} CURL::libcurl nlohmann_json::nlohmann_json OpenSSL::Crypto Threads::Threads)
