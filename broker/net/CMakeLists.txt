tern_library(tern_net
  SOURCES
    acceptor.cc
    address.cc
    causes.cc
    chunk_pool.cc
    connection.cc
    connection_input.cc
    finish.cc
    handshaker.cc
    inbox.cc
    listener.cc
    listener_state.cc
    loop.cc
    network.cc
    output.cc
    partial_input.cc
    peer_deadlines.cc
    placement.cc
    poller.cc
    proxy_header.cc
    proxy_pipe.cc
    reactor.cc
    reception.cc
    tcp_pipe.cc
    timer_wheel.cc
    transport_facts.cc
    unix_socket_file.cc
  DEPS tern_base tern_mqtt
  LIBS Threads::Threads)

add_subdirectory(tls)
# The simulator links its own in the place of this, so it is an object of its own.
set_source_files_properties(poller.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
