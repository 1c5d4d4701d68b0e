add_library(tls_testing STATIC certificates.cc tls_client.cc ../sockets.cc)
target_link_libraries(tls_testing PUBLIC tern_options tern_tls GTest::gtest)

tern_test(tls
  LIBS tls_testing tern_net_dial
  SOURCES
    certificate_test.cc
    client_certificate_test.cc
    context_set_test.cc
    dial_tls_test.cc
    dialer_test.cc
    file_watch_test.cc
    psk_keys_test.cc
    psk_test.cc
    rotation_test.cc
    server_name_test.cc
    session_tickets_test.cc
    tls_connection_test.cc
    tls_pipe_test.cc
    wrong_credential_test.cc
  LABELS tsan)
