tern_test(bridge
  LIBS tern_bridge
  SOURCES
    definition_hash_test.cc
    poison_detector_test.cc
    redial_test.cc
    remote_values_test.cc
    session_plan_test.cc
    topic_map_test.cc)
