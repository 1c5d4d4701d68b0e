tern_test(net
  LIBS tern_net
  SOURCES
    acceptor_test.cc
    address_test.cc
    closing_test.cc
    flow_control_test.cc
    guest_turn_test.cc
    handshaker_test.cc
    handshaker_turn_test.cc
    inbox_test.cc
    input_test.cc
    licence_test.cc
    loop_test.cc
    network_test.cc
    output_test.cc
    partial_input_test.cc
    peer_deadlines_test.cc
    proxy_header_test.cc
    reactor_test.cc
    sockets.cc
    timer_wheel_test.cc
    transport_facts_test.cc
    unix_socket_test.cc
  LABELS tsan)

add_subdirectory(tls)
