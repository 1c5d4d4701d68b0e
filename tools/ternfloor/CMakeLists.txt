add_executable(ternfloor clients.cc main.cc peers.cc replicated_log.cc)
target_link_libraries(ternfloor PRIVATE tern_options tern_peer)

find_package(OpenSSL REQUIRED)
add_executable(ternfloor-tls tls_main.cc)
target_link_libraries(ternfloor-tls PRIVATE tern_options OpenSSL::SSL OpenSSL::Crypto)
