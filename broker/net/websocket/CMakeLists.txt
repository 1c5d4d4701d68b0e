find_package(OpenSSL REQUIRED)

tern_library(tern_net_websocket
  SOURCES
    client_pipe.cc
    client_upgrade.cc
    forwarded_for.cc
    frame_decoder.cc
    http_head.cc
    upgrade.cc
    websocket_pipe.cc
  DEPS tern_net
  LIBS OpenSSL::Crypto)
