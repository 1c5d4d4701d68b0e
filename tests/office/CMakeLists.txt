add_library(proxied_store STATIC proxied_store.cc)
target_link_libraries(proxied_store PUBLIC replica_rig instant_hosting tern_office)

# The store's tests again, as clients of another node have it; and what only they can see.
tern_test(office
  LIBS proxied_store peer_testing
  SOURCES
    ../replica/shared_group_test.cc
    ../replica/will_matrix_test.cc
    bodies_test.cc
    failover_test.cc
    floor_reader_test.cc
    large_office_test.cc
    neighbours_test.cc
    office_under_test.cc
    request_codec_test.cc
    request_gate_test.cc
    route_table_test.cc
    serial_events_test.cc
    spread_retained_test.cc
    store_proxy_test.cc)
