# wslay is an independent implementation that the tests talk to.
tern_test(websocket
  LIBS tern_net_websocket wslay
  SOURCES
    ../sockets.cc
    client_pipe_test.cc
    forwarded_for_test.cc
    frame_decoder_test.cc
    http_head_test.cc
    other_implementation_test.cc
    upgrade_test.cc
    websocket_pipe_test.cc)
