add_library(proxied_store STATIC proxied_store.cc)
target_link_libraries(proxied_store PUBLIC replica_rig tern_store)

# The store's contract again, as clients of another node have it; and what only they can see.
tern_test(forward
  LIBS proxied_store
  SOURCES
    ../contract/shared_group_test.cc
    ../contract/will_matrix_test.cc
    failover_test.cc
    large_failover_test.cc
    proxy_under_test.cc
    request_codec_test.cc
    shard_proxy_test.cc)
