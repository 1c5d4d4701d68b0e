find_package(OpenSSL REQUIRED)

tern_library(tern_tls
  SOURCES
    certificate.cc
    connector.cc
    context_set.cc
    file_watch.cc
    handshake_result.cc
    node_certificate.cc
    pem.cc
    psk_keys.cc
    session_tickets.cc
    tls_layer.cc
    tls_pipe.cc
    validity.cc
  DEPS tern_base tern_net
  LIBS OpenSSL::SSL OpenSSL::Crypto)
