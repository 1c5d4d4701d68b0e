tern_library(tern_life
  SOURCES admission.cc bootstrap_vote.cc directory_machine.cc duties.cc founding.cc member.cc own_seats.cc placement_monitor.cc record.cc seating.cc
          catch_up.cc demotion_policy.cc disk_monitor.cc leader_balancer.cc seed_quorum.cc succession.cc words.cc
          controller.cc departure.cc directory_leadership.cc link_health.cc link_monitor.cc link_probe.cc peer_roster.cc survey.cc
  DEPS tern_base tern_raft tern_table tern_group tern_directory tern_peer)
