add_executable(ternfloor clients.cc main.cc peers.cc replicated_log.cc)
target_link_libraries(ternfloor PRIVATE tern_options tern_peer)
