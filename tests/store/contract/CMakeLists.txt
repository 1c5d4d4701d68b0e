add_library(replica_rig STATIC store_rig.cc ../../routing/random_topics.cc)
target_link_libraries(replica_rig PUBLIC tern_options model_store GTest::gtest)

tern_test(store_model
  LIBS replica_rig
  SOURCES
    delivery_queue_model_test.cc
    delivery_queue_test.cc
    model_under_test.cc
    shared_group_test.cc
    will_matrix_test.cc)
