add_library(peer_testing STATIC simulated_net.cc)
target_link_libraries(peer_testing PUBLIC tern_options tern_peer)

tern_test(peer
  LIBS peer_testing tls_testing
  SOURCES channel_contract_test.cc doorkeeper_test.cc grpc_channel_test.cc lane_queue_test.cc
          batch_test.cc channel_splitter_test.cc handshake_pacer_test.cc socket_cork_test.cc
  LABELS tsan)
