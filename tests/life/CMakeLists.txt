tern_test(life LIBS tern_life raft_testing
  SOURCES admission_test.cc bootstrap_sim_test.cc campaigns_test.cc catch_up_test.cc duties_test.cc founding_test.cc seating_test.cc
          demotion_test.cc link_health_test.cc mailbox_test.cc seed_quorum_test.cc shard_range_test.cc stall_detector_test.cc survey_test.cc)
tern_test(controller LIBS tern_life group_testing SOURCES controller_test.cc)
